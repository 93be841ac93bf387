import Engines
import MetadataState

extension MetadataEngine {
    /// - Parameter bucket: The name, 1 to 1,024 bytes. A server's S3 clients can access only buckets with valid S3 names: 3 to
    ///   63 lowercase letters, digits, hyphens and dots.
    /// - Throws: ``MetadataError/Code/bucketExists``.
    public func createBucket(_ bucket: String) async throws(MetadataError) {
        try await answering { () async throws(EngineError) in
            try await engine.write(CreateBucket(name: bucket, owner: core.owner, location: ""))
        }
    }

    /// - Throws: ``MetadataError/Code/bucketNotEmpty``, ``MetadataError/Code/noSuchBucket``.
    public func deleteBucket(_ bucket: String) async throws(MetadataError) {
        try await answering { () async throws(EngineError) in
            try await engine.write(DeleteBucket(bucket: core.reference(to: bucket)))
        }
    }

    /// - Throws: ``MetadataError/Code/noSuchBucket``.
    public func getBucket(
        _ bucket: String, consistency: ReadConsistency = .linearizable
    ) async throws(MetadataError) -> Bucket {
        try await answering { () async throws(EngineError) in
            Bucket(try await engine.getBucket(core.reference(to: bucket), read: ReadOptions(consistency)))
        }
    }

    /// - Throws: ``MetadataError/Code/noSuchBucket``.
    public func getBucketUsage(
        _ bucket: String, consistency: ReadConsistency = .linearizable
    ) async throws(MetadataError) -> BucketUsage {
        try await answering { () async throws(EngineError) in
            let usage = try await engine.bucketUsage(core.reference(to: bucket), read: ReadOptions(consistency))
            return BucketUsage(
                objectCount: usage.objectCount, versionCount: usage.versionCount, byteCount: usage.byteCount)
        }
    }

    /// Lists the buckets of ``EngineConfiguration/owner``, sorted by name.
    ///
    /// - Parameters:
    ///   - name: Lists the buckets after this name, usually the last one of the previous page. It need not exist.
    ///   - countMax: The page size, from 1 to 10,000.
    ///   - consistency: How recent the state must be.
    public func listBuckets(
        after name: String = "", countMax: Int = 1000, consistency: ReadConsistency = .linearizable
    ) async throws(MetadataError) -> [Bucket] {
        try checkCount(countMax, in: 1...10_000)
        return try await answering { () async throws(EngineError) in
            let request = ListBuckets(owner: core.owner.canonicalID, startAfter: name, maxBuckets: countMax)
            return try await engine.listBuckets(request, read: ReadOptions(consistency)).buckets.map { Bucket($0) }
        }
    }

    /// Enables or suspends versioning. While it is enabled, a write creates a new version and a deletion hides earlier ones.
    public func setVersioning(_ isEnabled: Bool, of bucket: String) async throws(MetadataError) {
        try await answering { () async throws(EngineError) in
            try await engine.write(
                SetBucketVersioning(bucket: core.reference(to: bucket), versioning: isEnabled ? .enabled : .suspended))
        }
    }
}

extension EngineCore {
    var cause: ChangeCause { ChangeCause(actor: owner.canonicalID) }

    /// Whoever has the engine may do everything, in the buckets of other accounts too.
    func reference(to bucket: String) -> BucketReference { BucketReference(name: bucket, changedBy: cause) }
}

func checkCount(_ count: Int, in range: ClosedRange<Int>) throws(MetadataError) {
    guard range.contains(count) else {
        throw MetadataError(
            .invalidArgument, "countMax is \(count); it must be from \(range.lowerBound) to \(range.upperBound)")
    }
}
