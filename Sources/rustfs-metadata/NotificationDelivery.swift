import ServerSettings
import Foundation
import Notifications
import Telemetry

extension EventTargets {
    init(_ configuration: ServerConfiguration) {
        self.init(
            configuration.notifications.webhooks.map { webhook in
                Webhook(
                    name: webhook.name, region: configuration.s3.region, url: webhook.url, secret: webhook.secret,
                    authorityFile: webhook.authorityFile, secondsMax: Int64(webhook.timeoutSeconds))
            })
    }
}

extension PrometheusMetricsFactory {
    /// Exports how this node serves the targets of notifications.
    func registerNotifications(_ deliveries: DeliveryFigures) {
        registerCollector {
            let now = Date().timeIntervalSince1970
            return deliveries.all.flatMap { name, figures in
                let delay = figures.waitingSince.map { max(0, now - Double($0) / 1000) } ?? 0
                let history = figures.keptSince.map { max(1, now - Double($0) / 1000) }
                func sample(_ suffix: String, _ help: String, kind: MetricSample.Kind = .gauge, _ value: Double) -> MetricSample
                {
                    MetricSample(
                        name: "rustfs_metadata_notifications_\(suffix)", help: help, kind: kind, labels: [("target", name)],
                        value: value)
                }
                return [
                    sample("delay_seconds", "For how long the oldest event has waited that the target has not taken.", delay),
                    sample(
                        "history_used_ratio",
                        "How much of the change feed the oldest waiting event has gone through. At 1 it is removed, and lost.",
                        history.map { min(1, delay / $0) } ?? 0),
                    sample(
                        "delivered_total", "Events that the target has taken.", kind: .counter, Double(figures.deliveredCount)),
                    sample(
                        "failures_total", "Messages that the target has not taken.", kind: .counter,
                        Double(figures.failureCount)),
                    sample(
                        "gaps_total", "How often changes were removed before the target had heard of them.", kind: .counter,
                        Double(figures.gapCount)),
                ]
            }
        }
    }
}
