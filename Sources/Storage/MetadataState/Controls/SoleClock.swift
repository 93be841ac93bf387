/// A recent time that had certainly passed when it was stored. It exists once a bucket has had object lock or lifecycle rules, or the
/// state an outside store.
package struct TimeMark: FieldRecord {
    /// How often it is renewed.
    package static let periodMilliseconds: UInt64 = 3_600_000

    package var milliseconds: UInt64

    package init(milliseconds: UInt64) {
        self.milliseconds = milliseconds
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendLittleEndian(milliseconds)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        milliseconds = try reader.readUInt64(bytes)
    }

    /// The mark that should replace this one, if any.
    /// - Parameter latest: what a majority of several clocks has not passed. A single clock cannot set the mark back.
    package func renewed(passed: UInt64, latest: UInt64?) -> TimeMark? {
        let isOld = passed > milliseconds && passed - milliseconds >= Self.periodMilliseconds
        let isAhead = latest.map { $0 < milliseconds && milliseconds - $0 > 60_000 } ?? false
        return isOld || isAhead ? TimeMark(milliseconds: passed) : nil
    }
}

/// Decides how far to believe the time that deadlines follow: a node's only clock, or what a majority of clocks have reached.
///
/// It counts from the stored `TimeMark` with a monotonic clock. A wall clock that is ahead of the count is believed only after it has
/// stayed there for a while, so one that is corrected before that unlocks and expires nothing. A sole clock gets that chance only for
/// the time that the node was off.
package struct SoleClock: Sendable {
    /// A longer gap at startup could be a wrong clock as well as a machine that was off, so an operator has to confirm it.
    package static let downtimeMillisecondsMax: UInt64 = 7 * 86_400_000
    /// How long a clock must keep a gap before it is believed. That leaves time for a time daemon, and for an operator who is alerted.
    package static let waitMilliseconds = ChangeAges.probationMilliseconds
    /// A restart shows a gap of the mark's age and its own duration, and needs no wait.
    package static let restartMillisecondsMax = TimeMark.periodMilliseconds + 600_000
    /// For the small steps of a time daemon.
    private static let stepMillisecondsMax: UInt64 = 10_000

    private var mark: TimeMark?
    /// What time it was after so many milliseconds had elapsed.
    private var anchor: (time: UInt64, elapsed: UInt64)
    /// A gap that is not believed yet: when it appeared, and the time of the startup by the slowest reading since.
    private var gap: (elapsed: UInt64, startTime: UInt64)?

    /// At startup, when no time has elapsed.
    package init(mark: TimeMark?, clock: UInt64) {
        self.mark = mark
        anchor = (mark?.milliseconds ?? clock, 0)
        gap = (0, clock)
    }

    /// The time to renew the mark with. It goes on while the clock is far behind, or else new versions would be dated ever
    /// further in the past, and lose their retention when the clock is corrected.
    package func reached(passed: UInt64, elapsed: UInt64) -> UInt64 {
        let counted = counted(elapsed)
        return counted > passed && counted - passed > TimeMark.periodMilliseconds ? counted : passed
    }

    private func counted(_ elapsed: UInt64) -> UInt64 { anchor.time &+ (max(elapsed, anchor.elapsed) - anchor.elapsed) }

    /// - Parameters:
    ///   - clock: 0 if it is not known.
    ///   - stored: the mark that the state has now, if that is known.
    ///   - isAlone: there is no other clock to compare with.
    package mutating func passed(clock: UInt64, elapsed: UInt64, stored: TimeMark?, isAlone: Bool = true) -> UInt64 {
        guard clock > 0 else { return 0 }
        if let stored, stored != mark {
            // A mark from a replayed log or a restored snapshot is old, and must not discard the time that was counted since.
            let (counted, marked) = (min(clock, counted(elapsed)), stored.milliseconds)
            let isOld = mark != nil && counted > marked && counted - marked <= Self.downtimeMillisecondsMax
            (mark, anchor) = (stored, (isOld ? counted : marked, elapsed))
        }
        guard mark != nil else { return clock }
        judgeGap(clock: clock, elapsed: elapsed, isAlone: isAlone)
        if !isAlone, gap == nil, clock > counted(elapsed) &+ Self.stepMillisecondsMax {
            gap = (elapsed, .max)
            judgeGap(clock: clock, elapsed: elapsed, isAlone: isAlone)
        }
        return min(clock, counted(elapsed) &+ Self.stepMillisecondsMax)
    }

    private mutating func judgeGap(clock: UInt64, elapsed: UInt64, isAlone: Bool) {
        guard let (since, earlier) = gap else { return }
        let startTime = min(earlier, clock - min(clock, elapsed))
        gap = (since, startTime)
        let counted = counted(elapsed)
        let length = max(startTime + elapsed, counted) - counted
        let hasWaited = elapsed >= since + Self.waitMilliseconds && (!isAlone || length <= Self.downtimeMillisecondsMax)
        if length <= Self.restartMillisecondsMax || hasWaited { (anchor, gap) = ((counted + length, elapsed), nil) }
    }
}
