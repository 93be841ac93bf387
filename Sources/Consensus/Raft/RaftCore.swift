/// Raft (Ongaro and Ousterhout, 2014; Ongaro's thesis) as a value: events go in through its methods, effects come out of
/// `takeReady`.
///
/// It does no I/O and knows no clock; the same events and the same seed give the same effects. It is not safe for concurrent use:
/// one thread owns it.
///
/// **Storage is asynchronous.** Entries and votes leave in `Ready.append`; what the node promises with them (votes,
/// acknowledgements, its own share in a commit) leaves only after `written` has said that they are durable. Messages that promise
/// nothing leave at once, so that a leader's followers write while it writes.
///
/// **Membership** changes when the entry of a change is applied, on each node by itself: the driver does not tell the core.
package struct RaftCore: Sendable {
    package let id: NodeID
    package internal(set) var settings: RaftSettings

    // What must not be forgotten.
    package internal(set) var term: Term
    package internal(set) var vote: NodeID?
    var log: ReplicaLog

    var roleState = RoleState.follower(leader: nil)
    /// As of the last applied entry.
    package internal(set) var configuration: Configuration
    /// Up to where the newest snapshot that followers can be given stands for the log.
    package internal(set) var snapshot: SnapshotMark?

    // Elections.
    var electionElapsed = 0
    /// Scripts set it, to decide which node campaigns first.
    package var randomizedElectionTicks = 0
    /// Ticks until the campaign that the loss of a connection has called for.
    var fastCampaignCountdown: Int?
    /// Campaigns in a row that had to be repeated while they waited for votes.
    var undecidedCampaignCount = 0
    /// The vote under way belongs to such a campaign.
    var isCampaignUrgent = false
    /// The leader of this term has asked for a campaign, which waits until a change is applied.
    var deferredTransferTerm: Term?
    /// In whole ticks, of the members that are at least one tick away.
    package var roundTripTicks: [NodeID: Int] = [:]
    var random: RaftRandom
    /// The log cannot be written in time: this node neither leads nor campaigns.
    package internal(set) var isStorageStalled = false
    /// The state machine is stuck while that of another voter works: this node does not campaign.
    package var isApplyStalled = false
    /// Another voter should lead if it can: this node lets it try first.
    package var hasFitterRival = false
    /// Too much of the log is committed and not applied: this node takes no more entries, in any role.
    package var isBacklogFull = false
    /// A member has said that a change removed this node: it does not campaign any more. It still responds and votes: the
    /// configuration of a candidate may have it as a voter again.
    package internal(set) var isRemoved = false
    /// Nodes that changes have removed, and when; they are told so when they campaign.
    var removedMembers: [(node: NodeID, since: LogIndex)] = []

    var reads: ReadPositions

    // Storage.
    var handedHardState: HardState
    var writes = PendingWrites()
    /// Messages that wait until what is in memory now is durable.
    var responses: [Message] = []
    var unapplied = UnappliedBytes()
    var applyFetch = FetchState.idle
    /// No further entries are handed to the state machine, which is about to be replaced (`stateReplaced`).
    package var holdsApplying = false
    /// See `retire`.
    var retiredIndex = LogIndex.zero

    var ready = Ready()
    private var shownSoftState: SoftState

    /// - Parameters:
    ///   - stored: what recovery found; empty for a node that has never run.
    ///   - snapshot: that of the log's base or a newer one; needed if the log has forgotten anything.
    ///   - start: greater than at every earlier start of this node, below 2^24: answers to an earlier self must be told apart.
    ///   - seed: of all random numbers.
    /// - Throws: `ConfigurationError` if a stored configuration is invalid.
    package init(
        id: NodeID, settings: RaftSettings, stored: StoredLog, snapshot: SnapshotMark?, start: UInt64, seed: UInt64
    ) throws(ConfigurationError) {
        precondition(id.rawValue != 0, "no node is 0")
        if let defect = stored.baseConfiguration.defect { throw .invalid(defect) }
        self.id = id
        self.settings = settings
        self.snapshot = snapshot
        term = stored.term
        vote = stored.vote
        log = ReplicaLog(stored, entryOverheadByteCount: settings.entryOverheadByteCount)
        reads = ReadPositions(start: start)
        random = RaftRandom(seed: seed)
        configuration = stored.baseConfiguration
        handedHardState = HardState(term: stored.term, vote: stored.vote, commit: stored.commit)
        shownSoftState = SoftState(role: .follower, term: stored.term, leader: nil)
        for change in log.changes where change.index > stored.configurationIndex && change.index <= log.applied {
            configuration = configuration.changed(by: change) ?? configuration
        }
        resetElectionTimer()
    }

    // MARK: State

    package var lastIndex: LogIndex { log.lastIndex }
    package var lastTerm: Term { log.lastTerm }
    package var commit: LogIndex { log.commit }
    package var applied: LogIndex { log.applied }
    package var handedToApply: LogIndex { log.handedToApply }
    package var durable: LogIndex { log.durable }
    /// The last entry that the log has forgotten.
    package var baseIndex: LogIndex { log.baseIndex }

    /// The state machine is working on entries, as opposed to being idle or being replaced.
    package var isApplying: Bool { log.handedToApply > log.applied && !writes.isInstalling }

    /// The log has a membership change that is not in force yet.
    package var hasUnappliedChange: Bool { log.firstChange(after: log.applied) != nil }

    /// Nil for an entry that is forgotten or not there.
    package func term(at index: LogIndex) -> Term? { log.term(at: index) }

    package var softState: SoftState { SoftState(role: role, term: term, leader: leader) }

    package var role: Role {
        switch roleState {
        case .follower: .follower
        case .candidate(let isPreVote, _): isPreVote ? .preCandidate : .candidate
        case .leader: .leader
        }
    }

    package var leader: NodeID? {
        switch roleState {
        case .follower(let leader): leader
        case .candidate: nil
        case .leader: id
        }
    }

    /// Bytes of the newest entries that are in memory, and the first of them.
    package var cachedBytes: Int { log.cache.byteCount }
    package var firstCachedIndex: LogIndex { log.cache.firstIndex }

    /// It may be elected: it is a voter, or would be by a change in its log. (A learner whose promotion is not applied may have
    /// the only log that the others could follow; it must win without itself in the configuration that is in force.)
    var isPromotable: Bool {
        guard !isRemoved, !isStorageStalled, !isApplyStalled, !writes.isInstalling else { return false }
        return configuration.hasVoter(id)
            || electorates.contains { $0.incoming.voters.contains(id) || $0.outgoing.voters.contains(id) }
    }

    // MARK: Leading

    /// - Precondition: this node leads. So it is for what follows.
    var leadership: Leadership {
        get { roleState.leadership }
        _modify { yield &roleState.leadership }
    }

    package internal(set) var peers: [Progress] {
        get { roleState.leadership.peers }
        _modify { yield &roleState.leadership.peers }
    }

    package var uncommittedByteCount: Int { leadership.uncommittedByteCount }
    package var openReadRounds: Int { leadership.reads.rounds.count }

    /// Nil on other nodes, too.
    package var transferTarget: NodeID? { role == .leader ? leadership.transferTarget : nil }
    package func progress(of node: NodeID) -> Progress? { role == .leader ? peers.first { $0.node == node } : nil }

    // MARK: Sending

    /// - Parameter term: nil: this node's.
    mutating func send(_ body: Message.Body, to node: NodeID, term: Term? = nil) {
        let message = Message(from: id, to: node, term: term ?? self.term, body)
        if body.isPromise { responses.append(message) } else { ready.messages.append(message) }
    }

    // MARK: Effects

    /// The first entry that the applier has not got or, on a leader, that a peer has not acknowledged, even one that is down.
    private var firstNeeded: LogIndex {
        guard role == .leader else { return log.handedToApply.next }
        return peers.indices.reduce(log.handedToApply) { min($0, peers[$1].match) }.next
    }

    /// All that has come up since the last time; nil if nothing has.
    package mutating func takeReady() -> Ready? {
        flushReads()
        flushAppends()
        handOutWrites()
        handOutEntriesToApply()
        log.trimCache(settings, neededFrom: firstNeeded)
        if softState != shownSoftState {
            shownSoftState = softState
            ready.softState = softState
        }
        guard !ready.isEmpty else { return nil }
        return exchange(&ready, with: Ready())
    }
}
