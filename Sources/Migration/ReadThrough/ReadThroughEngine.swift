package import Logging
package import Metadata
package import NIOCore
import Synchronization

/// An engine that shows what another S3 server still has of some buckets as its own.
///
/// It stands below S3 and gRPC, so that rights, ranges and conditions are decided as for any object. Before a key is changed it is
/// settled: copied with its versions, and never looked for at the source again. A node without a source does not have this layer.
package final class ReadThroughEngine<Base: MetadataEngine>: MetadataEngine {
    private struct Settling: Hashable, Sendable {
        var bucket: String
        var key: ObjectKey
    }

    private typealias Slots = CopySlots<Settling, Task<Void, any Error>>

    package struct BodyReader: ObjectBodyReader {
        fileprivate let reader: any ObjectBodyReader

        package var inlineBytes: ByteBuffer? { reader.inlineBytes }

        package func read(at offset: UInt64, maxByteCount: Int) async throws(MetadataError) -> ByteBuffer {
            try await reader.read(at: offset, maxByteCount: maxByteCount)
        }
    }

    /// Keys that a node copies at a time. Each has a connection and its buffers.
    private static var settlingCountMax: Int { 256 }
    /// Of these, for one request.
    private static var parallelCount: Int { 8 }

    let base: Base
    private let source: S3Client
    private let buckets: Set<String>
    private let logger: Logger
    private let settling = Mutex(Slots(countMax: ReadThroughEngine.settlingCountMax))
    private let started = ContinuousClock.now

    package init(_ base: Base, source: S3Client, buckets: Set<String>, logger: Logger) {
        var source = source
        source.backoff = .brief
        (self.base, self.source, self.buckets, self.logger) = (base, source, buckets, logger)
    }

    /// Whoever could change notes could hide objects and bring deleted ones back.
    func refuseNotes(_ bucket: String) throws(MetadataError) {
        if bucket.hasPrefix(KeyNote.bucketPrefix) { throw MetadataError(.accessDenied) }
    }

    /// Whoever made such a bucket would own it, and read the source's with the keys of the service.
    func refuseCreating(_ bucket: String) async throws(MetadataError) {
        do { _ = try await open(BucketReference(name: bucket, requiredOwner: nil)) } catch {
            guard error.code == .noSuchBucket else { throw error }
            throw MetadataError(.notImplemented, "A bucket must be made before it is read through from another server.")
        }
    }

    private func isReadThrough(_ bucket: BucketReference) throws(MetadataError) -> Bool {
        try refuseNotes(bucket.name)
        return buckets.contains(bucket.name)
    }

    func refuse(_ what: String, in bucket: BucketReference) async throws(MetadataError) {
        guard try await open(bucket) != nil else { return }
        throw MetadataError(.notImplemented, "\(what) is not possible while the bucket is read through from another server.")
    }

    /// Checks the caller's right, before the source hears of anything. Nil: the bucket is not read through.
    private func open(_ bucket: BucketReference) async throws(MetadataError) -> ReadThroughBucket<Base>? {
        guard try isReadThrough(bucket) else { return nil }
        return ReadThroughBucket(engine: base, source: source, info: try await base.getBucket(bucket, read: .linearizable))
    }

    private func asking<Value>(_ body: () async throws -> Value) async throws(MetadataError) -> Value {
        do { return try await body() } catch { throw MetadataError(readingThrough: error, logger) }
    }

    /// In a task of its own: a client that gives up and comes again finds the copy further on.
    private func settle(_ key: ObjectKey, in bucket: ReadThroughBucket<Base>) async throws {
        guard try await bucket.note(key) != .settled else { return }
        let name = Settling(bucket: bucket.info.name, key: key)
        let (task, admission) = settling.withLock { slots -> (Task<Void, any Error>?, Slots.Admission) in
            if let task = slots[name] { return (task, .free) }
            let admission = slots.admit(name, now: started.duration(to: .now)) { ticket in
                Task.detached { [self] in
                    defer { settling.withLock { $0.release(ticket) } }
                    try await bucket.settle(key) { logger.notice("An object was copied that has no checksum at the source") }
                }
            }
            return (slots[name], admission)
        }
        if case .taken(let slow) = admission {
            logger.warning("A slow copy from the source is stopped to make room for another")
            slow.cancel()
        }
        guard let task else { throw MetadataError(.unavailable, "too many keys are being copied") }
        try await task.value
    }

    // MARK: Reads

    /// Nil: what is here counts.
    private func atSource(_ request: GetObject) async throws(MetadataError) -> (info: ObjectInfo, object: SourceObject)? {
        guard let bucket = try await open(request.bucket) else { return nil }
        return try await asking {
            // Only what is here has version ids. `rustfs-admin migrate` has keys copied in this way.
            if request.versionID != nil { try await settle(request.key, in: bucket) }
            if try await bucket.counts(request.key) { return nil }
            guard let object = try await SourceObject.find(source, bucket: bucket.info.name, key: request.key) else {
                throw MetadataError(.noSuchKey)
            }
            let info = ObjectInfo(
                versionID: .null, isLatest: true, etag: object.etag, size: object.size,
                lastModifiedMilliseconds: object.head.modifiedMilliseconds, attributes: try object.attributes(), checksum: nil,
                owner: bucket.info.owner, bucketVersioning: .unversioned, parts: [])
            return (info, object)
        }
    }

    package func headObject(_ request: GetObject) async throws(MetadataError) -> ObjectInfo {
        if let found = try await atSource(request) { return found.info }
        return try await base.headObject(request)
    }

    package func getObjectReader(_ request: GetObject) async throws(MetadataError) -> (info: ObjectInfo, body: BodyReader) {
        if let (info, object) = try await atSource(request) {
            return (info, BodyReader(reader: SourceReader(object, logger: logger)))
        }
        let (info, body) = try await base.getObjectReader(request)
        return (info, BodyReader(reader: body))
    }

    package func headAtHand(_ request: GetObject) throws(MetadataError) -> ObjectInfo? {
        try isReadThrough(request.bucket) ? nil : try base.headAtHand(request)
    }

    package func objectAtHand(_ request: GetObject) throws(MetadataError) -> (info: ObjectInfo, bytes: ByteBuffer)? {
        try isReadThrough(request.bucket) ? nil : try base.objectAtHand(request)
    }

    package func listObjects(_ request: ListObjects) async throws(MetadataError) -> ListObjectsPage {
        if request.moment != nil { try await refuse("Reading the past", in: request.bucket) }
        guard let bucket = try await open(request.bucket) else { return try await base.listObjects(request) }
        return try await asking { try await bucket.list(request) }
    }

    package func listBuckets(_ request: ListBuckets, read: ReadOptions) async throws(MetadataError) -> ListBucketsPage {
        var page = try await base.listBuckets(request, read: read)
        page.buckets.removeAll { $0.name.hasPrefix(KeyNote.bucketPrefix) }
        return page
    }

    // MARK: Writes

    /// Sees to it that the changes find here what they would have found at the source.
    /// - Parameter isAtomic: none of them may show unless all are made.
    func prepare(_ changes: [MetadataChange], isAtomic: Bool = false) async throws(MetadataError) {
        do throws(MetadataError) {
            try await asking {
                var rest = try changes.filter { change in try change.bucket.map { try isReadThrough($0) } ?? false }[...]
                try await inParallel(Self.parallelCount) {
                    rest.popFirst()
                } work: { [self] in
                    try await prepare($0, isAtomic: isAtomic)
                }
            }
        } catch {
            for change in changes { if let body = change.storedBody { await base.discardBody(body) } }
            throw error
        }
    }

    private func prepare(_ change: MetadataChange, isAtomic: Bool) async throws {
        guard let reference = change.bucket, let bucket = try await open(reference) else { return }
        // What is replaced or deleted unseen, and leaves no version, need not be copied first.
        let isPlain = bucket.info.versioning == .unversioned
        let keys: [ObjectKey]
        switch change {
        case .putObject(let put): keys = isPlain && put.conditions.isEmpty ? [] : [put.key]
        case .completeMultipartUpload(let end): keys = isPlain && end.conditions.isEmpty ? [] : [end.upload.key]
        case .deleteObject(let delete) where isPlain && !isAtomic && delete.conditions.isEmpty && delete.versionID == nil:
            return try await bucket.forget(delete.key, by: reference)
        case .deleteObject(let request): keys = [request.key]
        case .renameObject(let request): keys = [request.source, request.destination]
        case .updateMetadata(let request): keys = [request.key]
        case .setObjectTagging(let request): keys = [request.key]
        case .setObjectACL(let request): keys = [request.key]
        case .checkObject(let request): keys = [request.key]
        case .deleteBucket: return try await refuse("Deleting the bucket", in: reference)
        case .setBucketVersioning:
            if try await base.bucketUsage(reference, read: .eventual).versionCount == 0 { return }
            return try await refuse("Changing the versioning", in: reference)
        case .createBucket, .createMultipartUpload, .putPart, .abortMultipartUpload, .setBucketTagging, .setBucketDocument,
            .changeAccess, .trimChanges, .setCursor, .abandonBodies:
            keys = []
        }
        for key in keys {
            do { try await settle(key, in: bucket) } catch let error as MetadataError where error.code == .noSuchKey {
                try await bucket.forget(key, by: bucket.reference)
            }
        }
    }

    package func putObject(
        _ request: PutObject, consistency: WriteConsistency,
        completion: @escaping @Sendable (Result<PutObjectResult, MetadataError>) -> Void
    ) {
        if (try? isReadThrough(request.bucket)) == false {
            return base.putObject(request, consistency: consistency, completion: completion)
        }
        Task {
            do throws(MetadataError) { try await prepare([.putObject(request)]) } catch { return completion(.failure(error)) }
            base.putObject(request, consistency: consistency, completion: completion)
        }
    }
}
