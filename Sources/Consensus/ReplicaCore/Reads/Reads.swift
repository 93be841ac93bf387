import MetadataState
import Raft

/// Reads of this node's clients that cannot be served yet, at all three levels of consistency (thesis, 6.4).
///
/// ```
///   linearizable ──► asks ──► confirmed at index ──┐
///   bounded ─ fresh enough? ─no─► asks ──► ────────┼─► applied ≥ index ──► ready
///   eventual, minimum index ───────────────────────┘
/// ```
struct Reads: Sendable {
    private struct Read: Sendable {
        let request: ReadRequest
        /// After this moment the read fails.
        let deadline: ClockReading
        /// The read index, while the read waits for it or for its minimum index.
        var index = LogIndex.zero
    }

    /// Ask as soon as there is a leader.
    private var unasked: [Read] = []
    /// Wait until the position is confirmed; ascending.
    private var asked: [(position: UInt64, read: Read)] = []
    /// Wait until the index is applied here; ascending.
    private var confirmed: [(index: LogIndex, read: Read)] = []
    /// Wait until the state here is known to be young enough.
    private var bounded: [Read] = []
    /// When each position that is not confirmed was asked for, ascending; the first call counts, which comes before any
    /// message.
    private var rounds: [(position: UInt64, askedAt: ClockReading)] = []
    private var freshness = Freshness()
    /// By which the minimum indexes in `confirmed` were turned into entries.
    private var shift = IndexShift()

    /// More rounds under way than this say nothing new of freshness.
    private static let roundCountMax = 1024

    var count: Int { unasked.count + asked.count + confirmed.count + bounded.count }

    mutating func read(_ request: ReadRequest, _ local: inout LocalNode) {
        guard local.isMember else {
            local.effects.append(.completeRead(request.token, .failed(.notMember)))
            return
        }
        guard count < local.settings.readCountMax else {
            let failure: ReadFailure = local.core.leader == nil ? .timedOut : .overloaded
            local.effects.append(.completeRead(request.token, .failed(failure)))
            return
        }
        let read = Read(request: request, deadline: request.deadline)
        switch request.consistency {
        case .linearizable:
            unasked.append(read)
            ask(&local)
        case .eventual: finish(read, at: .zero, &local)
        case .boundedStaleness(let bound):
            if isFresh(within: bound, local.now), local.hasReached(request.minimumIndex) {
                finish(read, at: .zero, &local)
                refreshIfAgeing(bound, &local)
                return
            }
            // It waits for catching up no longer than the bound.
            bounded.append(Read(request: request, deadline: min(request.deadline, local.now.adding(milliseconds: bound))))
            askForIndex(&local)
        }
    }

    // MARK: Asking

    private mutating func ask(_ local: inout LocalNode) {
        guard !unasked.isEmpty, let position = askForIndex(&local) else { return }
        for read in unasked { asked.append((position, read)) }
        unasked.removeAll(keepingCapacity: true)
    }

    /// Calls between two rounds share the next one. - Returns: the position to wait for; nil while no leader is known.
    @discardableResult
    private mutating func askForIndex(_ local: inout LocalNode) -> UInt64? {
        // A node without a state cannot tell whether its cluster is tentative.
        if local.isTentative || local.genesis == nil || !local.isServing { return nil }
        do throws(ProposalRefusal) {
            let position = try local.core.readIndex()
            // Forgetting the newest round loses freshness, never correctness.
            if rounds.last?.position != position, rounds.count < Self.roundCountMax { rounds.append((position, local.now)) }
            return position
        } catch { return nil }
    }

    private mutating func refreshIfAgeing(_ bound: UInt64, _ local: inout LocalNode) {
        let (limit, overflows) = bound.multipliedReportingOverflow(by: local.settings.refreshPercent)
        guard rounds.isEmpty, !overflows, let age = freshness.ageMilliseconds(at: local.now), age > limit / 100 else { return }
        askForIndex(&local)
    }

    // MARK: Confirmed

