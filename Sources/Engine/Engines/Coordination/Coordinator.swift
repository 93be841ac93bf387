package import Logging
package import MetadataState

/// A node's services for leases, watchers and outside stores, and the reads for external bodies and request ids.
package final class Coordinator: Sendable {
    package let engine: any CoordinatedEngine
    package let leases: LeaseService
    package let watchers: FeedWatchers
    package let mover: OutsideMover
    package let collector: OutsideCollector
    package let scrub: OutsideScrub

    package init(_ engine: any CoordinatedEngine, logger: Logger) {
        self.engine = engine
        leases = LeaseService(engine)
        watchers = FeedWatchers(engine)
        mover = OutsideMover(engine, logger: logger)
        collector = OutsideCollector(engine, logger: logger)
        scrub = OutsideScrub(engine, logger: logger)
    }

    /// See `MetadataReader.releasedBodies`. The read is linearizable, because a body that is used again leaves the queue.
    package func releasedBodies(
        of bucket: BucketReference, after id: UInt64, countMax: Int
    ) async throws(EngineError) -> (bodies: [ReleasedBody], queueLength: UInt64) {
        try await engine.scan(.linearizable) { reader throws(MetadataReadError) in
            try reader.metadata.releasedBodies(
                of: bucket.name, account: try reader.bucket(bucket).owner.canonicalID, after: id, countMax: countMax)
        }
    }

    /// The replies to a request that has been made, or nil.
    package func replies(to token: IdempotencyToken) async throws(EngineError) -> [MetadataReply]? {
        let record = try await engine.read(.linearizable) { reader throws(MetadataReadError) in
            try reader.metadata.request(token)
        }
        guard let record else { return nil }
        guard record.parameters == token.parameters else { throw EngineError(.idempotencyMismatch) }
        return record.replies.isEmpty ? nil : record.replies
    }
}
