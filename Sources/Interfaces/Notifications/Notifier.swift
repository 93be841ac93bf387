package import Engines
package import Logging
import MetadataState

/// Tells targets of the changes that buckets want them to hear of, as long as this node is in charge of that.
///
/// Each target is served by itself, and each key's events in the order of the log. Its position in the change feed is replicated
/// every few seconds. So another node goes on where this one ends, and repeats what was delivered since.
package struct Notifier<Engine: CoordinatedEngine>: Sendable {
    /// How often to check for leadership.
    private static var pollPause: Duration { .milliseconds(200) }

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
        let schedule = WorkerSchedule(every: Self.pollPause, on: .leader)
        return Worker("notifications/\(target.name)", schedule, unit: "events", state: Delivery<Engine>?.none) {
            delivery, context in
            do throws(EngineError) {
                if delivery == nil { delivery = try await Delivery(target, self, context) }
                return try await delivery?.step() ?? .idle
            } catch {
                // A stop interrupts the reading of the feed, and must still save the position.
                if !Task.isCancelled { end(&delivery, to: target) }
                throw error
            }
        } standBy: { delivery in
            end(&delivery, to: target)
        } stop: { delivery in
            await delivery?.leave()
        }
    }

    private func end(_ delivery: inout Delivery<Engine>?, to target: any EventTarget) {
        if delivery.take() != nil { figures.change(target.name) { $0.waitingSince = nil } }
    }
}
