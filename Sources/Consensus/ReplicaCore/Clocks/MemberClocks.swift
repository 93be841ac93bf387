package import MetadataState
import Raft

/// Where a wall clock is, as its distance from this node's monotonic clock in milliseconds. It stays true as time passes, and a step of this
/// node's wall clock does not touch it.
package struct ClockSpan: Hashable, Sendable {
    package let low: Int64
    package let high: Int64

    package init(low: Int64, high: Int64) { (self.low, self.high) = (low, high) }

    /// What that clock may say now, in milliseconds UTC.
    package func range(at now: ClockReading) -> ClosedRange<UInt64> {
        let (first, second) = (UInt64(clamping: now.wholeMilliseconds + low), UInt64(clamping: now.wholeMilliseconds + high))
        return min(first, second)...max(first, second)
    }

    /// The time, given what this node's wall clock says at that moment.
    package func time(clock: UInt64, at now: ClockReading) -> TimeBounds { TimeBounds(clock: clock, majority: range(at: now)) }

    /// How far it is ahead of the other for certain; negative: behind; 0: they overlap.
    func offset(from other: ClockSpan) -> Int64 { low > other.high ? low - other.high : min(0, high - other.low) }
}

/// Asks a member what its wall clock says.
package struct ClockRequest: Hashable, Sendable {
    /// The sender's count of its starts, and its monotonic clock. They come back with the answer and tell how long that took.
    package var start: UInt64
    package var sentAt: ClockReading

    package init(start: UInt64, sentAt: ClockReading) { (self.start, self.sentAt) = (start, sentAt) }
}

package struct ClockAnswer: Hashable, Sendable {
    package var request: ClockRequest
    /// UTC, by the sender's own clock, uncorrected.
    package var milliseconds: UInt64

    package init(request: ClockRequest, milliseconds: UInt64) { (self.request, self.milliseconds) = (request, milliseconds) }
}

/// The wall clocks of the members as this node has measured them, and where the majority of them is (docs/decisions/0023-time.md).
struct MemberClocks: Sendable {
    private struct Sample: Sendable {
        let node: NodeID
        let span: ClockSpan
        let askedAt: ClockReading

        /// Clocks are taken to drift apart by 100 parts in a million at most. So the sample of a member that is down still counts, and
        /// says less and less.
        func span(at now: ClockReading) -> ClockSpan {
            let drift = Int64(now.milliseconds(since: askedAt) / 10_000)
            return ClockSpan(low: span.low - drift, high: span.high + drift)
        }
    }

    /// Far beyond any real date, and small enough for sums of readings not to overflow.
    private static var millisecondsMax: UInt64 { 1 << 60 }

    /// One for each member at most, this node among them.
    private var samples: [Sample] = []
    /// A majority of the voters' clocks have reached `low`, and a majority have not passed `high`. Nil: too few are known.
    private(set) var majority: ClockSpan?
    private(set) var hasHeardAllVoters = false
    /// When the others were asked first, and last.
    var asked: (first: ClockReading, last: ClockReading)?

    /// Nil: it has not been measured, or not in so many milliseconds.
    func span(of node: NodeID, at now: ClockReading, ageMax: UInt64 = .max) -> ClockSpan? {
        samples.first { $0.node == node && now.milliseconds(since: $0.askedAt) <= ageMax }?.span(at: now)
    }

    /// When the newest request that the node has answered was sent.
    func askedAt(of node: NodeID) -> ClockReading? { samples.first { $0.node == node }?.askedAt }

    /// The node's clock said so at some moment from `askedAt` until now.
    mutating func take(_ milliseconds: UInt64, of node: NodeID, askedAt: ClockReading, at now: ClockReading) {
        let reading = Int64(min(milliseconds, Self.millisecondsMax))
        var span = ClockSpan(low: reading - now.wholeMilliseconds, high: reading - askedAt.wholeMilliseconds)
        guard let place = samples.firstIndex(where: { $0.node == node }) else {
            return samples.append(Sample(node: node, span: span, askedAt: askedAt))
        }
        guard askedAt >= samples[place].askedAt else { return }
        // A slow answer says little: unless it contradicts what was known, both hold.
        let known = samples[place].span(at: now)
        if span.offset(from: known) == 0 { span = ClockSpan(low: max(span.low, known.low), high: min(span.high, known.high)) }
        samples[place] = Sample(node: node, span: span, askedAt: askedAt)
    }

    /// Finds the majority anew. While the voters change, it spans the majorities of the old and of the new ones.
    mutating func count(_ configuration: Configuration, own: NodeID, at now: ClockReading) {
        samples.removeAll { $0.node != own && !configuration.members.hasSorted($0.node) }
        hasHeardAllVoters = (configuration.voters + configuration.outgoingVoters).allSatisfy { span(of: $0, at: now) != nil }
        majority = majority(of: configuration.voters, at: now)
        guard let incoming = majority, !configuration.outgoingVoters.isEmpty else { return }
        majority = majority(of: configuration.outgoingVoters, at: now).map {
            ClockSpan(low: min($0.low, incoming.low), high: max($0.high, incoming.high))
        }
    }

    /// Any majority has a right clock in it as long as the wrong ones are no majority. So `low` is never beyond all right clocks, and `high`
    /// never before them all.
    private func majority(of voters: [NodeID], at now: ClockReading) -> ClockSpan? {
        let spans = voters.compactMap { span(of: $0, at: now) }
        let place = voters.count / 2
        guard place < spans.count else { return nil }
        return ClockSpan(low: spans.map(\.low).sorted(by: >)[place], high: spans.map(\.high).sorted()[place])
    }
}

extension ClockReading {
    var wholeMilliseconds: Int64 { Int64(nanoseconds / 1_000_000) }
}
