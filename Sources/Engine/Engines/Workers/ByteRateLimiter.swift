import Synchronization

/// Holds one or more tasks to a combined rate.
package final class ByteRateLimiter: Sendable {
    private let bytesPerSecond: UInt64?
    private let catchesUp: Bool
    private let clock: any WorkerClock
    /// When the bytes spent so far are within the rate.
    private let due: Mutex<ContinuousClock.Instant>

    /// - Parameters:
    ///   - bytesPerSecond: nil or 0 for no limit.
    ///   - catchesUp: whether work that has fallen behind may exceed the rate until its average is back at the limit.
    package init(bytesPerSecond: UInt64?, catchesUp: Bool = true, clock: any WorkerClock = RealClock()) {
        (self.bytesPerSecond, self.catchesUp, self.clock) = (bytesPerSecond, catchesUp, clock)
        due = Mutex(clock.now)
    }

    /// Returns when these bytes are within the rate.
    /// - Throws: `CancellationError`.
    package func spend(_ byteCount: Int) async throws {
        WorkerContext.current?.advance()
        guard let bytesPerSecond, bytesPerSecond > 0 else { return }
        let now = clock.now
        let deadline = due.withLock { due in
            due = (catchesUp ? due : max(due, now)) + .seconds(Double(byteCount) / Double(bytesPerSecond))
            return due
        }
        if deadline > now || Task.isCancelled { try await clock.sleep(until: deadline) }
    }
}
