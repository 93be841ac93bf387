/// The positions of a node's own reads, which many share. They grow, from one start of the node to the next too, so that none is
/// ever used twice.
struct ReadPositions: Sendable {
    private let first: UInt64
    /// The newest that was given out.
    private(set) var last: UInt64
    /// Up to here they are confirmed or have failed.
    private var settled: UInt64
    /// Reads wait for the next round.
    private(set) var isOpen = false

    init(start: UInt64) {
        // More rounds than fit between two starts would take centuries.
        first = start << 40
        (last, settled) = (first, first)
    }

    /// Whether a position was given out since this node started.
    func hasGivenOut(_ position: UInt64) -> Bool { position > first && position <= last }

    /// - Returns: the position whose confirmation the read waits for.
    mutating func add() -> UInt64 {
        if !isOpen {
            isOpen = true
            last += 1
        }
        return last
    }

    /// A round begins; later reads wait for the next one.
    mutating func close() -> UInt64 {
        isOpen = false
        return last
    }

    mutating func confirm(upTo position: UInt64) { settled = max(settled, position) }

    /// - Returns: whether reads were waiting.
    mutating func fail() -> Bool {
        defer { (isOpen, settled) = (false, last) }
        return settled < last
    }
}

/// The rounds of heartbeats by which a leader confirms reads (thesis, 6.4). Reads that came since the last round share the next
/// one, and a confirmed round confirms all before it.
struct ReadRounds: Sendable {
    struct Round: Sendable {
        let position: UInt64
        /// Up to this position the node's own reads wait for it; nil: none of them.
        let local: UInt64?
        let remote: [(node: NodeID, position: UInt64)]
        /// The commit index when the round began.
        let index: LogIndex
    }

    /// That of the newest round.
    private(set) var lastPosition: UInt64 = 0
    /// Reads of other nodes that wait for the next round.
    private(set) var waiting: [(node: NodeID, position: UInt64)] = []
    /// Those that no quorum has confirmed yet.
    private(set) var rounds: [Round] = []

    mutating func add(_ node: NodeID, position: UInt64) {
        if let place = waiting.firstIndex(where: { $0.node == node }) {
            waiting[place].position = max(waiting[place].position, position)
        } else {
            waiting.append((node, position))
        }
    }

    mutating func begin(at index: LogIndex, local: UInt64?) {
        lastPosition += 1
        rounds.append(Round(position: lastPosition, local: local, remote: waiting, index: index))
        waiting = []
    }

    mutating func take(upTo position: UInt64) -> [Round] {
        rounds.takeFirst { $0.position > position }
    }
}

extension RaftCore {
    /// Asks for an index that a linearizable read may be served at, as soon as it is applied here. Many calls share one round.
    ///
    /// - Returns: the position to wait for in `Ready.reads`; or it is named by `Ready.failedReads`, and the read has to ask
    ///   again.
    /// - Throws: `notLeader(nil)` while no leader is known, `removed`.
    package mutating func readIndex() throws(ProposalRefusal) -> UInt64 {
        guard !isRemoved else { throw .removed }
        guard leader != nil else { throw .notLeader(nil) }
        return reads.add()
    }

    /// Answers a follower's request of this term at once if the two are a quorum, as among three voters.
    ///
    /// A round of heartbeats shows that a quorum was in this term after the reads had begun, so that no later leader had committed anything
    /// by then. The request shows the same of its sender, which sent it after its reads had begun, and the leader knows it of itself.
    mutating func takeRead(of node: NodeID, position: UInt64) {
        let areQuorum = electorate.vote { $0 == id || $0 == node } == .won
        guard areQuorum, log.term(at: log.commit) == term else { return leadership.reads.add(node, position: position) }
        send(.readIndexResponse(position: position, index: log.commit), to: node)
    }

    /// Begins a round for the reads that wait, or asks the leader for one.
    mutating func flushReads() {
        guard role == .leader else {
            if reads.isOpen, let leader { send(.readIndex(position: reads.close()), to: leader) }
            return
        }
        guard reads.isOpen || !leadership.reads.waiting.isEmpty else { return }
        // Before its first commit a leader may not know of all that is committed (thesis, 6.4).
        guard log.term(at: log.commit) == term else { return }
        // Heartbeats repeat the newest round, so that it is confirmed although messages are lost, and the earlier ones with it.
        guard openReadRounds < settings.readRoundCountMax else { return }
        leadership.reads.begin(at: log.commit, local: reads.isOpen ? reads.close() : nil)
        if let position = peers.position(of: id) { peers[position].readPosition = leadership.reads.lastPosition }
        broadcastHeartbeat(toLearners: false)
        confirmReads()
    }

    mutating func confirmReads() {
        let confirmed = electorate.reached { node in peers.first { $0.node == node }?.readPosition ?? 0 }
        for round in leadership.reads.take(upTo: confirmed) {
            if let local = round.local { confirmOwnReads(upTo: local, index: round.index) }
            for request in round.remote {
                send(.readIndexResponse(position: request.position, index: round.index), to: request.node)
            }
        }
    }

    mutating func confirmOwnReads(upTo position: UInt64, index: LogIndex) {
        guard reads.hasGivenOut(position) else { return }
        reads.confirm(upTo: position)
        ready.reads.append(ConfirmedRead(position: position, index: index))
    }

    /// The leader that was to confirm them is one no more, or no longer the one.
    mutating func failReads() {
        if reads.fail() { ready.failedReads = reads.last }
    }
}
