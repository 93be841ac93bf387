package import Logging
import Synchronization

/// Runs all background workers of a node, each in its own task. The engine owns it, and stops it when it closes.
package final class WorkerRunner: Sendable {
    private struct State {
        var running: [(context: WorkerContext, task: Task<Void, Never>)] = []
        var isCancelled = false
    }

    package let clock: any WorkerClock
    /// Whether this node does the work that one node does for all.
    package let isInCharge: @Sendable () -> Bool
    let isToldOfElections: Bool
    let logger: Logger
    private let state = Mutex(State())

    /// - Parameter isToldOfElections: promises calls of `noteElection`, so that workers on standby need not poll.
    package init(
        clock: any WorkerClock = RealClock(), logger: Logger, isToldOfElections: Bool = false,
        isInCharge: @escaping @Sendable () -> Bool = { true }
    ) {
        (self.clock, self.logger, self.isInCharge) = (clock, logger, isInCharge)
        self.isToldOfElections = isToldOfElections
    }

    /// Call this after `isInCharge` has become true.
    package func noteElection() {
        for (context, _) in state.withLock({ $0.running }) { context.elections?.continuation.yield() }
    }

    /// Sorted by name.
    package var statuses: [WorkerStatus] {
        state.withLock { $0.running }.map { $0.context.status }.sorted { $0.name < $1.name }
    }

    /// Starts nothing once the runner is cancelled.
    @discardableResult
    package func start(_ workers: [Worker]) -> WorkerGroup {
        state.withLock { state in
            var group = WorkerGroup(tasks: [])
            for worker in workers where !state.isCancelled {
                let context = WorkerContext(worker, in: self)
                // A worker that a request starts must not inherit that request's task-local values.
                let task = Task.detached { await context.run(worker) }
                state.running.append((context, task))
                group.tasks.append(task)
            }
            return group
        }
    }

    /// Cancels all workers without waiting for them.
    @discardableResult
    package func cancel() -> WorkerGroup {
        let all = state.withLock { state in
            state.isCancelled = true
            return WorkerGroup(tasks: state.running.map { $0.task })
        }
        all.cancel()
        return all
    }

    /// Cancels all workers and waits for them. The limits are in real time, so that a stopped test clock cannot block closing.
    /// - Parameters:
    ///   - grace: how long the workers have to save their positions before `unblock` runs.
    ///   - limit: how long they have after that. A worker that is still running is then logged and left behind.
    ///   - unblock: ends the waits that cancellation does not end, such as that of a write without a quorum.
    package func stop(grace: Duration = .seconds(1), limit: Duration = .seconds(10), unblock: () async -> Void = {}) async {
        let all = cancel()
        let haveEnded = await all.wait(atMost: grace)
        await unblock()
        guard !haveEnded, await !all.wait(atMost: limit) else { return }
        let names = statuses.filter { $0.state != .finished }.map(\.name).joined(separator: ", ")
        logger.warning("Background workers did not stop in time", metadata: ["workers": "\(names)"])
    }
}

/// Workers that were started together, and can be stopped before the others.
package struct WorkerGroup: Sendable {
    fileprivate var tasks: [Task<Void, Never>]

    /// The runner still waits for them when it stops.
    package func cancel() { for task in tasks { task.cancel() } }

    /// Cancels the workers, and waits for them without a limit.
    package func stop() async {
        cancel()
        for task in tasks { await task.value }
    }

    /// - Returns: whether all have ended.
    fileprivate func wait(atMost limit: Duration) async -> Bool {
        // A task group would wait for the very task that hangs.
        let timer = Task { (try? await Task.sleep(for: limit)) == nil }
        Task {
            await stop()
            timer.cancel()
        }
        return await timer.value
    }
}
