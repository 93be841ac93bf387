import Glibc
package import ReplicaCore

/// Sums up how long the log's writes took and how late the loop's timer was, from one report to the next.
package struct TimingMeter: Sendable {
    private var lateness = Duration.zero
    private var tickCount = 0
    private var processorTime = Duration.zero
    private var fsyncMicroseconds: UInt32?

    package init() {}

    package mutating func ticked(late: Duration) {
        lateness += max(late, .zero)
        tickCount += 1
    }

    /// - Parameters:
    ///   - writes: those that have ended since the last report.
    ///   - isWriting: one is under way. It may outlast a whole period, which must not look like an idle disk.
    ///   - processorTime: all that the loop's thread has used. A leader's timer is late because it has more to do than the others,
    ///     and the next leader's would be too.
    package mutating func report(writes: (count: Int, time: Duration), isWriting: Bool, processorTime: Duration) -> NodeTimings
    {
        if writes.count > 0 || !isWriting { fsyncMicroseconds = Self.mean(writes.time, count: writes.count) }
        let delay = Self.mean(lateness - (processorTime - self.processorTime), count: tickCount)
        (lateness, tickCount, self.processorTime) = (.zero, 0, processorTime)
        return NodeTimings(fsyncMicroseconds: fsyncMicroseconds, loopDelayMicroseconds: delay)
    }

    private static func mean(_ total: Duration, count: Int) -> UInt32? {
        count == 0 ? nil : UInt32(clamping: Int64(total / Duration.microseconds(count)))
    }

    static var threadProcessorTime: Duration {
        var time = timespec()
        _ = unsafe clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
        return .seconds(time.tv_sec) + .nanoseconds(time.tv_nsec)
    }
}
