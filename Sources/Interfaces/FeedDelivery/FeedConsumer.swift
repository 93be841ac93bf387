package import Engines
package import MetadataState

/// A target that the leader serves from the change feed: a webhook or a mirror.
///
/// Each key's events come in the order of the log. The target's position in the feed is replicated every few seconds. So another
/// node goes on where this one ends, and repeats what was delivered since.
package protocol FeedConsumer: Sendable {
    associatedtype Event: Sendable

    /// Of its worker and its cursors, and the same on all nodes.
    var workerName: String { get }
    var limits: DeliveryLimits { get }
    /// It can catch up without the feed. It therefore starts at the feed's end, and a node that stops does not wait for its answers.
    var canCatchUp: Bool { get }

    /// - Parameter page: all changes that follow `start`.
    mutating func events(in page: ListChangesPage, after start: CommitPosition) async throws(EngineError)
        -> [DeliveryQueue<Event>.Item]
    /// Returns when the target answers for the events. Those of different keys come concurrently.
    func take(_ events: [Event]) async throws(DeliveryProblem)
    func note(_ news: DeliveryNews)
}

package enum DeliveryNews: Sendable {
    /// This node has found its position in the feed, after an election, a restore or an error.
    case began
    case ended
    case delivered(count: Int)
    /// `isFirst`: since all events were last going through.
    case failed(DeliveryProblem, at: CommitPosition, isFirst: Bool)
    case recovered
    /// Changes were removed from the feed before they were delivered.
    case gap(after: CommitPosition)
    /// When the oldest pending change was made, and the oldest one that the feed still has, in milliseconds UTC.
    case waiting(since: UInt64?, keptSince: UInt64?)
    /// All events so far are delivered.
    case idle
}

extension FeedConsumer {
    /// - Parameter unit: what its events are called.
    package func worker(unit: String, on engine: some CoordinatedEngine) -> Worker {
        @Sendable func end(_ delivery: inout Delivery<Self>?) { if delivery.take() != nil { note(.ended) } }
        // The period is how often it checks for leadership.
        let schedule = WorkerSchedule(every: .milliseconds(200), on: .leader)
        return Worker(workerName, schedule, unit: unit, state: Delivery<Self>?.none) { delivery, context in
            do throws(EngineError) {
                if delivery == nil { delivery = try await Delivery(to: self, from: engine, context) }
                return try await delivery?.step() ?? .idle
            } catch {
                // A stop interrupts the reading of the feed, and must still save the position.
                if !Task.isCancelled { end(&delivery) }
                throw error
            }
        } standBy: { delivery in
            end(&delivery)
        } stop: { delivery in
            await delivery?.leave()
        }
    }
}

/// How much a target is sent at once.
package struct DeliveryLimits: Sendable {
    /// Events in one message.
    let batchSize: Int
    /// Messages in flight.
    let concurrency: Int
    /// For one message.
    package let timeout: Duration
    /// Between two readings of the feed once it has been read to its end. Larger pages cost less.
    let readPause: Duration

    package init(batchSize: Int, concurrency: Int, timeout: Duration, readPause: Duration = .zero) {
        (self.batchSize, self.concurrency, self.timeout, self.readPause) = (batchSize, concurrency, timeout, readPause)
    }

    /// Two, so that a message that hangs leaves a place for the others.
    var concurrencyMin: Double { Double(min(2, concurrency)) }
}

/// Why a target has not taken a message, or may not have, for the operator.
package struct DeliveryProblem: Error, Equatable, CustomStringConvertible {
    package var description: String

    package init(_ description: String) { self.description = description }
}
