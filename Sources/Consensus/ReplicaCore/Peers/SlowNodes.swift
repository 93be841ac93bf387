package import Raft

/// Finds the voters that are much slower than the others. A load that slows all of them alike singles out none.
package struct SlowNodes: Sendable {
    /// Below this, a change of leader would cost more than it gains.
    private static let microsecondsMin: UInt32 = 20_000
    private static let factor: UInt64 = 3

    private var slowSince: [NodeID: ClockReading] = [:]

    package init() {}

    /// - Parameter voters: the current timings of those that have any. A voter without evidence against it is not slow, so no
    ///   verdict outlives the load that led to it.
    package mutating func compare(_ voters: [NodeID: NodeTimings], at now: ClockReading) {
        var slow: [NodeID: ClockReading] = [:]
        for (node, timings) in voters {
            let others = voters.filter { $0.key != node }.values
            if Self.standsOut(timings.fsyncMicroseconds, from: others.compactMap(\.fsyncMicroseconds))
                || Self.standsOut(timings.loopDelayMicroseconds, from: others.compactMap(\.loopDelayMicroseconds))
            {
                slow[node] = slowSince[node] ?? now
            }
        }
        slowSince = slow
    }

    /// For how long the voter has been slow without a break. Nil: it is not slow.
    package func milliseconds(of node: NodeID, at now: ClockReading) -> UInt64? {
        slowSince[node].map { now.milliseconds(since: $0) }
    }

    private static func standsOut(_ figure: UInt32?, from others: [UInt32]) -> Bool {
        guard let figure, figure > microsecondsMin, !others.isEmpty else { return false }
        let sorted = others.sorted()
        let (low, high) = (UInt64(sorted[(sorted.count - 1) / 2]), UInt64(sorted[sorted.count / 2]))
        return UInt64(figure) > factor * (low + high) / 2
    }
}
