import MetadataState
package import Raft

extension ReplicatedStateMachine {
    /// Whether the state may name the stored bodies of an operation. The members may have changed since the bodies were
    /// written, so the holders that the proposer reported are judged when the operation is applied.
    func areBodiesDurable(of operation: MetadataOperation) -> Bool {
        configuration.isQuorum(holders: operation.bodyHolders.map { NodeID($0) })
    }
}

extension Configuration {
    /// Whether these members can lose a minority and still have a body that `holders` have.
    package func isQuorum(holders: [NodeID]) -> Bool { quorum.vote { holders.contains($0) } == .won }
}
