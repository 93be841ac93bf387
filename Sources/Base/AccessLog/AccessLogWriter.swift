package import RequestLog
import Synchronization

/// Queues a line for each request, and delivers the lines in batches.
///
/// A request encodes its own line, which takes about as long as handing its texts to another thread and makes the queue's bound exact.
/// It never wakes the delivery, which runs on a timer.
package final class AccessLogWriter: Sendable {
    private struct Delivery {
        var task: Task<Void, Never>?
        var problem: TargetProblem?
        var attemptStart: ContinuousClock.Instant?
        var isClosing = false
    }

    /// The delay after a failure doubles up to this many periods.
    private static let retryPeriodCountMax = 32
    /// Lines that are rejected this often are dropped, or they would hold up all others forever.
    private static let rejectionCountMax = 6
    private static let patience = Duration.seconds(30)

    private let target: any LineTarget
    private let node: String
    private let period: Duration
    private let queue: Mutex<LineQueue>
    private let delivery = Mutex(Delivery())

    package init(to target: any LineTarget, node: String, byteCountMax: Int, period: Duration = .milliseconds(100)) {
        (self.target, self.node, self.period) = (target, node, period)
        queue = Mutex(LineQueue(byteCountMax: byteCountMax))
    }

    package var figures: LineQueue.Figures { queue.withLock { $0.figures } }

    /// Nil while the target takes lines.
    package var problem: TargetProblem? {
        delivery.withLock { delivery in
            let hangs = delivery.attemptStart.map { $0.duration(to: .now) > Self.patience } ?? false
            return hangs ? TargetProblem("a write to the target hangs") : delivery.problem
        }
    }

    package func add(_ record: RequestRecord) {
        let line = record.line(node: node)
        // Anybody can cause any number of refusals.
        let mayUseReserve = record.isAudited && !(400..<499).contains(record.status)
        queue.withLock { $0.add(line, mayUseReserve: mayUseReserve) }
    }

    package func start() { delivery.withLock { $0.task = Task { await self.deliver() } } }

    /// Returns when all lines are delivered, or the time is over. It does not wait for a write that hangs.
    package func close(within limit: Duration) async {
        let task = delivery.withLock { delivery in
            delivery.isClosing = true
            return delivery.task
        }
        guard let task else { return }
        let deadline = ContinuousClock.now + limit
        while figures.waitingCount > 0, .now < deadline, !Task.isCancelled { try? await Task.sleep(for: period / 10) }
        task.cancel()
    }

    private func deliver() async {
        var (periodCount, rejectionCount) = (1, 0)
        while !Task.isCancelled {
            if let problem = await attempt() {
                periodCount = min(2 * periodCount, Self.retryPeriodCountMax)
                rejectionCount = problem.rejectedByteCount > 0 ? rejectionCount + 1 : 0
                if rejectionCount == Self.rejectionCountMax {
                    queue.withLock { $0.remove(byteCount: problem.rejectedByteCount, isWritten: false) }
                    (periodCount, rejectionCount) = (1, 0)
                }
            } else {
                (periodCount, rejectionCount) = (1, 0)
                if queue.withLock({ $0.hasBacklog }) { continue }
            }
            for _ in 0..<periodCount {
                try? await Task.sleep(for: period)
                if delivery.withLock({ $0.isClosing }) { break }
            }
        }
    }

    private func attempt() async -> TargetProblem? {
        let lines = queue.withLock { $0.oldest() }
        delivery.withLock { $0.attemptStart = .now }
        var problem: TargetProblem?
        do {
            let byteCount = try await target.take(lines)
            queue.withLock { $0.remove(byteCount: byteCount, isWritten: true) }
        } catch { problem = error }
        delivery.withLock { [problem] in ($0.problem, $0.attemptStart) = (problem, nil) }
        return problem
    }
}
