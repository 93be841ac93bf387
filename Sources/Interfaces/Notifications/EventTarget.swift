/// Takes events: a webhook, or whatever a queue's client will be.
package protocol EventTarget: Sendable {
    /// By which buckets name it.
    var arn: String { get }
    /// Of its own, the same on all nodes: its position in the change feed is kept by it.
    var name: String { get }
    var limits: DeliveryLimits { get }

    /// Returns when the target has the message and answers for it. Messages for different keys are sent concurrently.
    /// - Parameter message: a document in JSON.
    func take(_ message: [UInt8]) async throws(DeliveryProblem)
}

/// How much a target is sent at once.
package struct DeliveryLimits: Sendable {
    /// Events in one message.
    let batchSize: Int
    /// Messages in flight.
    let concurrency: Int
    /// For one message.
    let timeout: Duration

    package init(batchSize: Int, concurrency: Int, timeout: Duration) {
        (self.batchSize, self.concurrency, self.timeout) = (batchSize, concurrency, timeout)
    }

    /// Two, so that a message that hangs leaves a place for the others.
    var concurrencyMin: Double { Double(min(2, concurrency)) }
}

/// Why a target has not taken a message, or may not have, for the operator.
package struct DeliveryProblem: Error, Equatable, CustomStringConvertible {
    package var description: String

    package init(_ description: String) { self.description = description }
}
