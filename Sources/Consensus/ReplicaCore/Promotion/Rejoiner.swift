import MetadataState
import Raft

/// A stopped node that the operator moves to another cluster with `rejoin`. That is a choice of the other cluster, which must
/// therefore come to outrank this node's, in its epoch and in its revisions.
package struct Rejoiner: Hashable, Sendable {
    package enum Verdict: Hashable, Sendable {
        case refuse(String)
        /// The target must commit the epoch before the node gives anything up.
        case follow(Succession, raising: Epoch?)
    }

    package var cluster: ClusterID
    /// Zero if its cluster is tentative.
    package var epoch: Epoch
    package var lastRevision: UInt64
    /// The clusters from which its own was promoted.
    package var ancestors: [ClusterID]
    package var isSuperseded: Bool

    package init(
        cluster: ClusterID, epoch: Epoch, lastRevision: UInt64 = 0, ancestors: [ClusterID] = [], isSuperseded: Bool = false
    ) {
        (self.cluster, self.epoch, self.lastRevision) = (cluster, epoch, lastRevision)
        (self.ancestors, self.isSuperseded) = (ancestors, isSuperseded)
    }

    /// - Parameters:
    ///   - target: of a member of the cluster that has admitted the node.
    ///   - clock: milliseconds UTC.
    package func decide(joining target: MemberReport, at clock: UInt64, random: UInt64) -> Verdict {
        guard let kept = target.cluster else { return .refuse("node \(target.node) belongs to no cluster") }
        // A mistaken address must not let a leftover of the old site stop the cluster that replaced it.
        if ancestors.contains(kept), epoch > target.epoch, !target.ignored.contains(where: (ancestors + [cluster]).contains) {
            return .refuse(
                "cluster \(kept) was not promoted from this node's cluster, but superseded by it. To give up all writes since then, first run `reinstate --abandon \(cluster)` on its nodes"
            )
        }
        guard !target.successions.isEmpty || target.epoch != .zero else {
            return .refuse("cluster \(kept) was not promoted from this node's cluster")
        }
        // A reinstated cluster has kept nothing of this node's log.
        var succession =
            target.successions.last
            ?? Succession(
                predecessor: cluster, successor: kept, fork: LogEnd(term: .zero, index: .zero), committed: .zero,
                founder: target.node, survivors: target.members.filter { $0.node == target.node })
        let raised = target.version >= .epochs ? nextEpoch(after: target.epoch, at: clock, random: random) : nil
        succession.epoch = raised ?? target.epoch
        return .follow(succession, raising: raised)
    }

    private func nextEpoch(after current: Epoch, at clock: UInt64, random: UInt64) -> Epoch? {
        var next = Epoch(
            above: max(epoch, current), lastRevision: max(lastRevision, current.revision), at: clock, random: random)
        // If a third cluster has superseded this node's, the operator has not decided against that one.
        if epoch > current { return isSuperseded ? nil : next }
        guard current != .zero, lastRevision > current.revision else { return nil }
        // Only the revisions are behind, so the target keeps its rank.
        next.milliseconds = current.milliseconds
        return next > current ? next : nil
    }
}
