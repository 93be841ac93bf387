package import AdminDocuments
package import Engines
import S3API
import Synchronization
package import Telemetry

/// The S3 requests of this node in the last hour, for those who have no Prometheus. It only reads the metrics. Any thread.
package final class RequestHistory: Sendable {
    /// What happened between two looks. Counts are for each second.
    package struct Point: Encodable, Sendable {
        /// The end, in seconds since 1970.
        package var time: Int
        package var requests: Double
        /// With a status of 4xx, and of 5xx.
        package var refused: Double
        package var failed: Double
        package var bytesReceived: Double
        package var bytesSent: Double
        /// In seconds; nil without requests.
        package var median: Double?
        package var p99: Double?
    }

    /// Bytes at the S3 endpoint since the start.
    package typealias Traffic = (received: UInt64, sent: UInt64)

    private struct Totals {
        var byStatus: [String: Double]
        var durations: [UInt64]
        var traffic: Traffic

        init(_ metrics: PrometheusMetricsFactory, _ traffic: Traffic) {
            byStatus = metrics.counts(of: S3Metrics.requests, by: "code")
            durations = metrics.cumulativeCounts(of: S3Metrics.duration)
            self.traffic = traffic
        }

        func count(_ status: String) -> Double { byStatus.filter { $0.key.hasPrefix(status) }.values.reduce(0, +) }
        var failedCount: Double { count("5") - count("501") }
    }

    private static let stepSeconds = 5
    package static let pointCountMax = 3600 / stepSeconds
    private static let recentCountMax = 300 / stepSeconds

    private let totals: @Sendable () -> Totals
    /// `recent` has the totals at the looks of the last five minutes, and is never empty.
    private let state: Mutex<(recent: [Totals], points: [Point])>

    package init(_ metrics: PrometheusMetricsFactory, traffic: @escaping @Sendable () -> Traffic) {
        totals = { Totals(metrics, traffic()) }
        state = Mutex(([Totals(metrics, traffic())], []))
    }

    /// The oldest first. - Parameter time: in seconds since 1970.
    package func points(after time: Int) -> [Point] { state.withLock { $0.points.filter { $0.time > time } } }

    package var recent: RecentRequestsDocument {
        let first = state.withLock { $0.recent[0] }
        let now = totals()
        return RecentRequestsDocument(
            total: UInt64(max(0, now.count("") - first.count(""))), failed: UInt64(max(0, now.failedCount - first.failedCount)))
    }

    package var worker: Worker {
        let schedule = WorkerSchedule(every: .seconds(Self.stepSeconds))
        return Worker("request-history", schedule, state: ContinuousClock.Instant?.none) { [self] last, context in
            let now = context.clock.now
            if let last { look(at: Int(LineLogHandler.wallClock() / 1000), seconds: (now - last) / .seconds(1)) }
            last = now
            return .idle
        }
    }

    /// - Parameter seconds: since the last look.
    package func look(at time: Int, seconds: Double) {
        let now = totals()
        state.withLock { state in
            let last = state.recent.last ?? now
            func rate(_ count: (Totals) -> Double) -> Double { ((count(now) - count(last)) / seconds * 10).rounded() / 10 }
            let durations = zip(now.durations, last.durations).map { Double($0) - Double($1) }
            let point = Point(
                time: time, requests: rate { $0.count("") }, refused: rate { $0.count("4") }, failed: rate { $0.count("5") },
                bytesReceived: rate { Double($0.traffic.received) }, bytesSent: rate { Double($0.traffic.sent) },
                median: Self.quantile(0.5, of: durations), p99: Self.quantile(0.99, of: durations))
            state.recent = state.recent.suffix(Self.recentCountMax - 1) + [now]
            state.points = state.points.suffix(Self.pointCountMax - 1) + [point]
        }
    }

    /// Linear within its bucket, as Prometheus' `histogram_quantile`.
    private static func quantile(_ share: Double, of cumulative: [Double]) -> Double? {
        let bounds = PrometheusHistogram.durationBounds
        guard let all = cumulative.last, all > 0, let index = cumulative.firstIndex(where: { $0 >= share * all }) else {
            return nil
        }
        guard index < bounds.count else { return bounds.last }
        let (lower, below) = index == 0 ? (0, 0) : (bounds[index - 1], cumulative[index - 1])
        let seconds = lower + (bounds[index] - lower) * (share * all - below) / (cumulative[index] - below)
        return (seconds * 1e6).rounded() / 1e6
    }
}
