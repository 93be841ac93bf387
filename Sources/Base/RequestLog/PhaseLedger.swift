/// Divides a request's time among its waits. Each moment goes to the newest open wait, so none is counted twice when waits nest
/// or overlap. Times are nanoseconds of uptime.
package struct PhaseLedger: Sendable {
    private struct OpenWait: Sendable {
        let id: Int
        let phase: Phase
        let engine: (@Sendable () -> EngineAnswer)?
        var nanoseconds: UInt64 = 0
    }

    private let begin: UInt64
    private var countedUntil: UInt64
    private var totals = SIMD16<UInt64>.zero
    private var open: [OpenWait] = []
    private var lastID = 0

    package init(begin: UInt64) { (self.begin, countedUntil) = (begin, begin) }

    /// - Parameter engine: is asked at the wait's end how much of it was spent on applying.
    package mutating func enter(_ phase: Phase, at now: UInt64, engine: (@Sendable () -> EngineAnswer)? = nil) -> Int {
        advance(to: now)
        lastID += 1
        open.append(OpenWait(id: lastID, phase: phase, engine: engine))
        return lastID
    }

    package mutating func end(_ id: Int, at now: UInt64) {
        guard let index = open.lastIndex(where: { $0.id == id }) else { return }
        advance(to: now)
        let wait = open.remove(at: index)
        charge(wait.phase, wait.nanoseconds, applying: wait.engine?().applyingNanoseconds ?? 0)
    }

    /// Counts all the time since the last wait as a wait for the engine.
    package mutating func answered(_ answer: EngineAnswer) {
        guard open.isEmpty, answer.time > countedUntil else { return }
        charge(.quorum, answer.time - countedUntil, applying: answer.applyingNanoseconds)
        countedUntil = answer.time
    }

    /// The phases that took any time, including waits that are still open, and then the remainder. They add up to the duration.
    package func phases(until end: UInt64) -> [PhaseTime] {
        var ended = self
        for wait in open { ended.end(wait.id, at: end) }
        var rest = max(end, begin) - begin
        var phases: [PhaseTime] = []
        for phase in Phase.allCases {
            let nanoseconds = min(ended.totals[phase.rawValue], rest)
            rest -= nanoseconds
            if nanoseconds > 0 { phases.append(PhaseTime(name: phase.name, nanoseconds: nanoseconds)) }
        }
        phases.append(PhaseTime(name: Phase.otherName, nanoseconds: rest))
        return phases
    }

    private mutating func advance(to now: UInt64) {
        guard now > countedUntil else { return }
        if !open.isEmpty { open[open.count - 1].nanoseconds += now - countedUntil }
        countedUntil = now
    }

    private mutating func charge(_ phase: Phase, _ nanoseconds: UInt64, applying: UInt64) {
        let applying = min(applying, nanoseconds)
        totals[Phase.applying.rawValue] += applying
        totals[phase.rawValue] += nanoseconds - applying
    }
}