    mutating func confirmed(_ confirmation: ConfirmedRead, _ local: inout LocalNode) {
        let (askedAt, waiting) = take(upTo: confirmation.position)
        if let askedAt { freshness.confirm(confirmation.index, askedAt: askedAt, applied: local.applied) }
        for read in waiting { finish(read, at: confirmation.index, &local) }
        serveFresh(&local)
    }

    /// When the newest round up to that position was asked for, and the reads that waited for it.
    private mutating func take(upTo position: UInt64) -> (askedAt: ClockReading?, reads: [Read]) {
        let roundEnd = rounds.firstIndex { $0.position > position } ?? rounds.count
        let askedAt = rounds[..<roundEnd].last?.askedAt
        rounds.removeFirst(roundEnd)
        let end = asked.firstIndex { $0.position > position } ?? asked.count
        let reads = asked[..<end].map(\.read)
        asked.removeFirst(end)
        return (askedAt, reads)
    }

    /// Positions up to that one will not be confirmed.
    mutating func fail(upTo position: UInt64) {
        unasked = take(upTo: position).reads + unasked
    }

    /// Serves the read once that index, and the one that it asks for, are applied here.
    private mutating func finish(_ read: Read, at index: LogIndex, _ local: inout LocalNode) {
        let needed = max(index, local.restore.shift.entry(reaching: read.request.minimumIndex.rawValue))
        guard needed > local.applied else {
            local.effects.append(.completeRead(read.request.token, .ready(local.applied)))
            return
        }
        var place = confirmed.count
        while place > 0, confirmed[place - 1].index > needed { place -= 1 }
        confirmed.insert((needed, Read(request: read.request, deadline: read.deadline, index: index)), at: place)
    }

    private func isFresh(within bound: UInt64, _ now: ClockReading) -> Bool {
        freshness.ageMilliseconds(at: now).map { $0 <= bound } ?? false
    }

    private mutating func serveFresh(_ local: inout LocalNode) {
        guard !bounded.isEmpty else { return }
        let waiting = bounded
        bounded = []
        for read in waiting {
            // Not before its minimum index is applied: by then the state may be too old again.
            guard case .boundedStaleness(let bound) = read.request.consistency, isFresh(within: bound, local.now),
                local.hasReached(read.request.minimumIndex)
            else {
                bounded.append(read)
                continue
            }
            finish(read, at: .zero, &local)
        }
    }

    /// The state here contains more than before.
    mutating func applied(_ local: inout LocalNode) {
        freshness.apply(upTo: local.applied)
        if shift.distance != local.restore.shift.distance { followShift(&local) }
        let end = confirmed.firstIndex { $0.index > local.applied } ?? confirmed.count
        for (_, read) in confirmed[..<end] {
            local.effects.append(.completeRead(read.request.token, .ready(local.applied)))
        }
        confirmed.removeFirst(end)
        serveFresh(&local)
    }

    /// A client may have got its minimum index from a node that had applied the restore before this one.
    @inline(never)
    private mutating func followShift(_ local: inout LocalNode) {
        shift = local.restore.shift
        for (_, read) in exchange(&confirmed, with: []) { finish(read, at: read.index, &local) }
    }

    // MARK: Time

    mutating func tick(_ local: inout LocalNode) {
        if local.isCutOff { refuseWaiting(&local) }
        expire(&local)
        ask(&local)
        // A request or its answer may have been lost, or may be slow. Another round confirms the earlier ones too.
        if let newest = rounds.last, local.now.milliseconds(since: newest.askedAt) >= local.settings.retryMilliseconds {
            if asked.isEmpty, bounded.isEmpty { rounds = [] } else { askForIndex(&local) }
        }
        if !bounded.isEmpty, rounds.isEmpty { askForIndex(&local) }
    }

