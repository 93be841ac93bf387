/// A piece of background work: a name and one step, which a `WorkerRunner` repeats.
package struct Worker: Sendable {
    /// When a step wants to run again.
    package enum Next: Sendable {
        /// After the schedule's period.
        case idle
        /// Like `idle`, but nothing was attempted, so an earlier failure still stands.
        case notDue
        /// Immediately.
        case again
        /// After a multiple of the time that this step took, which bounds the worker's share of the node.
        case rest(times: Int, atMost: Duration = .seconds(1))
        case wait(Duration)
        /// After the schedule's retry delay, as if the step had thrown. It follows `WorkerContext.fail`.
        case retry
        /// Never. After `WorkerContext.fail`, the worker's state remains `failed`.
        case finished
    }

    let name: String
    let schedule: WorkerSchedule
    let unit: String?
    let run: @Sendable (WorkerContext) async -> Void

    /// - Parameters:
    ///   - name: unique on its node. It is a label in the metrics.
    ///   - unit: what the step counts with `WorkerContext.advance`, in the plural.
    ///   - state: what one step leaves for the next, such as a cursor.
    ///   - step: must return soon after its task is cancelled.
    ///   - standBy: runs at least once when the work belongs to another node.
    ///   - stop: runs once, after the last step.
    package init<State: SendableMetatype>(
        _ name: String, _ schedule: WorkerSchedule, unit: String? = nil, state: @autoclosure @escaping @Sendable () -> State,
        step: @escaping @Sendable (inout State, WorkerContext) async throws -> Next,
        standBy: @escaping @Sendable (inout State) -> Void = { _ in },
        stop: @escaping @Sendable (inout State) async -> Void = { _ in }
    ) {
        (self.name, self.schedule, self.unit) = (name, schedule, unit)
        run = { context in
            var state = state()
            await context.repeatSteps({ try await step(&state, context) }, standBy: { standBy(&state) })
            await stop(&state)
        }
    }

    package init(
        _ name: String, _ schedule: WorkerSchedule, unit: String? = nil,
        step: @escaping @Sendable (WorkerContext) async throws -> Next
    ) {
        (self.name, self.schedule, self.unit) = (name, schedule, unit)
        run = { context in await context.repeatSteps({ try await step(context) }, standBy: {}) }
    }
}

/// Where and how often a worker runs.
package struct WorkerSchedule: Sendable {
    package enum Scope: Sendable {
        case everyNode
        /// A single node counts as a leader. Two nodes can briefly both believe that they lead, so a step must tolerate that.
        case leader
    }

    package typealias WakeUps = (stream: AsyncStream<Void>, continuation: AsyncStream<Void>.Continuation)

    let period: Duration
    let scope: Scope
    let delay: Duration
    let retry: ClosedRange<Duration>
    let patience: Duration
    let wakeUps: WakeUps?

    /// - Parameters:
    ///   - period: how often an idle worker looks for work, and how soon one on standby starts on a new leader.
    ///   - delay: the time before the first step.
    ///   - retry: the delay after a failure doubles from the lower bound to the upper one. The default is the period.
    ///   - patience: the worker is stuck once it has been failing, or in one step without progress, for this long.
    ///   - wakeUps: each element ends an idle period early.
    package init(
        every period: Duration, on scope: Scope = .everyNode, delay: Duration = .zero, retry: ClosedRange<Duration>? = nil,
        patience: Duration = .seconds(900), wakeUps: WakeUps? = nil
    ) {
        (self.period, self.scope, self.delay) = (period, scope, delay)
        (self.retry, self.patience, self.wakeUps) = (retry ?? period...period, patience, wakeUps)
    }

    func retryDelay(afterFailures count: Int) -> Duration {
        min(retry.lowerBound * (1 << min(max(count - 1, 0), 20)), retry.upperBound)
    }
}
