/// The monotonic time that paces background work. Stored times and deadlines come from `CoordinatedEngine.time` instead.
package protocol WorkerClock: Sendable {
    var now: ContinuousClock.Instant { get }

    /// - Throws: `CancellationError`.
    func sleep(until deadline: ContinuousClock.Instant) async throws
}

extension WorkerClock {
    package func sleep(for duration: Duration) async throws { try await sleep(until: now + duration) }
}

package struct RealClock: WorkerClock {
    package init() {}

    package var now: ContinuousClock.Instant { .now }

    package func sleep(until deadline: ContinuousClock.Instant) async throws {
        try await ContinuousClock().sleep(until: deadline, tolerance: nil)
    }
}
