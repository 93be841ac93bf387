import Migration

/// A number of versions and delete markers, with their size.
package struct Tally: Sendable, Encodable, Equatable {
    package var count = 0
    package var bytes: UInt64 = 0

    package init(count: Int = 0, bytes: UInt64 = 0) { (self.count, self.bytes) = (count, bytes) }

    init(_ versions: some Collection<SourceVersion>) {
        self.init(count: versions.count, bytes: versions.reduce(0) { $0 + $1.size })
    }

    package static func + (left: Tally, right: Tally) -> Tally {
        Tally(count: left.count + right.count, bytes: left.bytes + right.bytes)
    }

    package static func += (left: inout Tally, right: Tally) { left = left + right }
}

/// How far a run is with the source's objects, whether it copies them or finds them at the destination.
package struct MigrationProgress: Sendable {
    package var buckets: [String] = []
    /// The index of the bucket that is being copied.
    package var current: Int?
    /// For each bucket; nil until all are counted.
    package var totals: [Tally]?
    /// In the buckets before the current one, and in that one.
    package var doneBefore = Tally()
    package var doneInCurrent = Tally()

    package init() {}

    package var done: Tally { doneBefore + doneInCurrent }

    /// A bucket that has failed leaves nothing to do, and one that has grown since it was counted takes nothing from the others.
    package var remaining: Tally? {
        guard let totals, let current else { return nil }
        let rest = Tally(
            count: max(0, totals[current].count - doneInCurrent.count),
            bytes: totals[current].bytes - min(totals[current].bytes, doneInCurrent.bytes))
        return totals[(current + 1)...].reduce(rest, +)
    }
}

/// Estimates the remaining time by the recent pace, because a resumed run passes quickly over what is there and then slows down.
package struct RemainingTime: Sendable {
    /// The requests for one object take about as long as the transfer of so many bytes.
    private static let bytesPerObject = 500_000.0
    private static let window = Duration.seconds(60)

    private var samples: [(elapsed: Duration, work: Double)] = [(.zero, 0)]

    package init() {}

    /// Nil: the total is unknown, or nothing has advanced lately.
    package mutating func estimate(_ progress: MigrationProgress, after elapsed: Duration) -> Duration? {
        func work(_ tally: Tally) -> Double { Double(tally.bytes) + Double(tally.count) * Self.bytesPerObject }
        while samples.count > 1, elapsed - samples[1].elapsed >= Self.window { samples.removeFirst() }
        samples.append((elapsed, work(progress.done)))
        let advance = work(progress.done) - samples[0].work
        guard let remaining = progress.remaining, advance > 0 else { return nil }
        let seconds = (elapsed - samples[0].elapsed) / .seconds(1) * work(remaining) / advance
        return seconds < Double(UInt32.max) ? .seconds(seconds) : nil
    }
}
