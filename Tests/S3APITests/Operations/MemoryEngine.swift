import Crypto
import Metadata
import NIOCore
import StoredBodies
import Synchronization

/// A `MetadataEngine` in memory, for tests of what stands above one: naive, exact, and counting the bodies that it keeps.
final class MemoryEngine: MetadataEngine {
    struct Version {
        var id: VersionID
        var modified: UInt64
        var put: PutObject?  // nil: a delete marker
        var content = ByteBuffer()
        var owner: Owner
        var parts: [ObjectPart] = []

        mutating func changeAttributes(_ body: (inout ObjectAttributes) -> Void) {
            guard let old = put else { return }
            var attributes = old.attributes
            body(&attributes)
            put = old.replacing(attributes: attributes)
        }
    }

    struct Upload {
        var request: CreateMultipartUpload
        var started: UInt64
        var parts: [UInt16: (part: PutPart, content: ByteBuffer, modified: UInt64)] = [:]
    }

    struct Bucket {
        var info: BucketInfo
        var tags: [ResourceTag] = []
        var documents = BucketDocuments()
        var keys: [ObjectKey: [Version]] = [:]  // newest first
        var uploads: [UploadID: Upload] = [:]
    }

    struct State {
        var buckets: [String: Bucket] = [:]
        var access = AccessRecords()
        var bodies: [BodyID: ByteBuffer] = [:]
        var bodiesStarted: UInt64 = 0
        var position: UInt64 = 0
        var now: UInt64 = 1_790_000_000_123
        /// The next write fails with it.
        var failure: MetadataError?
        var updatesInPlace = 0
        /// As if all but this engine's calls that wait had to ask a disk.
        var isOnDisk = true
        /// Reads that are not eventual have to wait.
        var isBehind = false
        /// How often somebody has waited for the newest state, and the access records that the next one finds then.
        var waitCount = 0
        var newerAccess: AccessRecords?
        /// What is said of every object's size.
        var reportedSize: UInt64?
        /// Reads of stored bodies from this offset on fail.
        var damagedFrom: UInt64 = .max
        /// Of each of the next lookups: the body that it finds is to be had nowhere, and what is deleted then.
        var vanishing: [DeleteObject?] = []
    }

    let state = Mutex(State())

    func with<Value: Sendable>(_ body: (inout State) throws(MetadataError) -> Value) throws(MetadataError) -> Value {
        let result: Result<Value, MetadataError> = state.withLock { state in
            do throws(MetadataError) { return .success(try body(&state)) } catch { return .failure(error) }
        }
        return try result.get()
    }

    // MARK: Buckets

    func createBucket(_ request: CreateBucket) async throws(MetadataError) {
        try with { state throws(MetadataError) in
            if let bucket = state.buckets[request.name] {
                throw MetadataError(bucket.info.owner == request.owner ? .bucketAlreadyOwnedByYou : .bucketAlreadyExists)
            }
            if !request.documents.isEmpty { _ = state.tick() }
            let documents = request.documents.isEmpty ? nil : CommitPosition(index: state.position, offset: 0)
            var bucket = Bucket(
                info: BucketInfo(
                    name: request.name, createdMilliseconds: state.now, owner: request.owner, versioning: .unversioned,
                    location: request.location, documents: documents))
            bucket.documents = request.documents
            state.buckets[request.name] = bucket
        }
    }

    func deleteBucket(_ request: DeleteBucket) async throws(MetadataError) {
        try with { state throws(MetadataError) in
            guard try state.bucket(request.bucket).keys.isEmpty else { throw MetadataError(.bucketNotEmpty) }
            state.buckets[request.bucket.name] = nil
        }
    }

    func getBucket(_ bucket: BucketReference, read: ReadOptions) async throws(MetadataError) -> BucketInfo {
        try with { state throws(MetadataError) in try state.bucket(bucket).info }
    }

    func bucketUsage(_ bucket: BucketReference, read: ReadOptions) async throws(MetadataError) -> BucketUsage {
        throw MetadataError(.unavailable, "not kept here")
    }

    func listBuckets(_ request: ListBuckets, read: ReadOptions) async throws(MetadataError) -> ListBucketsPage {
        try with { state throws(MetadataError) in
            let all = state.buckets.values.map(\.info).filter {
                $0.owner.canonicalID == request.owner && $0.name.hasPrefix(request.prefix) && $0.name > request.startAfter
            }.sorted { $0.name < $1.name }
            let page = Array(all.prefix(request.maxBuckets))
            return ListBucketsPage(buckets: page, nextStartAfter: page.count < all.count ? page.last?.name : nil)
        }
    }

    func setBucketVersioning(_ request: SetBucketVersioning) async throws(MetadataError) {
        try with { state throws(MetadataError) in
            _ = try state.bucket(request.bucket)
            state.buckets[request.bucket.name]?.info.versioning = request.versioning
        }
    }

