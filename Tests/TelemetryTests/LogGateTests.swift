import Synchronization
import Telemetry
import Testing

@Suite("What happens again and again is logged now and then")
struct LogGateTests {
    /// A gate and its time.
    private final class Bench: Sendable {
        private let gate = Mutex(LogGate<Int>())
        private let start = ContinuousClock.now

        func opens(_ what: String, _ whom: Int, after seconds: Int = 0, quiet: Duration? = .seconds(60)) -> Bool {
            gate.withLock { $0.opens(for: what, whom, quiet: quiet, now: start + .seconds(seconds)) }
        }

        func forget(_ whom: Int) { gate.withLock { $0.forget(whom) } }
        func takeLeftOutCount() -> Int { gate.withLock { $0.takeLeftOutCount() } }
    }

    private let gate = Bench()

    @Test("The same about the same waits, and the next line knows how many were left out")
    func quiet() {
        #expect(gate.opens("a", 1) && gate.opens("b", 1) && gate.opens("a", 2))
        #expect(gate.takeLeftOutCount() == 0)
        for second in 1...59 { #expect(!gate.opens("a", 1, after: second)) }
        #expect(gate.opens("a", 1, after: 60))
        #expect(gate.takeLeftOutCount() == 59)
        #expect(gate.takeLeftOutCount() == 0)
    }

    @Test("What has no time waits until something has changed")
    func forget() {
        #expect(gate.opens("a", 1, quiet: nil))
        #expect(!gate.opens("a", 1, after: 1 << 30, quiet: nil))
        gate.forget(2)
        #expect(!gate.opens("a", 1, quiet: nil))
        gate.forget(1)
        #expect(gate.opens("a", 1, quiet: nil))
    }

    @Test("Ever new strangers fill neither the memory nor the log")
    func flood() {
        #expect((1...3_000).count { gate.opens("a", $0) } == 1024)
        #expect(gate.takeLeftOutCount() == 3_000 - 1024)
        #expect(gate.opens("a", 0, after: 60))
    }
}
