import Synchronization

/// A clock that moves only when a test advances it.
package final class ManualClock: WorkerClock {
    private struct State {
        var now = ContinuousClock.now
        var lastID = 0
        var sleepers: [Int: (deadline: ContinuousClock.Instant, alarm: AsyncStream<Void>.Continuation)] = [:]
    }

    private let state = Mutex(State())

    package init() {}

    package var now: ContinuousClock.Instant { state.withLock { $0.now } }
    package var sleeperCount: Int { state.withLock { $0.sleepers.count } }

    /// The time that each sleeping task has left, shortest first.
    package var pendingSleeps: [Duration] {
        state.withLock { state in state.sleepers.values.map { [now = state.now] in $0.deadline - now }.sorted() }
    }

    /// Wakes the tasks that are due, without waiting for them to run.
    package func advance(by duration: Duration) {
        let alarms = state.withLock { state in
            state.now += duration
            let due = state.sleepers.filter { [now = state.now] in $0.value.deadline <= now }
            for id in due.keys { state.sleepers[id] = nil }
            return due.values.map { $0.alarm }
        }
        for alarm in alarms { alarm.finish() }
    }

    package func sleep(until deadline: ContinuousClock.Instant) async throws {
        let (ringing, alarm) = AsyncStream.makeStream(of: Void.self)
        let id = state.withLock { state -> Int? in
            guard deadline > state.now else { return nil }
            state.lastID += 1
            state.sleepers[state.lastID] = (deadline, alarm)
            return state.lastID
        }
        if let id {
            for await _ in ringing {}
            state.withLock { $0.sleepers[id] = nil }
        } else {
            await Task.yield()
        }
        try Task.checkCancellation()
    }
}
