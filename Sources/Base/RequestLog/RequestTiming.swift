package import NIOCore
import Synchronization

/// When a request began, and where its time went. A request that waits only once, for the engine, allocates nothing.
package struct RequestTiming: Sendable {
    package let begin: NIODeadline
    private var shared: PhaseClock?
    /// Kept here until there is a clock. Its time is 0 if there has been none.
    private var answer = EngineAnswer(at: 0, applyingSince: 0)

    package init(begin: NIODeadline = .now()) { self.begin = begin }

    /// Counts a wait that ends now.
    @inline(never)
    package mutating func waited(_ phase: Phase, since start: NIODeadline) {
        clock().ledger.withLock { ledger in
            let id = ledger.enter(phase, at: start.uptimeNanoseconds)
            ledger.end(id, at: NIODeadline.now().uptimeNanoseconds)
        }
    }

    /// Counts all the time since the last wait, or since the beginning, as a wait for the engine.
    package mutating func answered(_ answer: EngineAnswer) {
        if shared == nil, self.answer.time == 0 {
            self.answer = answer
        } else {
            clock().ledger.withLock { $0.answered(answer) }
        }
    }

    /// Copies of this value that are made afterwards share the clock.
    @inline(never)
    package mutating func clock() -> PhaseClock {
        if let shared { return shared }
        let clock = PhaseClock(begin: begin.uptimeNanoseconds)
        if answer.time > 0 { clock.ledger.withLock { [answer] in $0.answered(answer) } }
        shared = clock
        return clock
    }

    package func phases(until end: NIODeadline = .now()) -> [PhaseTime] {
        var timing = self
        return timing.clock().ledger.withLock { $0.phases(until: end.uptimeNanoseconds) }
    }
}

/// The end of a wait for the engine. Its last part was spent on applying, and the rest on the quorum.
package struct EngineAnswer: Sendable {
    let time: UInt64
    let applyingNanoseconds: UInt64

    /// Both are nanoseconds of uptime.
    package init(at time: UInt64, applyingSince: UInt64) {
        self.time = time
        applyingNanoseconds = time - min(time, applyingSince)
    }
}
