import MetadataState
package import Raft

extension ReplicatedStateMachine {
    /// Whether the state may name the stored bodies of an operation. The members may have changed since the bodies were
    /// written, so the holders that the proposer reported are judged when the operation is applied.
    func areBodiesDurable(of operation: MetadataOperation) -> Bool {
        configuration.isQuorum(holders: operation.bodyHolders.map { NodeID($0) }) || !operation.payload.needsHolders
    }

    /// The same rule for bodies that move back from an outside store, before their copies are released, and for lost bodies.
    func refusalToReturn(_ operation: MetadataOperation) -> EngineError? {
        func lacksHolders(_ change: MetadataChange) -> Bool {
            switch change {
            case .outside(.finishReturn(_, _, let holders)): !configuration.isQuorum(holders: holders.map { NodeID($0) })
            case .recoverBodies: !configuration.isQuorum(holders: operation.bodyHolders.map { NodeID($0) })
            default: false
            }
        }
        switch operation.payload {
        case .change(let change): return lacksHolders(change) ? .tooFewHolders : nil
        case .batchOps(let changes), .transaction(let changes):
            return changes.contains(where: lacksHolders) ? .tooFewHolders : nil
        }
    }
}

extension Configuration {
    /// Whether these members can lose a minority and still have a body that `holders` have.
    package func isQuorum(holders: [NodeID]) -> Bool { quorum.vote { holders.contains($0) } == .won }
}
