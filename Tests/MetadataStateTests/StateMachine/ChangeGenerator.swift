import BodyIdentity
import MetadataState
import NIOCore
import RandomTestKit

/// Makes changes that mostly make sense for the state that a model is in, and sometimes do not.
struct ChangeGenerator {
    var random: SplitMix64
    private var bodySequence: UInt64 = 0
    /// Where the documents of the buckets were changed last.
    private var documented: [String: CommitPosition] = [:]
    private var accessVersion: CommitPosition?

    /// Few, so that things meet; with prefixes of each other, a zero byte, and the characters around the delimiter.
    static let keys = ["a", "a\0", "a\0b", "a/b", "a-b", "ключ"].map { ObjectKey(validated: Array($0.utf8)) }
    private static let inlineSizes = [0, 1, EmbeddedBytes.byteCountMax + 1]
    static let buckets = ["one", "two"]
    static let accessKeys = ["a", "a/b", "b"]
    static let cursors = ["", "a", "a/b"]
    static let owners = ["owner-id", "stranger-id"].map { Owner(canonicalID: $0, displayName: $0) }
    private static let minimalPart: UInt64 = 5 * 1024 * 1024

    init(seed: UInt64) { random = SplitMix64(seed: seed) }

    mutating func payload(_ model: MetadataModel) -> MetadataOperation.Payload {
        guard random.chance(1, in: 6) else { return .change(change(model)) }
        let count = random.below(5)
        let changes = (0..<count).map { _ in change(model) }
        return random.chance(1, in: 2) ? .transaction(changes) : .batchOps(changes)
    }

    mutating func change(_ model: MetadataModel) -> MetadataChange {
        documented = model.buckets.compactMapValues(\.documented)
        accessVersion = model.accessVersion
        return switch random.below(100) {
        case 0..<8: createBucket()
        case 8..<10: .deleteBucket(DeleteBucket(bucket: reference()))
        case 10..<15: setVersioning()
        case 15..<39: putObject(model)
        case 39..<42: .setBucketTagging(SetBucketTagging(bucket: reference(), tags: tags()))
        case 42..<51: deleteObject(model)
        case 51..<56: renameObject()
        case 56..<60: setObjectTagging(model)
        case 60, 61: setObjectACL(model)
        case 62..<67: updateMetadata(model)
        case 67..<73: createUpload()
        case 73..<87: putPart(model)
        case 87: changeAccess()
        case 88..<96: complete(model)
        case 96: abandonBodies()
        case 97: setDocument()
        case 98: follow(model)
        default: .abortMultipartUpload(upload(model))
        }
    }

    // MARK: Buckets

    private mutating func reference() -> BucketReference {
        var reference = referenceForAnybody()
        if random.chance(1, in: 8) { reference.access = expectedAccess() }
        return reference
    }

    /// Mostly the present version of the access records.
    private mutating func expectedAccess() -> CommitPosition? {
        random.chance(1, in: 4) ? CommitPosition(index: UInt64(random.below(50)), offset: 0) : accessVersion
    }

    private mutating func changeAccess() -> MetadataChange {
        let changes = (0..<random.below(3)).map { _ in
            AccessChange(key: random.pick(Self.accessKeys), value: random.pick([nil, [], [1, 2, 3]]))
        }
        return .changeAccess(ChangeAccess(expected: expectedAccess(), changes: changes))
    }

    private mutating func referenceForAnybody() -> BucketReference {
        let name = random.pick(Self.buckets)
        if random.chance(1, in: 4) {
            return BucketReference(name: name, requiredOwner: random.pick(Self.owners).canonicalID)
        }
        if random.chance(1, in: 8) {
            let earlier = CommitPosition(index: UInt64(random.below(50)), offset: 0)
            return BucketReference(name: name, documents: documented[name] ?? earlier)
        }
        return BucketReference(name: name, requiredOwner: nil)
    }

    /// Removes one as often as it sets one.
    private mutating func setDocument() -> MetadataChange {
        .setBucketDocument(
            SetBucketDocument(
                bucket: reference(), kind: random.pick([.policy, .cors]), bytes: random.pick([[], Array("text".utf8)])))
    }

    private mutating func createBucket() -> MetadataChange {
        var documents = BucketDocuments()
        if random.chance(1, in: 4) { documents[.ownershipControls] = [1] }
        return .createBucket(
            CreateBucket(
                name: random.pick(Self.buckets), owner: random.pick(Self.owners), location: "here", documents: documents))
    }

    private mutating func setVersioning() -> MetadataChange {
        let versioning: BucketVersioning = random.pick([.unversioned, .enabled, .enabled, .suspended, .suspended])
        return .setBucketVersioning(SetBucketVersioning(bucket: reference(), versioning: versioning))
    }

    // MARK: Objects

    private mutating func tags() -> [ResourceTag] {
        (0..<random.below(3)).map { _ in ResourceTag(key: random.pick(["a", "b"]), value: random.pick(["", "é", "e\u{301}"])) }
    }

