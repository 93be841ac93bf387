import BodyIdentity
import Crypto
import MetadataState
import NIOCore

/// What a client does with the store.
enum Action {
    enum Condition: Hashable {
        case none
        /// If-None-Match: `*`.
        case absent
        /// If-Match.
        case matches(UInt64)
    }

    case put(KeyedHistory.Object, value: UInt64, condition: Condition)
    case delete(KeyedHistory.Object, condition: Condition)
    case get(KeyedHistory.Object)
    case list(String)
    case deleteAll(bucket: String, keys: [String])
    case beginUpload(KeyedHistory.Object)
    case putPart(Workload.Upload)
    case complete(Workload.Upload)
    /// With a body about as large as a proposal may be.
    case putLarge(byteCount: Int)
    /// Of no interest to the history: it may be acknowledged by the leader alone.
    case putEventually(key: String)
    /// Two objects that always have the same value, in one transaction. Every other time its last change is refused.
    case putPair
    /// An object that has one of two keys, and now and then both.
    case putMoving
    /// Gives it the other key.
    case rename
    /// The change feed forgets some of the past.
    case trimChanges
    /// A change that no history follows, and the errors that it may be answered with.
    case side(MetadataChange, refusals: [EngineError.Code] = [])
    /// The `ControlsOracle` or the `CoordinationOracle` judges it.
    case controlled(MetadataOperation.Payload)
    /// What a node does by itself: nothing has named these bodies for long.
    case abandon([BodyID])
    case createBucket(String)
    case enableVersioning(String)

    var isRead: Bool {
        switch self {
        case .get, .list: true
        case .put, .delete, .deleteAll, .beginUpload, .putPart, .complete, .putLarge, .putEventually, .putPair,
            .putMoving, .rename, .trimChanges, .side, .controlled, .abandon, .createBucket, .enableVersioning:
            false
        }
    }

    /// Whether what it puts may be a large body.
    var putsBody: Bool {
        switch self {
        case .put, .putPart, .putMoving: true
        case .delete, .get, .list, .deleteAll, .beginUpload, .complete, .putLarge, .putEventually, .putPair,
            .rename, .trimChanges, .side, .controlled, .abandon, .createBucket, .enableVersioning:
            false
        }
    }

    // MARK: As an operation

