package import Encryption
package import Engines
package import Logging
package import MetadataState
package import NIOCore
import RequestLog
package import S3Requests
import Synchronization

/// An engine that shows what another S3 server still has of some buckets as its own.
///
/// It stands below S3 and gRPC, so that rights, ranges and conditions are decided as for any object. Before a key is changed it is
/// settled: copied with its versions, and never looked for at the source again. A node without a source does not have this layer.
package final class ReadThroughEngine<Base: CoordinatedEngine>: ObjectEngine {
    private struct Settling: Hashable, Sendable {
        var bucket: String
        var key: ObjectKey
    }

    private typealias Slots = CopySlots<Settling, Task<Void, any Error>>

    package struct BodyReader: ObjectBodyReader {
        fileprivate let reader: any ObjectBodyReader

        package var inlineBytes: ByteBuffer? { reader.inlineBytes }

        package func read(at offset: UInt64, maxByteCount: Int) async throws(EngineError) -> ByteBuffer {
            try await reader.read(at: offset, maxByteCount: maxByteCount)
        }

        package func read(at offset: UInt64, maxByteCount: Int, until end: UInt64?) async throws(EngineError) -> ByteBuffer {
            try await reader.read(at: offset, maxByteCount: maxByteCount, until: end)
        }
    }

    /// Keys that a node copies at a time. Each has a connection and its buffers.
    private static var settlingCountMax: Int { 256 }
    /// Of these, for one request.
    private static var parallelCount: Int { 8 }

    let base: Base
    private let source: S3Client
    private let buckets: Set<String>
    private let keys: (any KeyService)?
    private let logger: Logger
    private let settling = Mutex(Slots(countMax: ReadThroughEngine.settlingCountMax))
    private let started = ContinuousClock.now

    package init(_ base: Base, source: S3Client, buckets: Set<String>, keys: (any KeyService)? = nil, logger: Logger) {
        self.keys = keys
        var source = source
        source.backoff = .brief
        (self.base, self.source, self.buckets, self.logger) = (base, source, buckets, logger)
    }

    /// Whoever could change notes could hide objects and bring deleted ones back.
    func refuseNotes(_ bucket: String) throws(EngineError) {
        if bucket.hasPrefix(KeyNote.bucketPrefix) { throw EngineError(.accessDenied) }
    }

    /// Whoever made such a bucket would own it, and read the source's with the keys of the service.
    private func refuseCreating(_ bucket: String) async throws(EngineError) {
        do { _ = try await open(BucketReference(name: bucket, requiredOwner: nil)) } catch {
            guard error.code == .noSuchBucket else { throw error }
            throw EngineError(.notImplemented, "A bucket must be created before it can be read through from another server.")
        }
    }

    package func readsThrough(_ bucket: String) -> Bool { buckets.contains(bucket) }

    func isReadThrough(_ bucket: BucketReference) throws(EngineError) -> Bool {
        try refuseNotes(bucket.name)
        return buckets.contains(bucket.name)
    }

    func refuse(_ what: String, in bucket: BucketReference) async throws(EngineError) {
        guard try await open(bucket) != nil else { return }
        throw EngineError(.notImplemented, "\(what) is not possible while the bucket is read through from another server.")
    }

    /// Checks the caller's right, before the source hears of anything. Nil: the bucket is not read through.
    private func open(_ bucket: BucketReference) async throws(EngineError) -> ReadThroughBucket<Base>? {
        guard try isReadThrough(bucket) else { return nil }
        let opened = ReadThroughBucket(
            engine: base, source: source, keys: keys, logger: logger,
            info: try await base.getBucket(bucket, read: .linearizable))
        try await opened.begin()
        return opened
    }

    /// Sees to it that every unfinished bucket is marked, whether or not a client uses it.
    package var worker: Worker {
        let schedule = WorkerSchedule(every: .seconds(1), retry: .seconds(1)...Duration.seconds(60))
        let names = buckets.sorted()
        return Worker("read-through", schedule, state: names) { [self] (pending: inout [String], _) in
            var failure: (any Error)?
            for name in pending {
                do {
                    try await open(BucketReference(name: name, changedBy: .readThrough))?.markIfUnfinished()
                    pending.removeAll { $0 == name }
                } catch let error as EngineError where error.code == .noSuchBucket || error == .olderMembers {
                    // `bootstrap` may still create it, and an upgrade may still end.
                    continue
                } catch { failure = error }
            }
            if let failure { throw EngineError(readingThrough: failure, logger) }
            return pending.isEmpty ? .finished : .wait(.seconds(30))
        }
    }

    private func asking<Value>(_ body: () async throws -> Value) async throws(EngineError) -> Value {
        let waiting = Phase.outsideStore.enter()
        defer { waiting.end() }
        do { return try await body() } catch { throw EngineError(readingThrough: error, logger) }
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
                    try await bucket.settle(key) { logger.notice("Copied an object that has no checksum at the source") }
                }
            }
            return (slots[name], admission)
        }
        if case .taken(let slow) = admission {
            logger.warning("Stopping a slow copy from the source to make room for another")
            slow.cancel()
        }
        guard let task else { throw EngineError(.unavailable, "too many keys are being copied") }
        try await task.value
    }

    // MARK: Reads

    /// Nil: what is here counts.
    private func atSource(_ request: GetObject, withBody: Bool = false) async throws(EngineError) -> (
        info: ObjectInfo, object: SourceObject
    )? {
        guard let bucket = try await open(request.bucket) else { return nil }
        return try await asking {
            // Only what is here has version ids. `rustfs-admin migrate` has keys copied in this way.
            if let version = request.versionID {
                do { try await settle(request.key, in: bucket) } catch let error as EngineError
                    where error.code == .quotaExceeded
                {
                    // A read does not need the copy. But `migrate` asks in just this way, and takes any answer for a settled key.
                    if version == .null, !withBody { throw error }
                    guard version == .null, bucket.info.versioning == .unversioned else { return nil }
                }
            }
            if try await bucket.counts(request.key) { return nil }
            guard let object = try await SourceObject.find(source, bucket: bucket.info.name, key: request.key) else {
                throw EngineError(.noSuchKey)
            }
            var info = ObjectInfo(
                versionID: .null, isLatest: true, etag: object.etag, size: object.size,
                lastModifiedMilliseconds: object.head.modifiedMilliseconds, attributes: try object.attributes(), checksum: nil,
                owner: bucket.info.owner, bucketVersioning: .unversioned, parts: [])
            if bucket.info.controls.hasLock { info.protection = ObjectProtection(lock: object.head.lock) }
            return (info, object)
        }
    }

    package func headObject(_ request: GetObject) async throws(EngineError) -> ObjectInfo {
        if let found = try await atSource(request) { return found.info }
        return try await base.headObject(request)
    }

    package func getObjectReader(_ request: GetObject) async throws(EngineError) -> (info: ObjectInfo, body: BodyReader) {
        if let (info, object) = try await atSource(request, withBody: true) {
            return (info, BodyReader(reader: SourceReader(object, logger: logger)))
        }
        let (info, body) = try await base.getObjectReader(request)
        return (info, BodyReader(reader: body))
    }

    package func headAtHand(_ request: GetObject) throws(EngineError) -> ObjectInfo? {
        try isReadThrough(request.bucket) ? nil : try base.headAtHand(request)
    }

    package func objectAtHand(_ request: GetObject) throws(EngineError) -> (info: ObjectInfo, bytes: ByteBuffer)? {
        try isReadThrough(request.bucket) ? nil : try base.objectAtHand(request)
    }

    package func listObjects(_ request: ListObjects) async throws(EngineError) -> ListObjectsPage {
        if request.moment != nil { try await refuse("Reading a past state", in: request.bucket) }
        guard let bucket = try await open(request.bucket) else { return try await base.listObjects(request) }
        guard request.detail == .infos else { return try await asking { try await bucket.list(request) } }
        // Each key may cost a request to the source.
        var short = request
        (short.detail, short.maxKeys) = (.none, min(request.maxKeys, 100))
        var page = try await asking { [short] in try await bucket.list(short) }
        for object in page.objects {
            let target = GetObject(bucket: request.bucket, key: object.key, versionID: nil, read: request.read)
            do throws(EngineError) {
                var info = try await headObject(target)
                info.parts = []
                page.infos.append(info)
            } catch {
                // An object that can never be fetched, such as one with SSE-C, must not fail the listing at every attempt.
                guard error.code == .noSuchKey || error.code == .limitExceeded else { throw error }
                page.infos.append(nil)
            }
        }
        return page
    }

    package func listBuckets(_ request: ListBuckets, read: ReadOptions) async throws(EngineError) -> ListBucketsPage {
        var page = try await base.listBuckets(request, read: read)
        page.buckets.removeAll { $0.name.hasPrefix(KeyNote.bucketPrefix) }
        return page
    }

    // MARK: Writes

    package func write(
        _ payload: MetadataOperation.Payload, consistency: WriteConsistency,
        completion: @escaping @Sendable (Result<MetadataOutcome?, EngineError>) -> Void
    ) {
        if case .change(let change) = payload, let bucket = change.bucket, (try? isReadThrough(bucket)) == false {
            return base.write(payload, consistency: consistency, completion: completion)
        }
        Task {
            do throws(EngineError) {
                switch payload {
                case .change(.createBucket(let request)): try await refuseCreating(request.name)
                // The bucket was checked when the upload began.
                case .change(.putPart), .change(.sharePart), .change(.abortMultipartUpload): break
                case .change(let change): try await prepare([change])
                case .batchOps(let changes): try await prepare(changes)
                case .transaction(let changes): try await prepare(changes, isAtomic: true)
                }
            } catch { return completion(.failure(error)) }
            // The key's note already hides the source's object, so this write must not get lost.
            base.write(payload, consistency: .strong, completion: completion)
        }
    }

    /// Sees to it that the changes find here what they would have found at the source.
    /// - Parameter isAtomic: none of them may show unless all are made.
    private func prepare(_ changes: [MetadataChange], isAtomic: Bool = false) async throws(EngineError) {
        do throws(EngineError) {
            try await asking {
                // A bucket with object lock is created in a transaction.
                for case .createBucket(let request) in changes { try await refuseCreating(request.name) }
                var rest = try changes.filter { change in try change.bucket.map { try isReadThrough($0) } ?? false }[...]
                try await inParallel(Self.parallelCount) {
                    rest.popFirst()
                } work: { [self] in
                    try await prepare($0, isAtomic: isAtomic)
                }
            }
        } catch {
            for change in changes where !change.keepsBody(after: error) {
                if let body = change.storedBody { await base.discardBody(body) }
            }
            throw error
        }
    }

    private func prepare(_ change: MetadataChange, isAtomic: Bool) async throws {
        guard let reference = change.bucket else { return }
        switch change {
        case .deleteBucket: return try await refuse("Deleting the bucket", in: reference)
        case .setBucketVersioning:
            guard try await open(reference) != nil else { return }
            if try await base.bucketUsage(reference, read: .eventual).versionCount == 0 { return }
            return try await refuse("Changing the versioning state", in: reference)
        case .createMultipartUpload, .putPart, .sharePart, .abortMultipartUpload, .setBucketTagging, .setBucketDocument,
            .setBucketLock,
            .rewrapKey, .acknowledgeReleased:
            return
        case .expireObjects: return try await refuse("Expiring objects", in: reference)
        default: break
        }
        let keys = change.objectKeys
        // Any other operation on the whole bucket could miss objects that are still at the source.
        if keys.isEmpty { return try await refuse("This operation", in: reference) }
        guard let bucket = try await open(reference) else { return }
        // What is replaced or deleted unseen, and leaves no version, need not be copied first.
        if bucket.info.versioning == .unversioned {
            switch change {
            case .putObject(let put) where put.conditions.isEmpty: return try await bucket.admit(put.key)
            case .shareObject(let copy) where copy.conditions.isEmpty: return try await bucket.admit(copy.key)
            case .completeMultipartUpload(let end) where end.conditions.isEmpty: return try await bucket.admit(end.upload.key)
            case .deleteObject(let delete) where !isAtomic && delete.conditions.isEmpty && delete.versionID == nil:
                return try await bucket.forget(delete.key, by: reference)
            default: break
            }
        }
        for key in keys {
            do { try await settle(key, in: bucket) } catch let error as EngineError where error.code == .noSuchKey {
                try await bucket.confirmAbsence(of: key)
            }
        }
    }
}
