package import MetadataState

/// Changes with every change of a bucket's record, its documents included.
package struct BucketRevision: Hashable, Sendable {
    package fileprivate(set) var stateID: UInt64
    fileprivate var changeCount: UInt64
}

/// For programs that follow the change feed in the server's own process.
extension CoordinatedEngine {
    /// Of the newest state that is here. Never suspends nor blocks. - Throws: `.unavailable` after `close`.
    package func bucketRevision() throws(EngineError) -> BucketRevision {
        let view = try publication.view()
        return BucketRevision(stateID: view.access.stateID, changeCount: view.buckets.changeCount)
    }

    /// A page of the buckets with a document of that kind, in the newest state that is here.
    /// - Returns: also how long it took to read, without the wait for a thread.
    package func buckets(
        with kind: BucketDocumentKind, from first: String, isKnown: @escaping @Sendable (BucketInfo) -> Bool
    ) async throws(EngineError) -> (found: DocumentedBucketsPage, time: Duration) {
        try await scan(.eventual) { reader throws(MetadataReadError) in
            let begin = ContinuousClock.now
            let found = try reader.metadata.buckets(with: kind, from: first, isKnown: isKnown)
            return (found, begin.duration(to: .now))
        }
    }

    /// By name.
    package func cursors(read options: ReadOptions) async throws(EngineError) -> [String: CommitPosition] {
        try await read(options) { reader throws(MetadataReadError) in try reader.metadata.cursors() }
    }
}
