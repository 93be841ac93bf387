/// The body of `POST /trace`. The first poll that reaches a node starts the trace there, and each one keeps it alive.
package struct TracePoll: Codable, Sendable, Hashable {
    /// Chosen by the client.
    package var id: String
    /// Nil means all members.
    package var nodes: [UInt64]?
    package var skip: [UInt64]?
    package var stop: Bool?

    // A request must pass every filter that is set, and match one value of each list.
    package var interfaces: [String]?
    package var operations: [String]?
    package var users: [String]?
    /// Like `404` or `5xx`.
    package var statuses: [String]?
    package var bucket: String?
    package var prefix: String?
    package var errors: Bool?
    package var minDurationMs: UInt64?

    package init(id: String) { self.id = id }
}

/// The requests that have ended since the previous poll.
package struct TraceDocument: Codable, Sendable, Equatable {
    package struct Batch: Codable, Sendable, Equatable {
        package enum State: String, Codable, Sendable {
            case tracing
            /// The node already serves as many traces as it may.
            case busy
            case silent
        }

        package var node: UInt64
        package var state: State
        /// Changes when the node has had to start the trace again.
        package var run: String?
        /// How many lines of this run were sent or dropped, including these. It also reveals answers that got lost.
        package var total: UInt64 = 0
        /// In the format of the access log.
        package var lines: [String] = []
        package var hasMore = false

        package init(node: UInt64, state: State) { (self.node, self.state) = (node, state) }
    }

    package var batches: [Batch]

    package init(batches: [Batch]) { self.batches = batches }
}
