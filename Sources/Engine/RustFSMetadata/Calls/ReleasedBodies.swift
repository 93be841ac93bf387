import Engines
import MetadataState

/// One page of a bucket's queue of external bodies that nothing refers to any more.
public struct ReleasedBodyPage: Sendable, Hashable {
    /// An external body whose data can be freed.
    public struct Entry: Sendable, Hashable {
        public var id: UInt64
        /// The key that referred to the body last.
        public var key: String
        public var description: [UInt8]
        public var byteCount: UInt64
        /// The time of the release, in milliseconds since the Unix epoch.
        public var releasedMilliseconds: UInt64
    }

    /// The bodies, oldest first.
    public var bodies: [Entry]
    /// The number of bodies in the whole queue.
    public var queueLength: UInt64
}

extension MetadataEngine {
    /// Lists the external bodies that nothing refers to any more. They stay listed until you acknowledge them.
    ///
    /// Within an account, equal descriptions stand for the same body, which is released when its last object or part is gone.
    ///
    /// - Parameters:
    ///   - bucket: An existing bucket. To read the queue of a deleted bucket, create it again.
    ///   - id: Lists only bodies with a greater id.
    ///   - countMax: The page size, from 1 to 1,000. A page also ends after about 1 MiB.
    public func listReleasedBodies(
        in bucket: String, after id: UInt64 = 0, countMax: Int = 1000
    ) async throws(MetadataError) -> ReleasedBodyPage {
        try checkCount(countMax, in: 1...1000)
        return try await answering { () async throws(EngineError) in
            let found = try await core.coordinator.releasedBodies(of: core.reference(to: bucket), after: id, countMax: countMax)
            let bodies = found.bodies.map {
                ReleasedBodyPage.Entry(
                    id: $0.id, key: String(decoding: $0.key, as: UTF8.self), description: $0.description, byteCount: $0.size,
                    releasedMilliseconds: $0.milliseconds)
            }
            return ReleasedBodyPage(bodies: bodies, queueLength: found.queueLength)
        }
    }

    /// Removes up to 1,000 bodies from the queue. Call it after you have freed their data.
    ///
    /// - Returns: The number of bodies removed. Ids that are not in the queue are ignored, so the call is safe to repeat.
    @discardableResult
    public func acknowledgeReleasedBodies(_ ids: [UInt64], in bucket: String) async throws(MetadataError) -> Int {
        guard ids.count <= MetadataOperation.batchCountMax else {
            throw MetadataError(.limitExceeded, "at most 1,000 released bodies can be acknowledged at once")
        }
        return try await answering { () async throws(EngineError) in
            Int(try await engine.write(AcknowledgeReleased(bucket: core.reference(to: bucket), ids: ids)))
        }
    }
}
