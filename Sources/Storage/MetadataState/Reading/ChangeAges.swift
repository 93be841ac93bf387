/// Which changes of the feed are too old to be kept.
package struct ExpiredChanges: Hashable, Sendable {
    /// All up to this index of the log, whatever their dates.
    package var index: UInt64 = 0
    /// Of those that follow, the ones up to `datedIndex` until the first that is dated at or after this time, in milliseconds UTC.
    package var before: UInt64 = 0
    package var datedIndex: UInt64 = 0

    package init(index: UInt64 = 0, before: UInt64 = 0, datedIndex: UInt64 = 0) {
        self.index = index
        self.before = before
        self.datedIndex = datedIndex
    }
}

/// Tells how old changes are without trusting a wall clock, as a value.
///
/// It notes where the log is as time elapses, which gives the age of every change since the process started. Only changes from before that
/// are judged by their dates, and only by the earliest time that any reading of the clock since the start allows.
package struct ChangeAges: Sendable {
    /// A machine that boots with a wrong clock has so long to correct it before any date is believed.
    package static var probationMilliseconds: UInt64 { 3_600_000 }
    /// A change is kept for this share of its time longer, at most.
    private static var markCountMax: UInt64 { 1024 }

    private let ageMillisecondsMax: UInt64
    /// Oldest first.
    private var marks: [(elapsed: UInt64, index: UInt64)] = []
    private var agedIndex: UInt64 = 0
    private var indexAtStart: UInt64?
    /// When the process started, by the reading of the clock that makes that earliest.
    private var startMilliseconds: UInt64?

    package init(ageMillisecondsMax: UInt64) { self.ageMillisecondsMax = ageMillisecondsMax }

    /// - Parameters:
    ///   - elapsed: milliseconds since the start by a monotonic clock, read after the index.
    ///   - index: where the log is.
    package mutating func expired(after elapsed: UInt64, index: UInt64, time: TimeBounds) -> ExpiredChanges {
        if indexAtStart == nil { indexAtStart = index }
        if marks.last.map({ elapsed - $0.elapsed > ageMillisecondsMax / Self.markCountMax }) ?? true {
            marks.append((elapsed, index))
        }
        while let mark = marks.first, elapsed - mark.elapsed >= ageMillisecondsMax { agedIndex = marks.removeFirst().index }

        guard time.earliest > elapsed else { return ExpiredChanges(index: agedIndex) }
        let start = min(startMilliseconds ?? .max, time.earliest - elapsed)
        startMilliseconds = start
        guard elapsed >= Self.probationMilliseconds else { return ExpiredChanges(index: agedIndex) }
        let now = start + elapsed
        return ExpiredChanges(index: agedIndex, before: now - min(now, ageMillisecondsMax), datedIndex: indexAtStart ?? 0)
    }
}
