import FeedDelivery
import Foundation
import Notifications
import ServerSettings
import Telemetry

extension EventTargets {
    init(_ configuration: ServerConfiguration) {
        self.init(
            configuration.notifications.webhooks.map { webhook in
                let renewed = webhook.tokenFile.map(RenewedToken.init)
                return Webhook(
                    name: webhook.name, region: configuration.s3.region, url: webhook.url, secret: webhook.secret,
                    token: { await renewed?.current() ?? webhook.token }, authorityFile: webhook.authorityFile,
                    limits: DeliveryLimits(
                        batchSize: webhook.batchSize, concurrency: webhook.concurrency,
                        timeout: .seconds(webhook.timeoutSeconds)))
            })
    }
}

extension PrometheusMetricsFactory {
    /// Exports how this node serves the targets of notifications.
    func registerNotifications(_ deliveries: DeliveryFigures) {
        registerCollector {
            let now = Date().timeIntervalSince1970
            return deliveries.all.flatMap { name, figures -> [MetricSample] in
                let delay = figures.waitingSince.map { max(0, now - Double($0) / 1000) } ?? 0
                let history = figures.keptSince.map { max(1, now - Double($0) / 1000) }
                let labels = [("target", name)]
                return [
                    .gauge(
                        "notifications_delay_seconds", "Age of the oldest event that the target has not accepted.", delay,
                        labels: labels),
                    .gauge(
                        "notifications_history_used_ratio",
                        "How far the oldest pending event has moved through the retained change feed. At 1 it is removed and lost.",
                        history.map { min(1, delay / $0) } ?? 0, labels: labels),
                    .counter(
                        "notifications_delivered", "Events that the target accepted.", figures.deliveredCount, labels: labels),
                    .counter(
                        "notifications_failures", "Messages that the target did not accept.", figures.failureCount,
                        labels: labels),
                    .counter(
                        "notifications_gaps",
                        "Number of times that changes were removed before they were delivered to the target.",
                        figures.gapCount, labels: labels),
                ]
            }
        }
    }
}
