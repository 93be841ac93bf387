package import FeedDelivery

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
