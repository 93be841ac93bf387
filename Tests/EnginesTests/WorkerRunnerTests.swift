import Engines
import LogTestKit
import Logging
import MetadataState
import Synchronization
import Testing

@Suite("The runner of background work", .timeLimit(.minutes(2)))
final class WorkerRunnerTests: Sendable {
    private let clock = ManualClock()
    private let log = RecordedLog()
    private let isOn = Mutex(false)
    private let events = Mutex<[String]>([])
    private let schedule = WorkerSchedule(every: .seconds(10), retry: Duration.seconds(1)...Duration.seconds(4))

    private func start(_ worker: Worker) -> WorkerRunner {
        let runner = WorkerRunner(clock: clock, logger: Logger(label: "test") { _ in log }) { self.isOn.withLock { $0 } }
        runner.start([worker])
        return runner
    }

    private func note(_ event: String) { events.withLock { $0.append(event) } }
    private var noted: [String] { events.withLock { $0 } }

    private func wait(until condition: () -> Bool) async throws {
        while !condition() { try await Task.sleep(for: .milliseconds(1)) }
    }

    /// Ends the next sleeps, and waits for the one after them. Returns their lengths in seconds.
    @discardableResult
    private func pass(_ count: Int) async throws -> [Double] {
        var lengths: [Double] = []
        while true {
            try await wait { clock.sleeperCount == 1 }
            if lengths.count == count { return lengths }
            lengths.append(clock.pendingSleeps[0] / .seconds(1))
            clock.advance(by: clock.pendingSleeps[0])
        }
    }

    @Test("Each step chooses the pause after it")
    func pacing() async throws {
        let script: [Worker.Next] = [
            .idle, .again, .wait(.seconds(7)), .rest(times: 2, atMost: .seconds(9)), .rest(times: 2), .notDue, .idle,
        ]
        let runner = start(
            Worker("w", WorkerSchedule(every: .seconds(10), delay: .seconds(5)), unit: "steps", state: script[...]) {
                script, context in
                self.clock.advance(by: .seconds(3))
                context.advance(by: 1)
                return script.popFirst() ?? .finished
            })
        #expect(try await pass(6) == [5, 10, 7, 6, 1, 10])
        clock.advance(by: .seconds(10))
        try await wait { runner.statuses[0].state == .finished }
        #expect(runner.statuses[0].doneCount == 8)
    }

    @Test("Retries back off and are logged once, and a success ends them but keeps the error")
    func retries() async throws {
        let runner = start(
            Worker("w", schedule) { _ in
                guard self.isOn.withLock({ $0 }) else { throw EngineError(.ioError, "broken") }
                return .idle
            })
        #expect(try await pass(4) == [1, 2, 4, 4])
        #expect(runner.statuses[0].state == .failing)
        #expect(log.lines.count == 1)
        isOn.withLock { $0 = true }
        #expect(try await pass(2) == [4, 10])
        let status = runner.statuses[0]
        #expect(status.state == .idle && status.failureCount == 5)
        #expect(status.sinceSuccess == .zero && status.sinceError == .seconds(14))
        #expect(status.lastError?.contains("broken") == true)
        isOn.withLock { $0 = false }
        #expect(try await pass(2) == [10, 1])
        #expect(log.lines.count == 2)
        await runner.stop()
    }

    @Test(
        "A worker that keeps failing is stuck, even if it polls or makes a start in between",
        arguments: [Worker.Next.notDue, .again])
    func keepsFailing(between: Worker.Next) async throws {
        let runner = start(
            Worker("w", WorkerSchedule(every: .seconds(300)), state: false) { fails, _ in
                fails.toggle()
                if fails { throw EngineError(.corruption) }
                return between
            })
        try await pass(2)
        #expect(runner.statuses[0].state == .failing)
        try await pass(1)
        #expect(runner.statuses[0].state == .stuck)
        await runner.stop()
    }

    @Test("A long step is stuck only without progress, and a long pause never", arguments: [true, false])
    func longStep(advances: Bool) async throws {
        let runner = start(
            Worker("w", schedule) { context in
                for _ in 0..<3 {
                    try await context.clock.sleep(for: .seconds(600))
                    if advances { WorkerContext.current?.advance() }
                }
                return .wait(.seconds(86_400))
            })
        try await pass(2)
        #expect(runner.statuses[0].state == (advances ? .working : .stuck))
        try await pass(1)
        clock.advance(by: .seconds(80_000))
        #expect(runner.statuses[0].state == .idle)
        await runner.stop()
    }

