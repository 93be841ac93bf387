package import Raft
package import ReplicaCore

/// Which cluster serves: a node stops if another cluster has served under a higher epoch than its own has
/// (docs/decisions/0031-sites.md).
extension MemberReport {
    /// The highest epoch that the node knows for its own cluster.
    package var rank: Epoch { max(epoch, fence.rank(of: cluster)) }

    /// An epoch has served once it is in the state of a cluster that is not tentative.
    package var news: News {
        guard let cluster, !isTentative else { return News(fence, successions: notices) }
        var known = fence
        if epoch > .zero { known.merge(Fence(served: Mandate(cluster, epoch: epoch)), in: cluster) }
        return News(known, epoch: epoch, successions: notices)
    }

    /// The decision that the node must get into the replicated state before it takes a write.
    package var pendingEpoch: Epoch? {
        guard isRunning, hasState, let decided = fence.decided else { return nil }
        return decided.cluster == cluster && decided.epoch > epoch ? decided.epoch : nil
    }

    /// The mandate of another cluster that ranks above this node's.
    package var outranking: Mandate? {
        guard let served = fence.served, served.cluster != cluster, served.epoch > rank else { return nil }
        // An earlier release has given that cluster up, which took no epoch.
        return rank == .zero && ignored.contains(served.cluster) ? nil : served
    }

    /// What the node becomes when it hears this from a caller, in an answer or from a store; nil: it stays as it is.
    ///
    /// Call it without news too: the node must record its own epoch, so that `reinstate` takes a higher one.
    package func reaction(hearing heard: [News], start: UInt64) -> Stance? {
        guard cluster != nil, standing.stopReason(in: cluster) != .reopening else { return nil }
        var next = knowing(heard)
        switch standing {
        case .superseded:
            if let winner = next.outranking {
                next.standing = .superseded(by: winner.cluster)
            } else if next.rank > rank {
                // The operator has chosen this cluster again, on another node.
                next.standing = .ordinary
            }
        case .frozen:
            // It may be one of the winner's survivors, and only the winner's own news name those.
            if let named = next.reaction(toSuccessionsIn: heard, start: start) {
                next.standing = named
            } else if let winner = next.outranking, heard.contains(where: { $0.epoch == winner.epoch }) {
                next.standing = .superseded(by: winner.cluster)
            }
        case .ordinary, .following, .founding, .returning:
            // A node without a state does not know its cluster's epoch.
            if hasState, let winner = next.outranking {
                next.standing = .superseded(by: winner.cluster)
            } else {
                // A promotion that a release before 1.0.0 has stored has no epoch, and must still stop the site that it replaced.
                next.standing = next.reaction(toSuccessionsIn: heard.filter { $0.epoch == .zero }, start: start) ?? standing
            }
        }
        return next.stance == stance ? nil : next.stance
    }

    /// The same for a frozen node that is told to `follow`. It also joins a tentative cluster, but only that of a node which it
    /// has pledged to go on with, and not while the old cluster works.
    package func reaction(among others: [MemberReport], start: UInt64) -> Standing? {
        guard case .frozen(let pledge, _) = standing else { return nil }
        let heard = others.map(\.news)
        let own = knowing(heard)
        if let next = own.reaction(toSuccessionsIn: heard, start: start) { return next }
        guard !others.contains(where: { $0.cluster == cluster && $0.leader != nil }) else { return nil }
        let offers = others.filter { pledge.member($0.node) != nil }.map { other in
            News(epoch: other.epoch, successions: other.successions.filter { $0.survivors.member(node)?.identity == identity })
        }
        return own.reaction(toSuccessionsIn: offers, start: start)
    }

    /// The founder's decision. Its epoch is above all that the survivors know, and the cluster's id marks it as a founding.
    package func founding(
        _ succession: Succession, among others: [MemberReport], lastRevision: UInt64 = 0, at milliseconds: UInt64
    ) -> Stance {
        let known = ([self] + others).map { max($0.epoch, $0.fence.highest) }.max() ?? .zero
        var (decided, next) = (succession, knowing(others.map(\.news)).stance)
        decided.epoch = Epoch(above: known, lastRevision: lastRevision, at: milliseconds, random: decided.successor.rawValue)
        next.standing = .founding(decided)
        next.fence.decided = Mandate(decided.successor, epoch: decided.epoch)
        return next
    }

    /// Whom the node calls with its news in each round. A cluster that knows of no decision makes no calls.
    ///
    /// - Parameter hears: whether that member is heard in this node's cluster.
    package func audience(_ topology: Topology, hears: (NodeID) -> Bool) -> [Member] {
        var called = topology.predecessors.flatMap(\.members) + topology.returnable
        if !isRunning || pendingEpoch != nil {
            // Its cluster may have gained members, even a quorum of them, that the other side never heard of.
            called = members + standing.survivors + called
        } else {
            guard !readers.contains(node) else { return [] }
            if news.fence.served != nil { called = members.filter { !readers.contains($0.node) } + called }
            called.removeAll { members.member($0.node)?.identity == $0.identity && hears($0.node) }
        }
        var seen: Set = [identity]
        return called.filter { seen.insert($0.identity).inserted }
    }

    /// Whether a later decision has overtaken the cluster that has this epoch and these successions.
    func disregards(_ epoch: Epoch, _ successions: [Succession]) -> Bool {
        guard let successor = successions.last?.successor else { return true }
        guard epoch > .zero else { return rank > .zero || ignores(successor, given: successions) }
        if max(epoch, fence.rank(of: successor)) < max(rank, fence.served?.epoch ?? .zero) { return true }
        return rank == .zero && ignores(successor, given: successions)
    }

    func knowing(_ heard: [News]) -> MemberReport {
        var next = self
        for item in [news] + heard { next.fence.merge(item.fence, in: cluster) }
        // A superseded node may have lost to a later decision, which the higher epoch has displaced from its fence.
        if case .superseded = standing { return next }
        if let cluster, let rival = next.outranking, let epoch = next.rank.retaken(above: rival, abandoned: ignored) {
            next.fence.decided = Mandate(cluster, epoch: epoch)
        }
        return next
    }

    private func reaction(toSuccessionsIn heard: [News], start: UInt64) -> Standing? {
        let notices = heard.filter { !disregards($0.epoch, $0.successions) }.flatMap(\.successions)
        return notices.compactMap { standing.reaction(to: $0, as: identity, in: cluster, start: start) }.first
    }
}
