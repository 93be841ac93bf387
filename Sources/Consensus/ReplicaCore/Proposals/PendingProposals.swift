import MetadataState
import Raft

/// The writes of this node's clients that have no outcome yet, by their sequence numbers in the node's session.
struct PendingProposals: Sendable {
    struct Write: Sendable {
        let token: RequestToken
        let kind: SessionOperation.Kind
        let operation: [UInt8]
        let level: WriteLevel
        let checkedAt: LogIndex?
        let deadline: ClockReading
        /// The newest time it was given to a leader, unless that one is known to have come to nothing.
        var attempt: Attempt?
        /// The highest term in which an earlier attempt may have come to something.
        var doubt: Term?
        /// It is committed and applied here, and waits for every voter.
        var applied: (index: LogIndex, outcome: MetadataOutcome)?
        /// It waits to be given to a leader.
        var isWaiting = true

        init(_ proposal: Proposal) {
            token = proposal.token
            kind = proposal.kind
            operation = proposal.operation
            level = proposal.level
            checkedAt = proposal.checkedAt
            deadline = proposal.deadline
        }

        mutating func attempted(_ next: Attempt) {
            if let attempt { doubt = max(doubt ?? .zero, attempt.term) }
            attempt = next
        }

        /// Whether a leader may have it.
        var isInDoubt: Bool { attempt != nil || doubt != nil }
    }

    /// Given to the leader of a term: no leader of another term will take it.
    struct Attempt: Sendable {
        let term: Term
        /// Of the forward; 0 for an append of this node's own.
        let sequence: UInt64
        let sentAt: ClockReading
        /// Where the leader appended it.
        var index: LogIndex?
    }

    /// By sequence number, from `base` on; nil: it has its outcome, or the number is unused.
    private var slots: [Write?] = []
    private var base = SequenceNumber(1)
    /// Those before are nil; they go when they are many.
    private var head = 0
    private(set) var count = 0
    private(set) var byteCount = 0
    /// Sequence numbers that wait to be given to a leader, in that order; some may have got their outcome meanwhile.
    private(set) var waiting: [SequenceNumber] = []

    private var nextSequenceNumber: SequenceNumber { SequenceNumber(base.rawValue + UInt64(slots.count)) }

    /// The oldest without an outcome; the next one if there is none.
    var mark: SequenceNumber { SequenceNumber(base.rawValue + UInt64(head)) }

    /// How many sequence numbers lie between the oldest without an outcome and the next one.
    var spanCount: Int { slots.count - head }

    private func place(of sequenceNumber: SequenceNumber) -> Int? {
        guard sequenceNumber >= base, sequenceNumber < nextSequenceNumber else { return nil }
        return Int(sequenceNumber.rawValue - base.rawValue)
    }

    subscript(sequenceNumber: SequenceNumber) -> Write? {
        get { place(of: sequenceNumber).flatMap { slots[$0] } }
        _modify {
            guard let place = place(of: sequenceNumber) else {
                preconditionFailure("a sequence number that was never given out")
            }
            yield &slots[place]
        }
    }

    mutating func add(_ write: Write) {
        if write.isWaiting { waiting.append(nextSequenceNumber) }
        slots.append(write)
        count += 1
        byteCount += write.operation.count
    }

    /// Leaves the other sequence numbers of the newest write's `ResultPage` unused. Each later result in that page would store this
    /// write's result again. Numbers are not wasted while the window is filling up.
    mutating func endPage() {
        guard spanCount < Int(SessionLimits.windowCount) / 4 else { return }
        while !nextSequenceNumber.rawValue.isMultiple(of: ResultPage.sequenceNumberCount) { slots.append(nil) }
    }

    mutating func remove(_ sequenceNumber: SequenceNumber) -> Write? {
        guard let place = place(of: sequenceNumber), let write = slots[place].take() else { return nil }
        count -= 1
        byteCount -= write.operation.count
        while head < slots.count, slots[head] == nil { head += 1 }
        if head == slots.count || head > 1024 && head > slots.count / 2 {
            base = mark
            slots.removeFirst(head)
            head = 0
        }
        return write
    }

    /// Gives it to a leader anew, as soon as there is one.
    mutating func wait(_ sequenceNumber: SequenceNumber) {
        guard let place = place(of: sequenceNumber), slots[place]?.isWaiting == false else { return }
        slots[place]?.isWaiting = true
        waiting.append(sequenceNumber)
    }

    /// The next ones to be given to a leader together, in order: at least one if any waits, whatever its size.
    mutating func takeBatch(countMax: Int, byteCountMax: Int) -> [SequenceNumber] {
        var taken: [SequenceNumber] = []
        var byteCount = 0
        var end = 0
        while end < waiting.count, taken.count < countMax {
            let sequenceNumber = waiting[end]
            guard let place = place(of: sequenceNumber), let write = slots[place] else {
                end += 1
                continue
            }
            byteCount += write.operation.count + Command.operationHeaderByteCount
            guard taken.isEmpty || byteCount <= byteCountMax else { break }
            slots[place]?.isWaiting = false
            taken.append(sequenceNumber)
            end += 1
        }
        waiting.removeFirst(end)
        return taken
    }

    /// All without an outcome, in order.
    var sequenceNumbers: [SequenceNumber] {
        (head..<slots.count).filter { slots[$0] != nil }.map { SequenceNumber(base.rawValue + UInt64($0)) }
    }

    /// There is a new session: they get sequence numbers in it. What was not applied before never will be.
    mutating func renumber() {
        let writes = slots[head...].compactMap { $0 }
        self = PendingProposals()
        for var write in writes {
            write.attempt = nil
            write.doubt = nil
            write.isWaiting = write.applied == nil
            add(write)
        }
    }
}
