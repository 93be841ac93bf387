import Raft
package import ReplicaCore

extension LocalNode {
    /// See `MemberReport.audience`.
    package func audience(as own: MemberReport) -> [Member] {
        own.isRunning && !isMember ? [] : own.audience(topology) { hears($0, at: now) }
    }
}

extension Topology {
    /// The notices for the nodes of the clusters that this one descends from, the oldest first.
    package func successions(_ genesis: Genesis?) -> [Succession] {
        guard let genesis, let founder = genesis.configuration.voters.first else { return [] }
        return predecessors.map {
            Succession(
                predecessor: $0.cluster, successor: genesis.cluster, fork: LogEnd(term: $0.forkTerm, index: $0.forkIndex),
                committed: $0.committedIndex, founder: founder, survivors: genesis.members)
        }
    }
}
