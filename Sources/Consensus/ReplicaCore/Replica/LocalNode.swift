package import MetadataState
package import Raft

/// This node as all parts of its replica know it. `Replica` hands it to the part that an event concerns, which changes it in
/// place.
package struct LocalNode: Sendable {
    package enum Phase: Sendable {
        /// Empty, and configured for a cluster that does not exist yet.
        case bootstrapping(Bootstrap)
        /// The genesis is being written.
        case founding(Genesis)
        /// Empty, until a leader adds it.
        case waiting
        case member
        case stopped(StopReason)
    }

    package let identity: NodeIdentity
    package let start: UInt64
    package let settings: ReplicaSettings
    let configured: [ConfiguredNode]
    let seed: UInt64
    /// What `reinstate` has decided on this node.
    package internal(set) var decidedEpoch = Epoch.zero

    package internal(set) var core: RaftCore
    package internal(set) var phase: Phase
    /// The cluster that this disk belongs to.
    package internal(set) var cluster: ClusterID?

    // The replicated state, as of the last entry that is known to be applied here.
    package internal(set) var applied: LogIndex
    package internal(set) var genesis: Genesis?
    /// The current ones, and the former ones whose ids an operator chose; sorted by node.
    package internal(set) var members: [Member]
    package private(set) var version: ClusterVersion
    private(set) var sessions: [SessionID]
    /// What the state says of replacements of itself.
    package private(set) var restore: RestoreState
    package internal(set) var topology: Topology

    /// The last change of the topology that this node has proposed.
    var topologyProposal = (index: LogIndex.zero, term: Term.zero)
    /// The leader's latest, which may be this node.
    var autopilotReport: (status: AutopilotStatus, at: ClockReading)?

    /// What this node lacks of the bodies.
    package internal(set) var bodies: BodyReport
    package internal(set) var store = StoreHealth()
    /// A leader has contradicted an entry that is committed here: the replica stops before it takes another event.
    var divergence: String?
    /// On the disk of the store; nil: not known.
    var freeByteCount: UInt64?
    var peers = Peers()
    /// No quorum answers, or the applier is stalled. Requests that need them end at the next tick, and no leader is given more.
    package internal(set) var isCutOff = false
    var clocks = MemberClocks()
    /// The driver has told what the wall clock says.
    var hasWallClock = false
    /// It would have bootstrapped, but has learned that a cluster exists.
    package internal(set) var hasMetCluster: Bool
    /// When this empty node first heard of another one, or started if its list has no other.
    var listensSince: ClockReading?
    /// A node that is about to become a member.
    private(set) var newcomer: ConfiguredNode?
    /// Since when others say that this node is no member, while no leader speaks to it.
    private var removedSince: ClockReading?

    /// Of the newest event.
    package internal(set) var now = ClockReading.zero
    /// What has come up since the driver took the last ones.
    var effects: [ReplicaEffect] = []
    /// What has become of commands, for `Commands` to tell.
    var outcomes: [(caller: CommandCaller, outcome: CommandOutcome)] = []

    init(_ begin: ReplicaStart, _ settings: ReplicaSettings) throws(ReplicaStartError) {
        identity = begin.identity
        start = begin.start
        var settings = settings
        // The new voters may have bodies to fetch first.
        settings.raft.leavesJointAtOnce = false
        settings.raft.reportsCommits = true
        self.settings = settings
        configured = begin.configured
        seed = begin.seed
        bodies = begin.bodies
        applied = begin.state.applied
        genesis = begin.state.genesis
        cluster = begin.state.cluster ?? begin.joined
        members = begin.state.members
        version = begin.state.version
        sessions = begin.state.sessions
        restore = begin.state.restore
        topology = begin.state.topology
        phase = cluster == nil ? begin.emptyPhase(settings) : .member
        hasMetCluster = begin.hasMetCluster
        var stored = begin.stored
        if genesis != nil {
            stored.applied = applied
            // What is applied was committed, whether or not the log had written that down.
            stored.commit = max(stored.commit, stored.applied)
        } else {
            // What a node has that was alone came from no log; it is the founder's beginning.
            stored.applied = stored.baseIndex
        }
        do throws(ConfigurationError) {
            core = try RaftCore(
                id: begin.identity.node, settings: settings.raft, stored: stored, snapshot: begin.usableSnapshot?.mark,
                start: begin.start, seed: begin.seed)
        } catch { throw .configuration(error) }
        core.retire(upTo: restore.settled)
        beginHealth()
        emitContacts()
        if case .founding(let genesis) = phase { effects.append(.log(.found(genesis))) }
        if case .waiting = phase, hasMetCluster { effects.append(.note(.bootstrap(.clusterExists))) }
        if let soleFounder { effects.append(.note(.bootstrap(soleFounder.state))) }
    }

    package var id: NodeID { identity.node }
    var isLeader: Bool { core.role == .leader }

    /// Not founded yet, not stopped.
    package var isMember: Bool {
        switch phase {
        case .member: true
        case .bootstrapping, .founding, .waiting, .stopped: false
        }
    }

    /// - Parameter caller: nil: none waits for the outcome.
    mutating func tell(_ caller: CommandCaller?, _ outcome: CommandOutcome) {
        if let caller { outcomes.append((caller, outcome)) }
    }

    /// - Parameter newcomer: a node that is about to become a member, and needs a connection; nil: none is.
    mutating func expect(_ newcomer: ConfiguredNode?) {
        guard newcomer != self.newcomer else { return }
        self.newcomer = newcomer
        emitContacts()
    }

    // MARK: State

    /// Entries were applied. - Returns: false if that state is not the one of this node any more.
    mutating func take(_ report: ApplyReport) -> Bool {
        // Entries of a state that a snapshot is about to replace, or has replaced.
        guard report.index > applied else { return false }
        let before = core.configuration
        let wasLeader = isLeader
        applied = report.index
        core.applied(to: report.index)
        if let members = report.members { self.members = members }
        if let version = report.version { self.version = version }
        if let restore = report.restore { take(restore) }
        if let topology = report.topology { self.topology = topology }
        for change in report.sessions { take(change) }
        if report.hasReplacedState { doubtBodies() }
        if report.members != nil || core.configuration != before { emitContacts() }
        // A leader that has removed itself hears of no other.
        if wasLeader, before.members.hasSorted(id), !core.configuration.members.hasSorted(id) { removedSince = now }
        return true
    }

    /// A snapshot has taken the place of the state.
    mutating func take(_ state: ReplicatedState) {
        genesis = state.genesis
        cluster = state.cluster ?? cluster
        members = state.members
        version = state.version
        applied = state.applied
        sessions = state.sessions
        topology = state.topology
        take(state.restore)
        doubtBodies()
    }

    private mutating func take(_ restore: RestoreState) {
        self.restore = restore
        core.retire(upTo: restore.settled)
    }

    private mutating func take(_ change: SessionChange) {
        switch change {
        case .opened(let session):
            sessions.removeAll { $0.node == session.node }
            sessions.append(session)
            sessions.sort()
        case .ended(let session): sessions.removeAll { $0 == session }
        case .notOpened: break
        }
    }

    // MARK: Removal

    /// A peer says so in a message, or where a connection with it is made.
    mutating func refused(_ refusal: MessageRefusal, by sender: NodeID) {
        switch phase {
        case .founding, .stopped: return
        case .bootstrapping, .waiting, .member: effects.append(.note(.refusedBy(sender, refusal)))
        }
        // A member knows another disk under this id: a cluster exists, and has not founded itself with this one.
        if case .bootstrapping = phase, refusal == .wrongIncarnation { learnOfCluster(from: sender) }
        if isMember, refusal == .otherHistory, sender == core.leader {
            divergence = "the leader, node \(sender), lacks entries that are committed here"
        }
        // A removed node hears nothing of the log any more, not even that it was removed.
        if isMember, refusal == .removed, genesis != nil, !core.configuration.members.hasSorted(id) { doubtMembership() }
    }

    /// Others say that this node was removed.
    mutating func doubtMembership() {
        // A member that rejoins has its old id, which a lagging peer takes for a retired one. Without a state it knows no voters whose
        // word would count. A reader loses nothing by joining anew.
        if genesis == nil, settings.profile?.role == .member { return }
        if core.leader == nil, removedSince == nil { removedSince = now }
    }

    /// Whether the node must stop: a leader would speak to it if it had been added again.
    mutating func hasBeenRemoved() -> Bool {
        guard core.leader == nil else {
            removedSince = nil
            return false
        }
        if core.isRemoved { doubtMembership() }
        return removedSince.map { now.milliseconds(since: $0) >= settings.removalMilliseconds } ?? false
    }
}
