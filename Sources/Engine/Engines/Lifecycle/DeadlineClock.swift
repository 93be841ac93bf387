import KeyValueStore
package import MetadataState
import Synchronization

/// Runs a `SoleClock` for an engine.
package final class DeadlineClock: Sendable {
    private let start = ContinuousClock.now
    private let sole: Mutex<SoleClock>

    /// When the engine opens. It may read from the disk.
    package init(_ publication: EnginePublication, clock: UInt64) {
        // A mark that cannot be read now is taken up later.
        let mark = try? EngineReader(publication.view(), tier: .all).metadata.timeMark()
        sole = Mutex(SoleClock(mark: mark, clock: clock))
    }

    private var elapsed: UInt64 { UInt64(start.duration(to: .now) / .milliseconds(1)) }

    func reached(passed: UInt64) -> UInt64 { sole.withLock { $0.reached(passed: passed, elapsed: elapsed) } }

    fileprivate func passed(clock: UInt64, stored: TimeMark?, isAlone: Bool) -> UInt64 {
        sole.withLock { $0.passed(clock: clock, elapsed: elapsed, stored: stored, isAlone: isAlone) }
    }
}

extension CoordinatedEngine {
    /// A time that has certainly passed: retentions end and objects expire by it. 0: it is not known. Never suspends nor blocks.
    package var passedMilliseconds: UInt64 {
        // The lifecycle worker reads the mark every second, which keeps it in memory.
        passed(stored: try? EngineReader(publication.view(), tier: .memory).metadata.timeMark())
    }

    func passed(stored: TimeMark?) -> UInt64 {
        deadlines.passed(clock: time.earliest, stored: stored, isAlone: hasOneClock)
    }

    /// For an operator who has checked the clock: deadlines follow it from now on, however far it has jumped.
    package func confirmClock() async throws(EngineError) {
        _ = try await awaitRead(.linearizable)
        let earliest = time.earliest
        guard earliest > 0 else { throw EngineError(.unavailable, "the clocks of a majority are not known yet") }
        try await write(MarkTime(TimeMark(milliseconds: earliest)))
    }
}
