import Raft
package import ReplicaCore

/// A stopped node that the operator moves to another cluster with `rejoin`. That is a choice of the other cluster, which must
/// therefore come to outrank this node's, in its epoch and in its revisions.
package struct Rejoiner: Hashable, Sendable {
    package enum Verdict: Hashable, Sendable {
        case refuse(String)
        /// The target must commit the epoch before the node gives anything up.
        case follow(Succession, raising: Epoch?)
    }

    package var cluster: ClusterID
    /// The one in its state.
    package var epoch: Epoch
    package var lastRevision: UInt64
    /// The clusters from which its own was promoted.
    package var ancestors: [ClusterID]
    package var isTentative: Bool
    /// The clusters that it or its own cluster has given up.
    package var abandoned: [ClusterID] = []
    private var known: Fence

    package init(
        cluster: ClusterID, epoch: Epoch, lastRevision: UInt64 = 0, ancestors: [ClusterID] = [], isTentative: Bool = false,
        fence: Fence = Fence()
    ) {
        (self.cluster, self.epoch, self.lastRevision) = (cluster, epoch, lastRevision)
        (self.ancestors, self.isTentative, known) = (ancestors, isTentative, fence)
    }

    /// The highest epoch under which its cluster may have served.
    private var rank: Epoch {
        isTentative ? Fence(served: known.served).rank(of: cluster) : max(epoch, known.rank(of: cluster))
    }

    /// - Parameters:
    ///   - target: of a member of the cluster that has admitted the node.
    ///   - clock: milliseconds UTC.
    package func decide(joining target: MemberReport, at clock: UInt64, random: UInt64) -> Verdict {
        guard let kept = target.cluster else { return .refuse("node \(target.node) belongs to no cluster") }
        if let reason = objection(to: target, kept) { return .refuse(reason) }
        // A cluster that was never promoted has kept nothing of this node's log.
        var succession =
            target.successions.last
            ?? Succession(
                predecessor: cluster, successor: kept, fork: LogEnd(term: .zero, index: .zero), committed: .zero,
                founder: target.node, survivors: target.members.filter { $0.node == target.node })
        let raised = nextEpoch(for: target, at: clock, random: random)
        succession.epoch = raised ?? target.epoch
        return .follow(succession, raising: raised)
    }

    /// What the node records before it follows. It drops a decision for its old cluster, which would revive the nodes there.
    ///
    /// - Parameter target: with the raised epoch.
    package func fence(joining target: MemberReport) -> Fence {
        var next = Fence(served: known.served)
        next.merge(target.news.fence, in: target.cluster)
        return next
    }

    private func objection(to target: MemberReport, _ kept: ClusterID) -> String? {
        let current = max(target.rank, known.rank(of: kept))
        let isAncestor = ancestors.contains(kept)
        let wasGivenUp = ([cluster] + ancestors.drop { $0 != kept }.dropFirst()).contains { target.ignored.contains($0) }
        // A mistaken address must not let a leftover of the old site stop the cluster that replaced it.
        if isAncestor, rank > current, !wasGivenUp {
            return "cluster \(kept) was not promoted from this node's cluster, but superseded by it. To give up all writes "
                + "since then, first run `reinstate --abandon \(cluster)` on the nodes of cluster \(kept)"
        }
        // The node would bring this news along, and so stop the cluster that it joins.
        if let served = known.served, served.epoch > max(current, rank), !target.ignored.contains(served.cluster) {
            return "cluster \(kept) was superseded by cluster \(served.cluster), so rejoin that one. If it is lost, first "
                + "run `reinstate --abandon \(served.cluster)` on the nodes of cluster \(kept)"
        }
        let isRelated = !target.successions.isEmpty || current > .zero || isAncestor && (isTentative || wasGivenUp)
        return isRelated ? nil : "cluster \(kept) was not promoted from this node's cluster"
    }

    private func nextEpoch(for target: MemberReport, at clock: UInt64, random: UInt64) -> Epoch? {
        // The member that answers may lag.
        let current = max(target.epoch, Fence(served: known.served).rank(of: target.cluster))
        let rival = max(rank, known.served?.epoch ?? .zero)
        let givenOut = max(isTentative ? 0 : lastRevision, rank.revision, rival.revision)
        var next = Epoch(
            above: max(rival, current, known.highest, target.fence.highest), lastRevision: max(givenOut, current.revision),
            at: clock, random: random)
        if rival > current { return next }
        // The nodes that stay behind would retake their decision, and stop the target.
        if let kept = target.cluster, rank.retaken(above: Mandate(kept, epoch: current), abandoned: abandoned) != nil {
            return next
        }
        guard current > .zero, givenOut > current.revision else { return nil }
        // Only the revisions are behind, so the target keeps its rank.
        (next.milliseconds, next.random) = (current.milliseconds, current.random)
        return next > current ? next : nil
    }
}
