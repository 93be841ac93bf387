package import MetadataState

/// Changes with every change of a bucket's record, its documents included.
package struct BucketRevision: Hashable, Sendable {
    fileprivate var stateID: UInt64
    fileprivate var changeCount: UInt64
}

/// For programs that follow the change feed in the server's own process.
extension CoordinatedEngine {
    /// Of the newest state that is here. Never suspends nor blocks. - Throws: `.unavailable` after `close`.
    package func bucketRevision() throws(EngineError) -> BucketRevision {
        let view = try publication.view()
        return BucketRevision(stateID: view.access.stateID, changeCount: view.buckets.changeCount)
    }

    /// All buckets with a document of that kind, after the entry `index` of the log. It looks at every bucket.
    package func buckets(
        with kind: BucketDocumentKind, read options: ReadOptions
    ) async throws(EngineError) -> (index: UInt64, buckets: [DocumentedBucket]) {
        try await read(options) { reader throws(MetadataReadError) in
            (reader.view.applied.index, try reader.metadata.buckets(with: kind))
        }
    }

    /// By name.
    package func cursors(read options: ReadOptions) async throws(EngineError) -> [String: CommitPosition] {
        try await read(options) { reader throws(MetadataReadError) in try reader.metadata.cursors() }
    }
}
