import Logging
import MetadataState
import Synchronization

/// One running worker: the loop around its step, and what the step reports to.
package final class WorkerContext: Sendable {
    /// For code that runs both in workers and for requests.
    @TaskLocal package static var current: WorkerContext?

    package let clock: any WorkerClock
    let name: String
    private let unit: String?
    private let schedule: WorkerSchedule
    private let logger: Logger
    private let isInCharge: @Sendable () -> Bool
    /// Nil if the runner is not told of elections.
    let elections: WorkerSchedule.WakeUps?
    private let record = Mutex(WorkerRecord())

    init(_ worker: Worker, in runner: WorkerRunner) {
        (name, unit, schedule) = (worker.name, worker.unit, worker.schedule)
        (clock, logger, isInCharge) = (runner.clock, runner.logger, runner.isInCharge)
        elections = runner.isToldOfElections ? AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1)) : nil
    }

    var status: WorkerStatus {
        record.withLock { $0.status(name: name, unit: unit, patience: schedule.patience, at: clock.now) }
    }

    // MARK: For the step

    /// False once the worker must stop or stand by. A long step checks it between its parts.
    package var isActive: Bool { !Task.isCancelled && (schedule.scope == .everyNode || isInCharge()) }

    /// Shows that the step is not stuck.
    package func advance() { advance(by: 0) }

    /// Also counts completed work in the worker's unit.
    package func advance(by count: some BinaryInteger) {
        let (count, now) = (UInt64(clamping: count), clock.now)
        record.withLock {
            $0.doneCount &+= count
            if $0.aliveAt != nil { $0.aliveAt = now }
        }
    }

    package func setPass(done: UInt64, total: UInt64) {
        record.withLock { $0.passRatio = done < total ? Double(done) / Double(total) : 1 }
    }

    /// Marks the step as failed without ending it. Unlike a thrown error, this is not logged.
    package func fail(_ reason: String) { if isActive { record.withLock { $0.fail(reason, at: clock.now) } } }

    /// Records a success in the middle of a long step.
    package func succeed() { record.withLock { $0.succeed(at: clock.now) } }

    /// Shows the worker as idle for the rest of a step that waits for an event.
    package func markIdle() { record.withLock { $0.activity = .idle } }

    // MARK: The loop

    func run(_ worker: Worker) async {
        await withDiscardingTaskGroup { group in
            if let wake = schedule.wakeUps?.continuation {
                // One steady timer costs less than a new one after every wake-up.
                group.addTask { [self] in while (try? await clock.sleep(for: schedule.period)) != nil { wake.yield() } }
            }
            await Self.$current.withValue(self) { await worker.run(self) }
            group.cancelAll()
        }
        record.withLock { ($0.activity, $0.streak) = ($0.hasStepFailed && !Task.isCancelled ? .failed : .finished, nil) }
    }

    func repeatSteps(_ step: () async throws -> Worker.Next, standBy: () -> Void) async {
        if schedule.delay > .zero { try? await clock.sleep(for: schedule.delay) }
        var loggedLevel: Logger.Level?
        while !Task.isCancelled {
            let start = clock.now
            if schedule.scope == .leader, !isInCharge() {
                standBy()
                record.withLock { ($0.activity, $0.streak) = (.standby, nil) }
                loggedLevel = nil
                var periodCount = 1
                if let elections, await Self.receive(from: elections.stream) {
                    standBy()
                    if isInCharge() { record.withLock { $0.activity = .idle } }
                    // Each worker keeps its own rhythm, so that they do not all start in the moment of an election.
                    periodCount += Int(start.duration(to: clock.now) / max(schedule.period, .milliseconds(1)))
                }
                try? await clock.sleep(until: start.advanced(by: schedule.period * periodCount))
                continue
            }
            record.withLock { ($0.activity, $0.aliveAt, $0.hasStepFailed) = (.working, start, false) }
            var next = Worker.Next.retry
            do { next = try await step() } catch { report(error, above: &loggedLevel) }
            let end = clock.now
            let failureCount = record.withLock { [next] in
                $0.endStep(next, at: end)
                return $0.streak?.count ?? 0
            }
            if failureCount == 0 { loggedLevel = nil }
            let pause: Duration
            switch next {
            case .finished: return
            case .again: continue
            case .rest(let factor, let limit): pause = min(start.duration(to: end) * factor, limit)
            case .wait(let duration): pause = duration
            case .retry: pause = schedule.retryDelay(afterFailures: failureCount)
            case .idle, .notDue:
                if let stream = schedule.wakeUps?.stream, await Self.receive(from: stream) { continue }
                pause = schedule.period
            }
            try? await clock.sleep(until: end.advanced(by: pause))
        }
    }

    private static func receive(from stream: AsyncStream<Void>) async -> Bool {
        for await _ in stream { return true }
        return false
    }

    /// Logs the first failure of a streak, and a later one only if it is more serious.
    private func report(_ error: any Error, above loggedLevel: inout Logger.Level?) {
        guard isActive else { return }
        fail("\(error)")
        let level: Logger.Level = (error as? EngineError)?.isReportedByEngine == true ? .info : .warning
        if let loggedLevel, loggedLevel >= level { return }
        loggedLevel = level
        logger.log(
            level: level, "A background worker failed; will retry", metadata: ["worker": "\(name)", "error": "\(error)"])
    }
}

extension EngineError {
    /// An engine that is starting, stopped or without a quorum says so itself, so its workers need not all warn of it.
    fileprivate var isReportedByEngine: Bool {
        code == .unavailable || code == .timeout || isOutcomeUnknown
    }
}
