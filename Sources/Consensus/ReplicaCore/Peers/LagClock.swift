package import Raft

/// Turns a position in the log into an age, using only this node's monotonic clock.
package struct LagClock: Sendable {
    /// Beyond this, older samples are thinned out: a long lag needs less precision.
    private static let countMax = 1024

    /// Ascending in both. Each says that nothing after the index was known to be committed until then.
    private var samples: [(index: LogIndex, until: ClockReading)] = []
    private var startedAt: ClockReading?

    package init() {}

    var notedAt: ClockReading? { samples.last?.until }

    package mutating func note(committed index: LogIndex, at now: ClockReading) {
        if startedAt == nil { startedAt = now }
        let until = max(now, samples.last?.until ?? now)
        if let last = samples.last, last.index >= index {
            samples[samples.count - 1].until = until
            return
        }
        if samples.count == Self.countMax { thinOut(at: until) }
        samples.append((index, until))
    }

    /// Drops each sample whose neighbors are within a sixteenth of its age. A few hundred are left, even after years.
    private mutating func thinOut(at now: ClockReading) {
        var kept = [samples[0]]
        for (sample, next) in zip(samples.dropFirst(), samples.dropFirst(2)) {
            let gap = next.until.milliseconds(since: kept[kept.count - 1].until)
            if gap > now.milliseconds(since: sample.until) / 16 { kept.append(sample) }
        }
        samples = kept + samples.suffix(1)
    }

    /// For how long entries after the index have been committed. Nil: since before the first sample.
    package func milliseconds(behind index: LogIndex, at now: ClockReading) -> UInt64? {
        let end = samples.partitioningIndex { $0.index > index }
        guard end > 0 else { return nil }
        return end == samples.count ? 0 : now.milliseconds(since: samples[end - 1].until)
    }

    /// The same, with a lower bound where the age is unknown.
    func millisecondsAtLeast(behind index: LogIndex, at now: ClockReading) -> UInt64 {
        milliseconds(behind: index, at: now) ?? now.milliseconds(since: startedAt ?? now)
    }
}