    /// `nil`, or mostly one that is there.
    private mutating func versionID(_ model: MetadataModel, of key: ObjectKey, in bucket: BucketReference) -> ObjectVersionID? {
        guard random.chance(3, in: 5) else { return nil }
        let known = (model.buckets[bucket.name]?.versions[key] ?? []).map(\.id)
        let strange = [ObjectVersionID.null, .version(CommitPosition(index: UInt64(random.below(50)), offset: 0))]
        return random.pick(known.isEmpty || random.chance(1, in: 5) ? strange : known)
    }

    private mutating func setObjectTagging(_ model: MetadataModel) -> MetadataChange {
        let bucket = reference()
        let key = random.pick(Self.keys)
        return .setObjectTagging(
            SetObjectTagging(bucket: bucket, key: key, versionID: versionID(model, of: key, in: bucket), tags: tags()))
    }

    /// Mostly of the newest version, whose owner and list it knows.
    private mutating func setObjectACL(_ model: MetadataModel) -> MetadataChange {
        let bucket = reference()
        let key = random.pick(Self.keys)
        let seen = model.buckets[bucket.name]?.versions[key]?.first
        return .setObjectACL(
            SetObjectACL(
                bucket: bucket, key: key, versionID: random.chance(1, in: 4) ? versionID(model, of: key, in: bucket) : seen?.id,
                expectedOwner: seen?.owner ?? "", expected: random.chance(1, in: 5) ? "other" : seen?.accessControlList ?? "",
                accessControlList: accessControlList()))
    }

    private mutating func accessControlList() -> String { random.pick(["", "one", "two"]) }

    private mutating func etag() -> EntityTag { EntityTag(high: 9, low: UInt64(random.below(3))) }

    private mutating func match() -> ETagMatch { random.pick([.any, .foreign, .tag(etag())]) }

    private mutating func conditions() -> WriteConditions {
        var conditions = WriteConditions()
        if random.chance(1, in: 8) { conditions.ifMatch = [match(), match()] }
        if random.chance(1, in: 8) { conditions.ifNoneMatch = [match()] }
        if random.chance(1, in: 20) { conditions.ifMatchSize = UInt64(random.below(3)) }
        if random.chance(1, in: 20) { conditions.ifMatchLastModifiedMilliseconds = 1000 * UInt64(random.below(300)) }
        return conditions
    }

    /// Small bodies in one of three sizes (one of them empty), or a stored one: of a new body, or (wrongly) of one in use.
    private mutating func body(_ model: MetadataModel, length: UInt64 = 150_000) -> VersionBody {
        if random.chance(2, in: 3) {
            return .inline(ByteBuffer(repeating: UInt8(random.below(256)), count: Self.inlineSizes[random.below(3)]))
        }
        if random.chance(1, in: 12), let used = model.bodiesInUse.sorted().first {
            return .stored(StoredBody(id: used, length: length))
        }
        return newBody(length: length)
    }

    private mutating func newBody(length: UInt64) -> VersionBody {
        bodySequence += 1
        return .stored(StoredBody(id: BodyID(origin: 1, sequence: bodySequence), length: length))
    }

    /// Some that are in use, some that were, some that are about to be.
    private mutating func abandonBodies() -> MetadataChange {
        .abandonBodies(
            (0..<random.below(4)).map { _ in
                BodyID(origin: 1, sequence: UInt64(random.below(Int(bodySequence) + 4)))
            })
    }

    private mutating func putObject(_ model: MetadataModel) -> MetadataChange {
        var attributes = StoredAttributes(
            contentType: random.pick([nil, "a/b", "c/d"]),
            userMetadata: random.chance(1, in: 3) ? [MetadataField(name: "name", value: "value")] : [],
            tags: random.chance(1, in: 4) ? tags() : [])
        attributes.accessControlList = accessControlList()
        return .putObject(
            PutObject(
                bucket: reference(), key: random.pick(Self.keys), body: body(model), etag: etag(), attributes: attributes,
                owner: random.pick(Self.owners), conditions: conditions()))
    }

    private mutating func deleteObject(_ model: MetadataModel) -> MetadataChange {
        let bucket = reference()
        let key = random.pick(Self.keys)
        return .deleteObject(
            DeleteObject(
                bucket: bucket, key: key, versionID: versionID(model, of: key, in: bucket), owner: random.pick(Self.owners),
                conditions: conditions()))
    }

    private mutating func renameObject() -> MetadataChange {
        let token = IdempotencyToken(high: 0, low: UInt64(random.below(3)), parameters: UInt64(random.below(2)))
        return .renameObject(
            RenameObject(
                bucket: reference(), source: random.pick(Self.keys), destination: random.pick(Self.keys),
                owner: random.pick(Self.owners), sourceConditions: conditions(), conditions: conditions(),
                emptiedPrefix: random.chance(1, in: 4) ? random.pick(Self.keys).bytes : [],
                token: random.chance(1, in: 3) ? token : nil))
    }

