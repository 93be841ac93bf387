package import Raft

/// In the place of the module's own file, which needs the state machine.
extension Configuration {
    package func isQuorum(holders: [NodeID]) -> Bool { quorum.vote { holders.contains($0) } == .won }
}
