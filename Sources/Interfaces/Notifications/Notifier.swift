package import Engines
package import Logging
import MetadataState

/// Tells targets of the changes that buckets want them to hear of, as long as this node is in charge of that.
///
/// Each target is served by itself, in the order of the log, one message after the other. Its position in the change feed is replicated
/// every few seconds. So another node goes on where this one ends, and repeats what was delivered since.
package struct Notifier<Engine: CoordinatedEngine>: Sendable {
    /// In which a node notices that it is in charge.
    private static var pollPause: Duration { .milliseconds(200) }

    let engine: Engine
    let region: String
    let copies: BucketCopies
    let figures: DeliveryFigures
    /// One node at a time should be, or targets hear of changes twice.
    let isInCharge: @Sendable () -> Bool
    let logger: Logger

    package init(
        engine: Engine, region: String, copies: BucketCopies, figures: DeliveryFigures, logger: Logger,
        isInCharge: @escaping @Sendable () -> Bool
    ) {
        (self.engine, self.region, self.figures, self.logger) = (engine, region, figures, logger)
        (self.copies, self.isInCharge) = (copies, isInCharge)
    }

    /// Until the task is cancelled.
    package func run(_ targets: [any EventTarget]) async {
        await withDiscardingTaskGroup { group in
            for target in targets {
                // Metrics name it from the beginning on.
                figures.change(target.name) { _ in }
                group.addTask { await serve(target) }
            }
        }
    }

    private func serve(_ target: any EventTarget) async {
        var isFailing = false
        while !Task.isCancelled {
            if isInCharge() {
                do throws(EngineError) {
                    var delivery = try await Delivery(target, self)
                    while !Task.isCancelled, isInCharge() {
                        try await delivery.step()
                        isFailing = false
                    }
                    if Task.isCancelled { delivery.leave() }
                } catch {
                    // Without a quorum it may go on for long. A new cluster keeps changes a second after its start.
                    if !isFailing, !Task.isCancelled, error != .olderMembers {
                        logger.warning(
                            "Failed to read the change feed for notifications; retrying",
                            metadata: ["target": "\(target.name)", "reason": "\(error)"])
                    }
                    isFailing = true
                }
                figures.change(target.name) { $0.waitingSince = nil }
            }
            try? await Task.sleep(for: Self.pollPause)
        }
    }
}
