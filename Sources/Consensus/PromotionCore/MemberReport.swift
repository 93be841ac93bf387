package import MetadataState
package import Raft
package import ReplicaCore

/// What a node says of itself in a promotion. It answers without a leader, and to nodes of a related cluster too.
package struct MemberReport: Hashable, Sendable {
    package var identity: NodeIdentity
    package var cluster: ClusterID?
    package var standing = Standing.ordinary
    package var version = ClusterVersion.oldestServed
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
    /// The bits of its `Lacks`. No decision depends on them.
    package var lacks: UInt32 = 0
    /// One for each cluster that its state descends from, the oldest first.
    package var successions: [Succession] = []
    /// See `LocalNode.isTentative`.
    package var isTentative = false
    /// The successors of its cluster that the operator has given up.
    package var ignored: [ClusterID] = []
    package var fence = Fence()
    /// The time since it last heard a leader.
    package var silenceMilliseconds: UInt64?
    /// The one in its replicated state.
    package var epoch = Epoch.zero

    package init(_ identity: NodeIdentity, cluster: ClusterID?) { (self.identity, self.cluster) = (identity, cluster) }

    package init(
        _ local: LocalNode, standing: Standing, ignored: [ClusterID] = [], fence: Fence = Fence(), at now: ClockReading
    ) {
        self.init(local.identity, cluster: local.cluster)
        stance = Stance(standing, fence: fence, ignored: ignored)
        describe(local.topology, genesis: local.genesis)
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
        // A promotion accounts for the log and the bodies itself, across all survivors.
        lacks = local.lacks(of: local.id, at: now).subtracting([.log, .bodies]).rawValue
        lagMilliseconds = local.lastKnownLagMilliseconds
        silenceMilliseconds = local.silenceMilliseconds(at: now)
    }

    /// Adds what the replicated state says about promotions.
    package mutating func describe(_ topology: Topology, genesis: Genesis?) {
        (epoch, isTentative, successions) = (topology.epoch, topology.isTentative(genesis), topology.successions(genesis))
        let recorded = topology.abandoned.filter { !ignored.contains($0) }
        ignored = Array((recorded + ignored).suffix(Topology.predecessorCountMax))
    }

    package var stance: Stance {
        get { Stance(standing, fence: fence, ignored: ignored) }
        set { (standing, fence, ignored) = (newValue.standing, newValue.fence, newValue.ignored) }
    }

    package var node: NodeID { identity.node }
    package var hasState: Bool { applied > .zero }
    package var isRunning: Bool { standing.stopReason(in: cluster) == nil }

    package func succession(of predecessor: ClusterID?) -> Succession? { successions.first { $0.predecessor == predecessor } }

    // MARK: Steps

    /// A founder that is waiting for a second survivor leads, and may be promoted alone all the same.
    func givesUpWaiting(with nodes: [NodeID]) -> Bool {
        isTentative && isRunning && successions.last?.founder == node && nodes == [node]
    }

    package func mayTakeStep(with nodes: [NodeID]) -> Bool {
        (leader == nil || givesUpWaiting(with: nodes)) && standing.mayFreeze(with: nodes, in: cluster)
    }

    // MARK: Successions

    /// Its successions once the promotion is final. They name the survivors, which may still be frozen.
    package var notices: [Succession] { isTentative ? [] : successions }

    /// Whether the operator has given up that cluster, or one that it descends from and this node's does not.
    func ignores(_ other: ClusterID, given known: [Succession]) -> Bool {
        let line = [other] + known.filter { $0.successor == other }.map(\.predecessor)
        return line.contains { ignored.contains($0) && $0 != cluster && succession(of: $0) == nil }
    }
}