    func setBucketTagging(_ request: SetBucketTagging) async throws(MetadataError) {
        try with { state throws(MetadataError) in
            _ = try state.bucket(request.bucket)
            if let expected = request.expected, expected != state.buckets[request.bucket.name]?.tags {
                throw MetadataError(.preconditionFailed, "the bucket has other tags")
            }
            state.buckets[request.bucket.name]?.tags = request.tags
        }
    }

    func getBucketTags(_ bucket: BucketReference, read: ReadOptions) async throws(MetadataError) -> [ResourceTag] {
        try with { state throws(MetadataError) in try state.bucket(bucket).tags }
    }

    func bucketAtHand(_ name: String) -> BucketInfo? { state.withLock { $0.buckets[name]?.info } }

    func setBucketDocument(_ request: SetBucketDocument) async throws(MetadataError) {
        try with { state throws(MetadataError) in
            var bucket = try state.bucket(request.bucket)
            bucket.documents[request.kind] = request.bytes
            _ = state.tick()
            bucket.info.documents =
                bucket.documents.isEmpty ? nil : CommitPosition(index: state.position, offset: 0)
            state.buckets[request.bucket.name] = bucket
        }
    }

    func getBucketDocuments(_ bucket: BucketReference, read: ReadOptions) async throws(MetadataError) -> BucketDocuments {
        try with { state throws(MetadataError) in try state.bucket(bucket).documents }
    }

    func changeAccess(_ request: ChangeAccess) async throws(MetadataError) {
        try with { state throws(MetadataError) in
            guard request.expected == state.access.version else { throw MetadataError(.accessChanged) }
            _ = state.tick()
            state.access.apply(
                AccessUpdate(version: CommitPosition(index: state.position, offset: 0), changes: request.changes))
        }
    }

    var accessRecords: AccessRecords { state.withLock { $0.access } }
    var stateID: UInt64 { state.withLock { $0.access.stateID } }

    func canStore(_ feature: StoredFeature) -> Bool { true }

    // MARK: Objects

    func putObject(
        _ request: PutObject, consistency: WriteConsistency,
        completion: @escaping @Sendable (Result<PutObjectResult, MetadataError>) -> Void
    ) {
        completion(
            Result { () throws(MetadataError) in
                try with { state throws(MetadataError) in try state.put(request, parts: [], content: nil) }
            })
    }

    func updateObjectMetadata(_ request: UpdateObjectMetadata) async throws(MetadataError) -> PutObjectResult {
        try with { state throws(MetadataError) in
            guard try state.bucket(request.bucket).info.versioning != .enabled else { throw MetadataError(.invalidArgument) }
            var version = try state.find(request.bucket, request.key, nil)
            guard version.put?.etag == request.expectedETag else { throw MetadataError(.preconditionFailed) }
            version.changeAttributes { attributes in
                let tags = attributes.tags
                attributes = request.attributes
                if request.keepsTags { attributes.tags = tags }
            }
            version.modified = state.tick()
            state.updatesInPlace += 1
            state.buckets[request.bucket.name]?.keys[request.key]?[0] = version
            return try state.result(of: version, in: request.bucket)
        }
    }

    func setObjectTagging(_ request: SetObjectTagging) async throws(MetadataError) -> PutObjectResult {
        try change(request.bucket, request.key, request.versionID) { $0.tags = request.tags }
    }

    func commit(_ changes: [MetadataChange]) async throws(MetadataError) -> TransactionOutcome {
        throw MetadataError(.notImplemented)
    }

    /// There are none, and a history.
    func listChanges(_ request: ListChanges) async throws(MetadataError) -> ListChangesPage {
        let end = CommitPosition(index: state.withLock { $0.position }, offset: .max)
        return ListChangesPage(changes: [], history: 1, end: end, isLast: true)
    }

    func listAllObjects(
        _ request: ListObjects, _ body: (ListObjectsPage) async -> Int
    ) async throws(MetadataError) -> (history: UInt64, end: CommitPosition) { throw MetadataError(.notImplemented) }
    func listAllVersions(
        _ request: ListObjectVersions, _ body: (ListObjectVersionsPage) async -> Int
    ) async throws(MetadataError) -> (history: UInt64, end: CommitPosition) { throw MetadataError(.notImplemented) }
    func awaitChange(after index: UInt64) async {}

    private func change(
        _ bucket: BucketReference, _ key: ObjectKey, _ versionID: VersionID?, _ body: (inout ObjectAttributes) -> Void
    ) throws(MetadataError) -> PutObjectResult {
        try with { state throws(MetadataError) in
            var version = try state.find(bucket, key, versionID)
            version.changeAttributes(body)
            let place = state.buckets[bucket.name]?.keys[key]?.firstIndex { $0.id == version.id }
            if let place { state.buckets[bucket.name]?.keys[key]?[place] = version }
            return try state.result(of: version, in: bucket)
        }
    }

    func findVersion(_ request: FindVersion) async throws(MetadataError) -> VersionID {
        throw MetadataError(.notImplemented)
    }