    private mutating func expire(_ local: inout LocalNode) {
        guard count > 0 else { return }
        let now = local.now
        func isExpired(_ read: Read) -> Bool { read.deadline <= now }
        for read in (unasked + asked.map(\.read) + bounded).filter(isExpired) {
            local.effects.append(.completeRead(read.request.token, .failed(failure(read, local))))
        }
        for (_, read) in confirmed where isExpired(read) {
            local.effects.append(.completeRead(read.request.token, .failed(.behind(applied: local.stateIndex))))
        }
        unasked.removeAll(where: isExpired)
        asked.removeAll { isExpired($0.read) }
        bounded.removeAll(where: isExpired)
        confirmed.removeAll { isExpired($0.read) }
    }

    /// Ends all reads but those that only wait for a working applier to reach a committed entry.
    @inline(never)
    private mutating func refuseWaiting(_ local: inout LocalNode) {
        let (commit, applied) = (local.core.commit, local.stateIndex)
        for read in unasked + asked.map(\.read) + bounded {
            let cause = failure(read, local)
            local.effects.append(.completeRead(read.request.token, .failed(cause == .timedOut ? .cutOff : cause)))
        }
        for (index, read) in confirmed where index > commit {
            local.effects.append(.completeRead(read.request.token, .failed(.behind(applied: applied))))
        }
        (unasked, asked, bounded) = ([], [], [])
        confirmed.removeAll { $0.index > commit }
        guard local.core.isApplyStalled else { return }
        for (_, read) in confirmed { local.effects.append(.completeRead(read.request.token, .failed(.cutOff))) }
        confirmed = []
    }

    /// Why a read was not served whose index is not confirmed.
    private func failure(_ read: Read, _ local: LocalNode) -> ReadFailure {
        if local.upgradeObstacle != nil { return .notUpgraded }
        let (applied, now) = (local.stateIndex, local.now)
        return switch read.request.consistency {
        case .boundedStaleness where read.request.minimumIndex > applied: .behind(applied: applied)
        case .boundedStaleness: .tooStale(ageMilliseconds: freshness.ageMilliseconds(at: now))
        case .linearizable, .eventual: .timedOut
        }
    }

    mutating func softStateChanged(_ local: inout LocalNode) {
        ask(&local)
        if !bounded.isEmpty { askForIndex(&local) }
    }

    // MARK: The end

    mutating func end(_ reason: StopReason, _ local: inout LocalNode) {
        for read in unasked + asked.map(\.read) + bounded + confirmed.map(\.read) {
            local.effects.append(.completeRead(read.request.token, .failed(.stopped(reason))))
        }
        self = Reads()
    }
}

extension LocalNode {
    /// `applied`, as clients count it.
    fileprivate var stateIndex: LogIndex { LogIndex(applied.rawValue &+ restore.shift.distance) }

    func hasReached(_ minimumIndex: LogIndex) -> Bool { minimumIndex <= stateIndex }
}

/// How old the state here is at most: a confirmed index contains every write that was acknowledged before it was asked for, and
/// so does the state once the index is applied.
struct Freshness: Sendable {
    /// Confirmed and not applied yet, both ascending.
    private var coming: [(index: LogIndex, askedAt: ClockReading)] = []
    /// The state contains every write that was acknowledged before this moment.
    private(set) var freshAt: ClockReading?

    private static let comingCountMax = 64

    mutating func confirm(_ index: LogIndex, askedAt: ClockReading, applied: LogIndex) {
        guard index > applied else {
            freshAt = max(freshAt ?? .zero, askedAt)
            return
        }
        if let last = coming.last, last.index == index {
            coming[coming.count - 1].askedAt = max(last.askedAt, askedAt)
        } else if coming.count < Self.comingCountMax {
            coming.append((index, askedAt))
        } else {
            // Any of them may be left out: the state is only believed to be older then.
            coming[coming.count - 1] = (index, askedAt)
        }
    }

    mutating func apply(upTo index: LogIndex) {
        let end = coming.firstIndex { $0.index > index } ?? coming.count
        for entry in coming[..<end] { freshAt = max(freshAt ?? .zero, entry.askedAt) }
        coming.removeFirst(end)
    }

    func ageMilliseconds(at now: ClockReading) -> UInt64? { freshAt.map { now.milliseconds(since: $0) } }
}
