import Raft

/// The other nodes, beyond what consensus needs: who they are and what they say of themselves, how each one is doing, and when
/// to tell them how this one is doing.
///
/// Every member tells all others its status each second (`ReplicaSettings.statusMilliseconds`), so that each node knows how all
/// are, whichever leads.
struct Peers: Sendable {
    struct Peer: Sendable {
        let node: NodeID
        var incarnation: Incarnation
        var status: NodeStatus?
        var statusAt = ClockReading.zero
        var vitals: (vitals: Vitals, receivedAt: ClockReading)?
        /// The newest ones, in milliseconds.
        var roundTrips: [UInt64] = []
        var freeByteCount: UInt64?
        /// Entries that it lacked of what was committed here when it told its status.
        var behind: UInt64 = 0
        /// When its newest message came; nil: none has.
        var heardAt: ClockReading?
        /// The connection to it was lost, and nothing has come since.
        var isLost = false
        /// Since when a leader counts the silence after which the peer's session ends.
        var silentSince: ClockReading
        /// Since when a leader waits for the answer to a heartbeat.
        var answerAwaitedSince: ClockReading
        /// When it was first asked for its clock since its last answer; nil: it owes none.
        var askedSince: ClockReading?
        var endpoint: ClientEndpoint?
        var health: (report: HealthReport, receivedAt: ClockReading)?
        var processes = ProcessHistory()

        init(_ identity: NodeIdentity, at now: ClockReading) {
            (node, incarnation) = (identity.node, identity.incarnation)
            (silentSince, answerAwaitedSince) = (now, now)
        }

        /// - Parameter silence: in milliseconds.
        func isHeard(within silence: UInt64, at now: ClockReading) -> Bool {
            !isLost && heardAt.map { now.milliseconds(since: $0) <= silence } ?? false
        }
    }

    private static let countMax = 1024
    /// Enough that one of them has met no queue, and few enough to notice a longer route within seconds.
    private static let roundTripCountMax = 8

    /// Sorted by node; of members and of nodes that are about to become members.
    private var peers: [Peer] = []
    /// Disks that were turned away, and when they were the last time.
    private var refused: [(identity: NodeIdentity, at: ClockReading)] = []
    /// When this node has told the others of itself.
    private var reportedAt: ClockReading?

    var own = OwnHealth()
    var problemLog = ProblemLog()
    var lag = LagClock()
    var slow = SlowNodes()
    var quorum = QuorumWatch()
    /// A leader that this node's state does not know yet.
    var introduced: Member?
    /// Of members that do not answer at their recorded addresses.
    var searches: [NodeID: AddressSearch] = [:]

    // MARK: Peers

    subscript(node: NodeID) -> Peer? {
        // The health of all members takes a lookup for each pair of them, and there may be a hundred readers.
        let place = peers.indices.partitioningIndex { peers[$0].node >= node }
        return place < peers.count && peers[place].node == node ? peers[place] : nil
    }

    /// All of which anything is kept; some may occur twice.
    var nodes: [NodeID] { peers.map(\.node) + refused.map(\.identity.node) }

    mutating func forget(_ node: NodeID) {
        peers.removeAll { $0.node == node }
        refused.removeAll { $0.identity.node == node }
        searches[node] = nil
    }

    mutating func heard(_ identity: NodeIdentity, at now: ClockReading) {
        update(identity, at: now) { peer in
            peer.heardAt = now
            peer.isLost = false
            peer.silentSince = now
        }
    }

    /// The peer's silence counts from now on.
    mutating func restartSilence(of identity: NodeIdentity, at now: ClockReading) {
        update(identity, at: now) { $0.silentSince = now }
    }

    /// A new leader has not listened to any node yet.
    mutating func restartSilences(at now: ClockReading) {
        for place in peers.indices {
            peers[place].silentSince = now
            peers[place].answerAwaitedSince = now
        }
    }

    /// The peer has answered a heartbeat, so messages of this node reach it.
    mutating func answered(_ node: NodeID, at now: ClockReading) {
        guard let place = peers.firstIndex(where: { $0.node == node }) else { return }
        peers[place].answerAwaitedSince = now
        peers[place].askedSince = nil
    }

    mutating func asked(_ node: NodeID, at now: ClockReading) {
        guard let place = peers.firstIndex(where: { $0.node == node }), peers[place].askedSince == nil else { return }
        peers[place].askedSince = now
    }

    /// An answer or a handshake has shown that this node reaches the peer.
    mutating func reached(_ node: NodeID) {
        guard let place = peers.firstIndex(where: { $0.node == node }) else { return }
        peers[place].askedSince = nil
    }

    /// A peer that was silent counts again with its first message.
    mutating func forgetQuestionsToUnheard(silence: UInt64, at now: ClockReading) {
        for place in peers.indices where now.milliseconds(since: peers[place].heardAt ?? .zero) >= silence {
            peers[place].askedSince = nil
        }
    }

