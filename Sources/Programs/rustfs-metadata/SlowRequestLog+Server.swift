import Logging
import RequestLog
import Telemetry

extension SlowRequestLog {
    static func start(for requests: RequestHub, metrics: PrometheusMetricsFactory, logger: Logger) {
        guard let threshold = requests.slowThreshold else { return }
        let log = SlowRequestLog(threshold: threshold, logger: logger)
        requests.setSlowObserver { log.consider($0) }
        metrics.registerCollector { log.samples }
    }
}
