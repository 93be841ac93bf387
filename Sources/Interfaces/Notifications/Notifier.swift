package import Engines
import FeedDelivery
package import Logging
import MetadataState

/// Tells targets of the changes that buckets want them to hear of, as long as this node is in charge of that.
package struct Notifier<Engine: CoordinatedEngine>: Sendable {
    let engine: Engine
    let region: String
    let figures: DeliveryFigures
    let logger: Logger

    package init(engine: Engine, region: String, figures: DeliveryFigures, logger: Logger) {
        (self.engine, self.region, self.figures, self.logger) = (engine, region, figures, logger)
    }

    package func worker(for target: any EventTarget) -> Worker {
        // The metrics list the target before its first event.
        figures.change(target.name) { _ in }
        return Subscriber(target: target, notifier: self, rules: Subscriptions(of: target.name, region: region))
            .worker(unit: "events", on: engine)
    }
}

private struct Subscriber<Engine: CoordinatedEngine>: FeedConsumer {
    let target: any EventTarget
    let notifier: Notifier<Engine>
    var rules: Subscriptions

    var workerName: String { "notifications/\(target.name)" }
    var limits: DeliveryLimits { target.limits }
    var canCatchUp: Bool { false }

    mutating func events(in page: ListChangesPage, after start: CommitPosition) async throws(EngineError)
        -> [Subscriptions.Item]
    {
        try await rules.events(in: page, after: start, notifier.engine)
    }

    func take(_ events: [EventMessage.Record]) async throws(DeliveryProblem) {
        try await target.take(EventMessage(events).bytes)
    }

    func note(_ news: DeliveryNews) {
        let (name, figures, logger) = (target.name, notifier.figures, notifier.logger)
        switch news {
        case .began: break
        case .ended, .idle: figures.change(name) { $0.waitingSince = nil }
        case .waiting(let since, let keptSince): figures.change(name) { ($0.waitingSince, $0.keptSince) = (since, keptSince) }
        case .delivered(let count): figures.change(name) { $0.deliveredCount += UInt64(count) }
        case .failed(let problem, let position, let isFirst):
            figures.change(name) { $0.failureCount += 1 }
            guard isFirst else { return }
            logger.warning(
                "A notification target is not accepting events; delivery will be retried",
                metadata: ["target": "\(name)", "reason": "\(problem)", "change": "\(position.index)-\(position.offset)"])
        case .recovered: logger.notice("A notification target is accepting events again", metadata: ["target": "\(name)"])
        case .gap(let position):
            logger.error(
                "Changes expired before they were delivered to a notification target",
                metadata: ["target": "\(name)", "behind": "\(position.index)"])
            figures.change(name) { $0.gapCount += 1 }
        }
    }
}
