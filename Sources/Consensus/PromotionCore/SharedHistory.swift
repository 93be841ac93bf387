package import Raft
package import ReplicaCore

/// How far a node's history agrees with that of the cluster that it rejoins. Indexes ascend through promotions, so all of the
/// node's changes after `possible` are lost.
package struct SharedHistory: Hashable, Sendable {
    /// Both have the entries up to here.
    package var certain: LogIndex
    /// Up to here, an entry may have been replaced in one of them.
    package var possible: LogIndex

    /// - Parameters:
    ///   - predecessors: of the node's cluster, oldest first.
    ///   - successions: of the target.
    /// - Returns: nil if the two remember no common ancestor.
    package init?(
        of cluster: ClusterID, predecessors: [Predecessor], log: StoredLog, with target: ClusterID, successions: [Succession]
    ) {
        if let theirs = successions.first(where: { $0.predecessor == cluster }) {
            (certain, possible) = (theirs.lastSharedIndex(with: log), theirs.fork.index)
            return
        }
        let ancestors: [ClusterID] = successions.map(\.predecessor) + [target]
        guard let ours = predecessors.last(where: { ancestors.contains($0.cluster) }) else { return nil }
        guard let theirs = successions.first(where: { $0.predecessor == ours.cluster }) else {
            (certain, possible) = (min(ours.committedIndex, ours.forkIndex), ours.forkIndex)
            return
        }
        let end = min(ours.forkIndex, theirs.fork.index)
        // Two logs that end in one term are equal as far as the shorter one goes.
        (certain, possible) = (ours.forkTerm == theirs.fork.term ? end : min(ours.committedIndex, theirs.committed, end), end)
    }
}
