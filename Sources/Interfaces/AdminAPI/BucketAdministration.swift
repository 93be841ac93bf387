package import AdminDocuments

/// What operators do with buckets, whoever owns them.
package protocol BucketAdministration: Sendable {
    func rewind(_ request: RewindRequest, by operatorName: String?) async throws(AdminError) -> RewindDocument
}
