/// The S3 requests that a node has answered in the last five minutes.
package struct RecentRequestsDocument: Codable, Sendable, Equatable {
    package var total: UInt64
    /// With a 5xx status other than 501, which only says that a client has tried a feature that we lack.
    package var failed: UInt64

    package init(total: UInt64, failed: UInt64) { (self.total, self.failed) = (total, failed) }

    /// As in the alert `MetadataServerErrors`.
    package var isAlarming: Bool { failed >= 5 && failed > total / 100 }

    package var line: String { "\(failed) of \(total) S3 requests in the last five minutes failed with a server error." }
}