    private mutating func updateMetadata(_ model: MetadataModel) -> MetadataChange {
        let bucket = reference()
        let key = random.pick(Self.keys)
        let seen = model.buckets[bucket.name]?.versions[key]?.first?.etag
        var attributes = StoredAttributes(contentType: random.pick([nil, "e/f"]), tags: tags())
        attributes.accessControlList = accessControlList()
        if random.chance(1, in: 2) {
            return .setAttributes(
                SetObjectAttributes(
                    bucket: bucket, key: key, expected: random.chance(1, in: 5) ? match() : .any, attributes: attributes,
                    keepsTags: random.chance(1, in: 2), conditions: conditions()))
        }
        return .updateMetadata(
            UpdateObjectMetadata(
                bucket: bucket, key: key, expectedETag: random.chance(1, in: 5) ? etag() : seen ?? etag(),
                attributes: attributes,
                keepsTags: random.chance(1, in: 2), conditions: conditions()))
    }

    private mutating func check(_ model: MetadataModel) -> MetadataChange {
        let bucket = reference()
        let key = random.pick(Self.keys)
        if random.chance(1, in: 3), let check = try? CheckEmpty(bucket: bucket, prefix: key.bytes) { return check.change }
        return .checkObject(
            CheckObject(
                bucket: bucket, key: key, versionID: versionID(model, of: key, in: bucket), tags: tags(),
                mayHaveMoreTags: random.chance(3, in: 4), conditions: conditions()))
    }

    private mutating func follow(_ model: MetadataModel) -> MetadataChange {
        switch random.below(4) {
        case 0, 1: check(model)
        case 2: trimChanges(model)
        default:
            .setCursor(SetCursor(name: random.pick(Self.cursors), position: random.pick([nil] + model.changes.map(\.position))))
        }
    }

    private mutating func trimChanges(_ model: MetadataModel) -> MetadataChange {
        let positions = model.changes.map(\.position) + [CommitPosition(index: 1000, offset: 0)]
        return .trimChanges(random.pick(positions))
    }

    // MARK: Multipart

    private mutating func createUpload() -> MetadataChange {
        .createMultipartUpload(
            CreateMultipartUpload(
                bucket: reference(), key: random.pick(Self.keys),
                attributes: StoredAttributes(contentType: random.pick([nil, "a/b"]), tags: tags()),
                owner: random.pick(Self.owners)))
    }

    private mutating func upload(_ model: MetadataModel) -> MultipartUploadReference {
        let bucket = reference()
        let uploads = (model.buckets[bucket.name]?.uploads ?? [:]).sorted { $0.key.position < $1.key.position }
        guard !uploads.isEmpty, random.chance(9, in: 10) else {
            let id = UploadID(position: CommitPosition(index: UInt64(random.below(50)), offset: 0))
            return MultipartUploadReference(bucket: bucket, key: random.pick(Self.keys), uploadID: id)
        }
        let chosen = random.pick(uploads)
        let key = random.chance(1, in: 15) ? random.pick(Self.keys) : chosen.value.key
        return MultipartUploadReference(bucket: bucket, key: key, uploadID: chosen.key)
    }

    private mutating func putPart(_ model: MetadataModel) -> MetadataChange {
        let body = random.chance(1, in: 4) ? body(model) : newBody(length: Self.minimalPart + UInt64(random.below(3)))
        let number = random.chance(1, in: 25) ? random.pick([0, 10_001]) : UInt16(1 + random.below(4))
        return .putPart(
            PutPart(upload: upload(model), number: number, body: body, etag: etag(), checksum: nil))
    }

    private mutating func complete(_ model: MetadataModel) -> MetadataChange {
        // Sometimes one that was completed already comes again.
        if random.chance(1, in: 4), let again = completedUpload(model) { return .completeMultipartUpload(again) }
        let upload = upload(model)
        let parts = (model.buckets[upload.bucket.name]?.uploads[upload.uploadID]?.parts ?? [:]).sorted { $0.key < $1.key }
        var named = parts.map { CompletedPart(number: $0.key, etag: .tag($0.value.etag), checksum: nil) }
        if random.chance(1, in: 3) { named.removeAll { _ in random.chance(1, in: 3) } }
        if random.chance(1, in: 12) { named.append(CompletedPart(number: 2, etag: match(), checksum: nil)) }
        if random.chance(1, in: 20) { named.reverse() }
        let size = parts.reduce(0) { $0 + $1.value.size }
        return .completeMultipartUpload(
            CompleteMultipartUpload(
                upload: upload, parts: named, expectedSize: random.chance(1, in: 6) ? size : nil, conditions: conditions()))
    }

    private mutating func completedUpload(_ model: MetadataModel) -> CompleteMultipartUpload? {
        let bucket = reference()
        let key = random.pick(Self.keys)
        let versions = model.buckets[bucket.name]?.versions[key] ?? []
        guard let version = versions.first(where: { $0.upload != nil }), let upload = version.upload else { return nil }
        var parts = version.parts
        if random.chance(1, in: 4) { parts[0].etag = .tag(etag()) }
        if random.chance(1, in: 4) { parts.removeLast() }
        return CompleteMultipartUpload(
            upload: MultipartUploadReference(bucket: bucket, key: key, uploadID: upload), parts: parts)
    }
}