    @Test("A long retry that makes progress is stuck only once it has failed too")
    func longRetry() async throws {
        let runner = start(
            Worker("w", schedule) { context in
                for _ in 0..<3 {
                    try await context.clock.sleep(for: .seconds(600))
                    context.advance()
                }
                throw EngineError(.timeout)
            })
        #expect(try await pass(6) == [600, 600, 600, 1, 600, 600])
        #expect(runner.statuses[0].state == .failing)
        for _ in 0..<3 {
            try await pass(1)
            #expect(runner.statuses[0].state == .stuck)
        }
        await runner.stop()
    }

    @Test("The leader's work stands by elsewhere, where its failures no longer count")
    func leadership() async throws {
        let runner = start(
            Worker("w", WorkerSchedule(every: .seconds(1000), on: .leader), state: 0) { _, _ in
                self.note("step")
                throw EngineError(.timeout)
            } standBy: { _ in
                self.note("standby")
            } stop: { _ in
                self.note("stop")
            })
        try await pass(0)
        for leads in [true, false] {
            isOn.withLock { $0 = leads }
            try await pass(1)
            #expect(runner.statuses[0].state == (leads ? .failing : .standby))
        }
        await runner.stop(limit: .seconds(100))
        #expect(noted == ["standby", "step", "standby", "stop"])
        runner.start([Worker("late", schedule) { _ in .idle }])
        #expect(runner.statuses.count == 1)
    }

    @Test("A runner that is told of elections does not poll, and its workers keep their rhythm")
    func election() async throws {
        let runner = WorkerRunner(clock: clock, logger: Logger(label: "test"), isToldOfElections: true) {
            self.isOn.withLock { $0 }
        }
        runner.start([Worker("w", WorkerSchedule(every: .seconds(10), on: .leader)) { _ in .idle }])
        try await wait { runner.statuses[0].state == .standby }
        #expect(clock.sleeperCount == 0)
        clock.advance(by: .seconds(33))
        isOn.withLock { $0 = true }
        runner.noteElection()
        #expect(try await pass(2) == [7, 10])
        #expect(runner.statuses[0].state == .idle)
        await runner.stop()
    }

    @Test("Both a wake-up and the period end an idle wait")
    func wakeUps() async throws {
        let wakeUps = AsyncStream.makeStream(of: Void.self)
        let runner = start(
            Worker("w", WorkerSchedule(every: .seconds(10), wakeUps: wakeUps)) { _ in
                self.note("step")
                return .idle
            })
        wakeUps.continuation.yield()
        try await wait { noted.count == 2 }
        try await pass(1)
        try await wait { noted.count == 3 }
        await runner.stop()
    }

    @Test("Stopping waits for a step that ignores cancellation, but not forever", arguments: [true, false])
    func stopping(unblocks: Bool) async throws {
        let blocked = Task { try? await clock.sleep(for: .seconds(1)) }
        defer { blocked.cancel() }
        let runner = start(
            Worker("deaf", schedule) { _ in
                self.note("step")
                _ = await blocked.value
                throw EngineError(.ioError)
            })
        try await wait { !noted.isEmpty }
        await runner.stop(grace: .zero, limit: .seconds(unblocks ? 100 : 0)) { if unblocks { blocked.cancel() } }
        #expect(runner.statuses[0].state == (unblocks ? .finished : .working))
        #expect(runner.statuses[0].failureCount == 0)
        #expect(log.count("deaf") == (unblocks ? 0 : 1))
    }

    @Test("The limiter makes up for lost time only if it may", arguments: [true, false])
    func limiter(catchesUp: Bool) async throws {
        let limiter = ByteRateLimiter(bytesPerSecond: 100, catchesUp: catchesUp, clock: clock)
        clock.advance(by: .seconds(3))
        let spending = Task { while true { try await limiter.spend(200) } }
        defer { spending.cancel() }
        #expect(try await pass(2) == (catchesUp ? [1, 2] : [2, 2]))
        try await ByteRateLimiter(bytesPerSecond: nil, clock: clock).spend(.max)
    }
}
