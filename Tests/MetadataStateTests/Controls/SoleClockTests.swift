import MetadataState
import Testing

@Suite struct SoleClockTests {
    private let day: UInt64 = 86_400_000
    private let now: UInt64 = 1_800_000_000_000
    private let wait = SoleClock.waitMilliseconds

    @Test("A gap at startup is believed after a wait, also if the mark arrives only when the log is replayed")
    func startup() {
        let mark = TimeMark(milliseconds: now)
        let restart = SoleClock.restartMillisecondsMax
        let cases: [(gap: UInt64, isAlone: Bool, believedAfter: UInt64)] = [
            (restart, true, 0), (restart + 1, true, wait), (7 * day, true, wait), (7 * day + 1, true, .max),
            (restart, false, 0), (restart + 1, false, wait), (365 * day, false, wait),
        ]
        for row in cases {
            for known in [mark, nil, TimeMark(milliseconds: now - day)] {
                var sole = SoleClock(mark: known, clock: now + row.gap)
                for elapsed in [0, wait - 1, wait, 2 * wait] {
                    let clock = now + row.gap + elapsed
                    let passed = sole.passed(clock: clock, elapsed: elapsed, stored: mark, isAlone: row.isAlone)
                    #expect(passed == (elapsed >= row.believedAfter ? clock : now + elapsed + 10_000), "\(row), \(elapsed)")
                }
            }
        }
    }

    @Test("A clock that is corrected during the wait leaves nothing behind", arguments: [false, true], [UInt64(0), 2])
    func corrected(isAlone: Bool, daysOff: UInt64) {
        let (mark, start) = (TimeMark(milliseconds: now), now + daysOff * day)
        var sole = SoleClock(mark: mark, clock: now + 6 * day)
        #expect(sole.passed(clock: now + 6 * day, elapsed: 0, stored: mark, isAlone: isAlone) == now + 10_000)
        let early = sole.passed(clock: start + 5000, elapsed: 5000, stored: mark, isAlone: isAlone)
        #expect(early == (daysOff == 0 ? now + 5000 : now + 15_000))
        let passed = sole.passed(clock: start + wait, elapsed: wait, stored: mark, isAlone: isAlone)
        #expect(passed == start + wait && sole.reached(passed: passed, elapsed: wait) == passed)
    }

    @Test("A jump of a running majority is believed after a wait, and a member that was off believes the cluster's mark")
    func majority() {
        let mark = TimeMark(milliseconds: now)
        var running = SoleClock(mark: mark, clock: now)
        #expect(running.passed(clock: 0, elapsed: 0, stored: mark, isAlone: false) == 0)
        for elapsed in [day, day + wait - 1, day + wait] {
            let passed = running.passed(clock: now + 3 * day + elapsed, elapsed: elapsed, stored: mark, isAlone: false)
            #expect(passed == now + elapsed + (elapsed < day + wait ? 10_000 : 3 * day))
        }
        var returning = SoleClock(mark: TimeMark(milliseconds: now - 30 * day), clock: now + wait)
        #expect(returning.passed(clock: now + wait, elapsed: 0, stored: mark, isAlone: false) == now + wait)
    }

    @Test("After a jump, time goes on at its own pace until a new mark confirms the clock", arguments: [UInt64(1), 365])
    func jump(days: UInt64) {
        let ahead = now + days * day
        var sole = SoleClock(mark: TimeMark(milliseconds: now), clock: now)
        let steps: [(clock: UInt64, mark: UInt64?, passed: UInt64)] = [
            (ahead, nil, now + 10_500), (ahead, now + 100, now + 10_500), (ahead, ahead, ahead),
            // The clock is set back, and jumps again.
            (now, now, now), (ahead, now, now + 10_000),
        ]
        for step in steps {
            let stored = step.mark.map { TimeMark(milliseconds: $0) }
            #expect(sole.passed(clock: step.clock, elapsed: 500, stored: stored) == step.passed, "\(step)")
        }
    }

    @Test("The mark goes on while the clock is far behind")
    func behind() {
        let sole = SoleClock(mark: TimeMark(milliseconds: now), clock: now)
        #expect(sole.reached(passed: 5, elapsed: 10 * day) == now + 10 * day)
        #expect(sole.reached(passed: now + day - 500, elapsed: day) == now + day - 500)
    }

    @Test("The mark is renewed hourly, and only a majority of clocks sets it back")
    func renewal() {
        let cases: [(passed: UInt64, latest: UInt64?, isRenewed: Bool)] = [
            (now + 3_599_999, nil, false), (now + 3_600_000, nil, true), (5, nil, false), (5, now - 60_000, false),
            (5, now - 60_001, true),
        ]
        for row in cases {
            let renewed = TimeMark(milliseconds: now).renewed(passed: row.passed, latest: row.latest)
            #expect(renewed?.milliseconds == (row.isRenewed ? row.passed : nil), "\(row)")
        }
    }
}
