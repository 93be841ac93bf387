package import MetadataState
package import Raft

/// What a node says of itself in a promotion. It answers without a leader, and to nodes of a related cluster too.
package struct MemberReport: Hashable, Sendable {
    package var identity: NodeIdentity
    package var cluster: ClusterID?
    package var standing = Standing.ordinary
    package var version = ClusterVersion.sites
    package var end = LogEnd(term: .zero, index: .zero)
    /// Zero: it has no state yet.
    package var applied = LogIndex.zero
    package var configuration = Configuration()
    /// Its log has a change of members that is not applied.
    package var isChangingMembers = false
    /// The current members and how it reaches them, sorted by node.
    package var members: [Member] = []
    package var readers: [NodeID] = []
    /// The node itself if it leads, or a leader that it hears.
    package var leader: NodeID?
    package var isDamaged = false
    /// When it last heard a leader.
    package var lagMilliseconds: UInt64?
    /// One for each cluster that its state descends from, the oldest first.
    package var successions: [Succession] = []

    package init(_ identity: NodeIdentity, cluster: ClusterID?) { (self.identity, self.cluster) = (identity, cluster) }

    package init(_ local: LocalNode, standing: Standing, at now: ClockReading) {
        self.init(local.identity, cluster: local.cluster)
        self.standing = standing
        version = local.version
        end = LogEnd(term: local.core.term(at: local.core.lastIndex) ?? .zero, index: local.core.lastIndex)
        if case .frozen(_, let recorded) = standing { end = recorded }
        applied = local.applied
        configuration = local.core.configuration
        isChangingMembers = local.core.hasUnappliedChange
        let current = local.members.filter { local.core.configuration.members.hasSorted($0.node) }
        members =
            current.isEmpty ? standing.survivors : current.map { Member($0.identity, address: local.dialledAddress(of: $0)) }
        readers = current.map(\.node).filter { local.topology.profile(of: $0).role == .reader }
        if local.isMember, let known = local.core.leader, local.hears(known, at: now) { leader = known }
        isDamaged = local.store.damage != nil
        lagMilliseconds = local.lastKnownLagMilliseconds
        successions = local.successions
    }

    package var node: NodeID { identity.node }
    package var hasState: Bool { applied > .zero }
    var isRunning: Bool { standing.stopReason(in: cluster) == nil }

    package func succession(of predecessor: ClusterID?) -> Succession? { successions.first { $0.predecessor == predecessor } }

    /// Whether the two clusters were promoted from the same one, and neither from the other.
    package func isRival(of other: MemberReport) -> Bool {
        cluster != other.cluster && succession(of: other.cluster) == nil && other.succession(of: cluster) == nil
            && successions.contains { other.succession(of: $0.predecessor) != nil }
    }

    /// Whether this frozen node goes back to its cluster: that has a leader again, and no survivor has taken the next step. To Raft,
    /// the node was merely down.
    package func mayThaw(among others: [MemberReport]) -> Bool {
        guard case .frozen(let survivors, _) = standing else { return false }
        let undecided = ([self] + others).filter { $0.cluster == cluster && $0.standing.stopReason(in: cluster) != .reopening }
        return undecided.contains { $0.leader == $0.node }
            && survivors.allSatisfy { survivor in undecided.contains { $0.identity == survivor.identity } }
    }
}
