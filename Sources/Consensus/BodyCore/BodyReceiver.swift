package import BodyIdentity
package import Raft
package import ReplicaCore

/// All bodies that peers send to a node, as a value: whether what comes fits together, whether its sender still goes on, and how much
/// each sender may have waiting for the disk.
package struct BodyReceiver: Sendable {
    package struct Key: Hashable, Comparable, Sendable {
        package let sender: NodeID
        /// Of the sender's disk.
        package let incarnation: UInt64
        package let stream: BodyStream

        package init(_ sender: NodeID, incarnation: UInt64, _ stream: BodyStream) {
            (self.sender, self.incarnation, self.stream) = (sender, incarnation, stream)
        }

        package static func < (a: Key, b: Key) -> Bool {
            (a.sender, a.stream, a.incarnation) < (b.sender, b.stream, b.incarnation)
        }
    }

    package enum Verdict: Sendable, Hashable {
        /// The bytes begin a new body.
        case opened(BodyID)
        case taken
        /// The body's file is to be removed. `ended` follows.
        case broken
        /// There is no such reception, and the sender is to be told.
        case refused(BodyFailure)
        /// It is over already; what still comes is of no interest.
        case ignored
    }

    private struct Reception: Sendable {
        let id: BodyID
        /// When the sender last said that it goes on.
        var confirmedAt: ClockReading
        var received: UInt64 = 0
        var written: UInt64 = 0
        var isComplete = false
        var failure: BodyFailure?
    }

    private struct Sender: Sendable {
        var receptionCount = 0
        var heldByteCount: UInt64 = 0
    }

    private let settings: BodyReceiverSettings
    private var receptions: [Key: Reception] = [:]
    private var senders: [NodeID: Sender] = [:]
    /// The senders for which something was done since the last grants.
    private var served: Set<NodeID> = []

    package init(_ settings: BodyReceiverSettings) { self.settings = settings }

    /// Bytes that wait for the disk.
    package var heldByteCount: UInt64 { senders.values.reduce(0) { $0 + $1.heldByteCount } }

    /// - Parameter id: nil for the bytes of release 1.0.0, which cannot begin a body.
    package mutating func take(
        byteCount: Int, at offset: UInt64, isLast: Bool, of id: BodyID?, _ key: Key, now: ClockReading
    ) -> Verdict {
        let sender = senders[key.sender] ?? Sender()
        // Release 1.0.0 knows no credit, only a window for each body.
        let isBeyondCredit =
            id == nil
            ? receptions[key].map { $0.received - $0.written > settings.formerWindowByteCountMax } ?? false
            : byteCount > 0 && sender.heldByteCount >= settings.heldByteCountMax
        var verdict = Verdict.taken
        if receptions[key] == nil {
            guard let id, offset == 0 else { return .refused(.missing) }
            guard sender.receptionCount < settings.receptionCountMax, !isBeyondCredit else { return .refused(.busy) }
            receptions[key] = Reception(id: id, confirmedAt: now)
            senders[key.sender, default: Sender()].receptionCount += 1
            verdict = .opened(id)
        }
        guard var reception = receptions[key], reception.failure == nil, !reception.isComplete else { return .ignored }
        guard id ?? reception.id == reception.id, offset >= reception.received else { return abort(key, .protocolViolation) }
        // A gap: something was lost with a connection.
        guard offset == reception.received else { return abort(key, .missing) }
        guard !isBeyondCredit else { return abort(key, .busy) }
        (reception.received, reception.isComplete, reception.confirmedAt) = (offset + UInt64(byteCount), isLast, now)
        receptions[key] = reception
        senders[key.sender]?.heldByteCount += UInt64(byteCount)
        return verdict
    }

    /// Also a complete body is dropped, since its sender counts on the memory.
    package mutating func abort(_ key: Key, _ failure: BodyFailure = .missing) -> Verdict {
        guard let reception = receptions[key] else { return .refused(.missing) }
        guard reception.failure == nil else { return .ignored }
        receptions[key]?.failure = failure
        return .broken
    }

    /// The sender says that it goes on. - Returns: the bytes that are written, or nil if there is no such reception.
    package mutating func confirm(_ key: Key, at now: ClockReading) -> UInt64? {
        receptions[key]?.confirmedAt = now
        return receptions[key]?.written
    }

    /// Some bytes of a batch have arrived. That is progress, unless the sender's earlier bytes still wait for the disk.
    package mutating func arriving(from sender: NodeID) {
        if senders[sender]?.heldByteCount ?? 0 == 0 { served.insert(sender) }
    }

    /// The disk has taken so many bytes. - Returns: whether that is news.
    package mutating func wrote(_ byteCount: UInt64, _ key: Key) -> Bool {
        guard let written = receptions[key]?.written, written < byteCount else { return false }
        receptions[key]?.written = byteCount
        senders[key.sender]?.heldByteCount -= byteCount - written
        serveAllWaiting(and: key.sender)
        return true
    }

    /// The body is durable, or its file is gone. - Returns: the body, and what its sender is to be told.
    package mutating func ended(_ key: Key, _ failure: BodyFailure?) -> (id: BodyID, failure: BodyFailure?)? {
        guard let reception = receptions.removeValue(forKey: key) else { return nil }
        senders[key.sender]?.heldByteCount -= reception.received - reception.written
        senders[key.sender]?.receptionCount -= 1
        if senders[key.sender]?.receptionCount == 0 { senders[key.sender] = nil }
        if failure == nil { serveAllWaiting(and: key.sender) }
        return (reception.id, failure.map { reception.failure ?? $0 })
    }

    /// The disk has one queue, so a write also brings the bytes of other senders closer to their turn.
    private mutating func serveAllWaiting(and sender: NodeID) {
        served.insert(sender)
        for (other, state) in senders where state.heldByteCount > 0 { served.insert(other) }
    }

    /// The receptions that can never be completed, because their sender is lost, or without one, has been silent for long.
    package func forsaken(by sender: NodeID? = nil, at now: ClockReading) -> [Key] {
        receptions.filter { key, reception in
            !reception.isComplete && reception.failure == nil
                && (sender.map { key.sender == $0 }
                    ?? (now.milliseconds(since: reception.confirmedAt) >= settings.silenceMilliseconds))
        }.keys.sorted()
    }

    /// The credit of each sender for which this node has made progress since the last call.
    package mutating func takeGrants() -> [(sender: NodeID, byteCount: UInt64)] {
        let share = settings.sharedCreditByteCount / UInt64(max(1, senders.count))
        return exchange(&served, with: []).sorted().map { ($0, share) }
    }
}

package struct BodyReceiverSettings: Sendable, Hashable {
    /// The credit of all senders together.
    package var sharedCreditByteCount = BodyUploadSettings().sharedCreditByteCount
    /// More is refused from one sender, which can send so much only after it has given this node up as stalled.
    package var heldByteCountMax: UInt64 = 40 << 20
    /// The same for one body from release 1.0.0.
    package var formerWindowByteCountMax: UInt64 = 16 << 20
    /// Receptions of one peer at a time.
    package var receptionCountMax = 1_024
    /// A reception that its sender has not named for so long is given up.
    package var silenceMilliseconds: UInt64 = 30_000

    package init() {}
}