    /// A peer that is down owes no answers, and has the full time for its first one when it is back.
    mutating func excuseUnheard(silence: UInt64, at now: ClockReading) {
        for place in peers.indices where !peers[place].isHeard(within: silence, at: now) {
            peers[place].answerAwaitedSince = now
        }
    }

    private mutating func update(_ identity: NodeIdentity, at now: ClockReading, _ change: (inout Peer) -> Void) {
        if let place = peers.firstIndex(where: { $0.node == identity.node }) {
            if peers[place].incarnation != identity.incarnation {
                peers[place] = Peer(identity, at: now)
            }
            change(&peers[place])
            return
        }
        guard peers.count < Self.countMax else { return }
        var peer = Peer(identity, at: now)
        change(&peer)
        peers.insert(peer, at: peers.firstIndex { $0.node > identity.node } ?? peers.count)
    }

    /// - Parameter commit: what is known to be committed here.
    mutating func took(_ status: NodeStatus, from node: NodeID, commit: LogIndex) {
        guard let place = peers.firstIndex(where: { $0.node == node }) else { return }
        peers[place].status = status
        peers[place].statusAt = peers[place].heardAt ?? .zero
        peers[place].behind = commit.rawValue - min(commit.rawValue, status.applied.rawValue)
    }

    mutating func took(_ vitals: Vitals, from node: NodeID, at now: ClockReading) {
        guard let place = peers.firstIndex(where: { $0.node == node }) else { return }
        peers[place].vitals = (vitals, now)
    }

    mutating func took(_ endpoint: ClientEndpoint, from node: NodeID) {
        guard let place = peers.firstIndex(where: { $0.node == node }) else { return }
        peers[place].endpoint = endpoint
    }

    mutating func took(roundTrip milliseconds: UInt64, to node: NodeID) {
        guard let place = peers.firstIndex(where: { $0.node == node }) else { return }
        if peers[place].roundTrips.count == Self.roundTripCountMax { peers[place].roundTrips.removeFirst() }
        peers[place].roundTrips.append(milliseconds)
    }

    mutating func took(freeByteCount: UInt64, from node: NodeID) {
        guard let place = peers.firstIndex(where: { $0.node == node }) else { return }
        peers[place].freeByteCount = freeByteCount
    }

    mutating func took(_ report: HealthReport, from node: NodeID, at now: ClockReading) {
        guard let place = peers.firstIndex(where: { $0.node == node }) else { return }
        peers[place].health = (report, now)
        peers[place].processes.take(report, at: now)
    }

    /// The peer's process is gone, as far as can be told.
    mutating func lost(_ node: NodeID) {
        guard let place = peers.firstIndex(where: { $0.node == node }) else { return }
        peers[place].isLost = true
    }

    /// Another disk has spoken under the id.
    func hasRefusedOther(than identity: NodeIdentity) -> Bool { refusedOther(than: identity) != nil }

    private func refusedOther(than identity: NodeIdentity) -> ClockReading? {
        refused.filter { $0.identity.node == identity.node && $0.identity != identity }.map(\.at).max()
    }

    /// - Returns: whether it is news.
    @discardableResult
    mutating func refuse(_ identity: NodeIdentity, at now: ClockReading) -> Bool {
        if let place = refused.firstIndex(where: { $0.identity == identity }) {
            refused[place].at = now
            return false
        }
        guard refused.count < Self.countMax else { return false }
        refused.append((identity, now))
        return true
    }

    // MARK: Health

    /// - Parameters:
    ///   - identity: the member's; nil of a node that is none.
    ///   - behind: entries that it lacks.
    ///   - silence: in milliseconds; a node that says nothing for longer is unreachable.
    func status(
        of node: NodeID, _ identity: NodeIdentity?, behind: UInt64, silence: UInt64, at now: ClockReading
    ) -> PeerStatus {
        let peer = self[node]
        // Once the member's own disk is heard again, all is well.
        if let identity, let refusedAt = refusedOther(than: identity), peer?.heardAt.map({ $0 <= refusedAt }) ?? true {
            return .failed
        }
        guard let peer, peer.isHeard(within: silence, at: now) else { return .unreachable }
        return behind > PeerStatus.healthyLagEntryCountMax ? .lagging(behind: behind) : .healthy
    }

    /// Whether it is time to tell the others of this node; it counts as done then.
    mutating func takeReportDue(every milliseconds: UInt64, at now: ClockReading) -> Bool {
        if let reportedAt, now.milliseconds(since: reportedAt) < milliseconds { return false }
        reportedAt = now
        return true
    }

    /// What there is to tell is new.
    mutating func reportAtOnce() { reportedAt = nil }
}
