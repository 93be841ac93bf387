/// A background worker of the node that answers. Its figures count from that node's start.
package struct WorkerDocument: Codable, Sendable, Equatable {
    package var name: String
    package var state: String
    /// The work completed, in `unit`. Both are nil if the worker counts nothing.
    package var done: UInt64?
    package var unit: String?
    package var passPercent: Int?
    package var failures: UInt64 = 0
    package var lastSuccessAgeMs: UInt64?
    package var lastError: String?
    package var lastErrorAgeMs: UInt64?

    package init(name: String, state: String) { (self.name, self.state) = (name, state) }
}

/// `GET /workers`, sorted by name.
package struct WorkerListDocument: Codable, Sendable, Equatable {
    package var workers: [WorkerDocument]

    package init(workers: [WorkerDocument]) { self.workers = workers }
}