    /// - Parameters:
    ///   - number: what names the operation, and is the value that a put puts.
    ///   - body: that was uploaded for it; nil: it is inline.
    func payload(number: UInt64, body: StoredBody? = nil) -> MetadataOperation.Payload? {
        let content = body.map { VersionBody.stored($0) } ?? .inline(ByteBuffer(integer: number))
        return switch self {
        case .put(let object, _, let condition):
            .change(.putObject(Self.put(object.bucket, object.key, number, content, conditions: Self.conditions(condition))))
        case .delete(let object, let condition):
            .change(.deleteObject(Self.delete(object.bucket, object.key, Self.conditions(condition))))
        case .get, .list: nil
        case .deleteAll(let bucket, let keys):
            .batchOps(keys.map { .deleteObject(Self.delete(bucket, $0, WriteConditions())) })
        case .beginUpload(let object):
            .change(
                .createMultipartUpload(
                    CreateMultipartUpload(
                        bucket: Self.reference(object.bucket), key: Self.key(object.key), attributes: StoredAttributes(),
                        owner: Workload.owner)))
        case .putPart(let upload):
            .change(
                .putPart(
                    PutPart(
                        upload: Self.reference(upload), number: 1, body: content,
                        etag: EntityTag(high: 0, low: number), checksum: nil)))
        case .complete(let upload):
            .change(
                .completeMultipartUpload(
                    CompleteMultipartUpload(
                        upload: Self.reference(upload),
                        parts: upload.part.map { [CompletedPart(number: 1, etag: .tag($0), checksum: nil)] } ?? [])))
        case .putLarge(let byteCount):
            .change(
                .putObject(
                    Self.put(
                        Workload.plainBucket, "large", number,
                        .inline(ByteBuffer(repeating: UInt8(truncatingIfNeeded: number), count: byteCount)))))
        case .putEventually(let key): .change(.putObject(Self.put(Workload.plainBucket, key, number, content)))
        case .putPair:
            .transaction(
                Workload.pair.map { .putObject(Self.put(Workload.plainBucket, $0, number, content)) } + [
                    .checkObject(
                        CheckObject(
                            bucket: Self.reference(Workload.plainBucket), key: Self.key(Workload.pair[0]),
                            conditions: WriteConditions(ifNoneMatch: Self.isRefused(pair: number) ? [.any] : [])))
                ])
        case .putMoving:
            .change(.putObject(Self.put(Workload.versionedBucket, Workload.moving[Int(number % 2)], number, content)))
        case .rename:
            .change(
                .renameObject(
                    RenameObject(
                        bucket: Self.reference(Workload.versionedBucket), source: Self.key(Workload.moving[Int(number % 2)]),
                        destination: Self.key(Workload.moving[Int((number + 1) % 2)]), owner: Workload.owner)))
        // There are no more entries than calls.
        case .trimChanges: .change(.trimChanges(CommitPosition(index: number / 4, offset: 0)))
        case .side(let change, _): .change(change)
        case .controlled(let payload): payload
        case .abandon(let ids): .change(.abandonBodies(ids))
        case .createBucket(let name): .change(.createBucket(CreateBucket(name: name, owner: Workload.owner, location: "")))
        case .enableVersioning(let name):
            .change(.setBucketVersioning(SetBucketVersioning(bucket: Self.reference(name), versioning: .enabled)))
        }
    }

    static func isRefused(pair number: UInt64) -> Bool { number % 2 == 1 }

    private static func put(
        _ bucket: String, _ key: String, _ number: UInt64, _ body: VersionBody,
        conditions: WriteConditions = WriteConditions()
    ) -> PutObject {
        PutObject(
            bucket: reference(bucket), key: self.key(key), body: body,
            etag: EntityTag(high: 0, low: number), owner: Workload.owner, conditions: conditions)
    }

    private static func delete(_ bucket: String, _ key: String, _ conditions: WriteConditions) -> DeleteObject {
        DeleteObject(bucket: reference(bucket), key: self.key(key), owner: Workload.owner, conditions: conditions)
    }

    private static func conditions(_ condition: Condition) -> WriteConditions {
        switch condition {
        case .none: WriteConditions()
        case .absent: WriteConditions(ifNoneMatch: [.any])
        case .matches(let value): WriteConditions(ifMatch: [.tag(EntityTag(high: 0, low: value))])
        }
    }

    static func reference(_ bucket: String) -> BucketReference { BucketReference(name: bucket, requiredOwner: nil) }

    private static func reference(_ upload: Workload.Upload) -> MultipartUploadReference {
        MultipartUploadReference(
            bucket: reference(upload.object.bucket), key: key(upload.object.key), uploadID: upload.id)
    }

    static func key(_ key: String) -> ObjectKey { ObjectKey(validated: Array(key.utf8)) }

    /// The value that an entity tag stands for. Tags of uploads are hashes, of which half is enough.
    static func value(_ etag: EntityTag) -> UInt64 { etag.partCount == 0 ? etag.low : etag.high ^ etag.low }

    /// The tag of an upload is the hash of its parts' tags.
    static func value(ofUploadWith part: EntityTag) -> UInt64 {
        var bytes: [UInt8] = []
        for word in [part.high, part.low] {
            for shift in stride(from: 56, through: 0, by: -8) { bytes.append(UInt8(truncatingIfNeeded: word >> UInt64(shift))) }
        }
        return value(EntityTag(md5: Array(Insecure.MD5.hash(data: bytes)), partCount: 1))
    }
}
