/// Takes events: a webhook, or whatever a queue's client will be.
package protocol EventTarget: Sendable {
    /// By which buckets name it.
    var arn: String { get }
    /// Of its own, the same on all nodes: its position in the change feed is kept by it.
    var name: String { get }

    /// Returns when the target has the message and answers for it. The sender never sends two at a time.
    /// - Parameter message: a document in JSON.
    func take(_ message: [UInt8]) async throws(DeliveryProblem)
}

/// Why a target has not taken a message, or may not have, for the operator.
package struct DeliveryProblem: Error, Equatable, CustomStringConvertible {
    package var description: String

    package init(_ description: String) { self.description = description }
}