    func headObject(_ request: GetObject) async throws(MetadataError) -> ObjectInfo {
        try with { state throws(MetadataError) in
            try state.info(of: try state.find(request.bucket, request.key, request.versionID), request)
        }
    }

    func getObjectReader(_ request: GetObject) async throws(MetadataError) -> (info: ObjectInfo, body: Reader) {
        try open(request)
    }

    private func open(_ request: GetObject) throws(MetadataError) -> (info: ObjectInfo, body: Reader) {
        try with { state throws(MetadataError) in
            let version = try state.find(request.bucket, request.key, request.versionID)
            var isInline = version.parts.isEmpty
            if case .stored = version.put?.body { isInline = false }
            var reader = Reader(content: version.content, isInline: isInline, damagedFrom: state.damagedFrom)
            let info = try state.info(of: version, request)
            if !state.vanishing.isEmpty {
                reader.isGone = true
                if let delete = state.vanishing.removeFirst() { _ = try state.delete(delete) }
            }
            return (info, reader)
        }
    }

    func headAtHand(_ request: GetObject) throws(MetadataError) -> ObjectInfo? {
        try with { state throws(MetadataError) in
            if state.isOnDisk { return nil }
            return try state.info(of: try state.find(request.bucket, request.key, request.versionID), request)
        }
    }

    func objectAtHand(_ request: GetObject) throws(MetadataError) -> (info: ObjectInfo, bytes: ByteBuffer)? {
        guard let info = try headAtHand(request) else { return nil }
        return try with { state throws(MetadataError) in
            let version = try state.find(request.bucket, request.key, request.versionID)
            if case .stored = version.put?.body { return nil }
            return (info, version.content)
        }
    }

    func mustWait(toRead options: ReadOptions) -> Bool {
        options.consistency != .eventual && state.withLock { $0.isBehind }
    }

    func awaitRead(_ options: ReadOptions, completion: @escaping @Sendable (Result<ReadOptions, MetadataError>) -> Void) {
        state.withLock { state in
            state.waitCount += 1
            if let newer = state.newerAccess { (state.access, state.newerAccess) = (newer, nil) }
        }
        completion(.success(.eventual))
    }

    func index(of read: ReadOptions) async throws(MetadataError) -> UInt64 { throw MetadataError(.notImplemented) }

    var appliedIndex: UInt64? { nil }

    func deleteObject(
        _ request: DeleteObject, consistency: WriteConsistency
    ) async throws(MetadataError) -> DeleteObjectResult {
        try with { state throws(MetadataError) in try state.delete(request) }
    }

    func deleteObjects(
        _ requests: [DeleteObject]
    ) async throws(MetadataError) -> [Result<DeleteObjectResult, MetadataError>] {
        try with { state throws(MetadataError) in
            var results: [Result<DeleteObjectResult, MetadataError>] = []
            for request in requests {
                do throws(MetadataError) { results.append(.success(try state.delete(request))) } catch {
                    results.append(.failure(error))
                }
            }
            return results
        }
    }

    // MARK: Bodies

    func makeBodyWriter() async throws(MetadataError) -> Writer {
        Writer(
            engine: self,
            id: try with { state throws(MetadataError) in
                state.bodiesStarted += 1
                let id = BodyID(origin: 0, sequence: state.bodiesStarted)
                state.bodies[id] = ByteBuffer()
                return id
            })
    }

    func discardBody(_ body: StoredBody) async {
        state.withLock { $0.bodies[body.id] = nil }
    }

    /// Bodies that are kept, finished or not.
    var bodyCount: Int { state.withLock { $0.bodies.count } }

    struct Writer: ObjectBodyWriter {
        let engine: MemoryEngine
        let id: BodyID

        func write(_ bytes: ByteBuffer) async throws(MetadataError) {
            try engine.with { state throws(MetadataError) in
                if let failure = state.failure { throw failure }
                state.bodies[id]?.writeImmutableBuffer(bytes)
            }
        }

        func finish() async throws(MetadataError) -> StoredBody {
            try engine.with { state throws(MetadataError) in
                StoredBody(id: id, length: UInt64(state.bodies[id]?.readableBytes ?? 0))
            }
        }

        func abort() async { engine.state.withLock { $0.bodies[id] = nil } }
    }

    struct Reader: ObjectBodyReader {
        var content: ByteBuffer
        var isInline: Bool
        var damagedFrom: UInt64
        var isGone = false

        var inlineBytes: ByteBuffer? { isInline ? content : nil }

        func read(at offset: UInt64, maxByteCount: Int) async throws(MetadataError) -> ByteBuffer {
            guard !isGone else { throw MetadataError(.unavailable) }
            guard offset < damagedFrom else { throw MetadataError(.corruption) }
            let count = min(maxByteCount, content.readableBytes - Int(offset), 64 << 10)
            return content.getSlice(at: content.readerIndex + Int(offset), length: count) ?? ByteBuffer()
        }
    }
}
