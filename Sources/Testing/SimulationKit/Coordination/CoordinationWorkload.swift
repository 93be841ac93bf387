import MetadataState
import NIOCore

/// Draws one write for a bucket of the `CoordinatedState`. It chooses from what is committed, which others change before it arrives.
struct CoordinationWorkload {
    private static let keys = ["0", "1", "2", "3"]
    private static let owner = CoordinatedState.owner

    private let state: CoordinatedState
    private let name: String
    private let firstSize: Int
    private var random: SeededRandom

    /// - Parameter now: descriptions are shared and used again for a while, and then never more.
    init(_ state: CoordinatedState, now: UInt64, random: SeededRandom) {
        (self.state, firstSize, self.random) = (state, 1 + Int(now / 100_000), random)
        name = self.random.pick(CoordinatedState.names)
    }

    static func lease(_ id: UInt64) -> LeaseReference { LeaseReference(id, account: owner.canonicalID, holder: "") }

    /// Of an empty object in the flat bucket.
    static func put(_ key: String, value: UInt64, _ conditions: WriteConditions = WriteConditions()) -> MetadataChange {
        .putObject(
            PutObject(
                bucket: Action.reference(CoordinatedState.flatBucket), key: Action.key(key), body: .inline(ByteBuffer()),
                etag: EntityTag(high: 0, low: value), owner: owner, conditions: conditions))
    }

    private var reference: BucketReference { Action.reference(name) }

    mutating func draw() -> MetadataOperation.Payload {
        guard let bucket = state.buckets.first(where: { $0.name == name }) else {
            return .change(CreateBucket(name: name, owner: Self.owner, location: "").change)
        }
        if name == CoordinatedState.layeredBucket, random.chance(1, in: bucket.record.versioning == .enabled ? 20 : 3) {
            let versioning: BucketVersioning = bucket.record.versioning == .enabled ? .suspended : .enabled
            return .change(SetBucketVersioning(bucket: reference, versioning: versioning).change)
        }
        switch random.next(below: 14) {
        case 0..<4: return .change(put())
        case 4..<7: return .change(delete(bucket))
        case 7: return .change(RenameObject(bucket: reference, source: key(), destination: key(), owner: Self.owner).change)
        case 8:
            let tags = [ResourceTag(key: "time", value: "\(firstSize)")]
            return .change(SetObjectTagging(bucket: reference, key: key(), versionID: nil, tags: tags).change)
        case 9: return .transaction([put(), delete(bucket), put()])
        case 10:
            let attributes = StoredAttributes(contentType: "time/\(firstSize)")
            return .change(SetObjectAttributes(bucket: reference, key: key(), attributes: attributes).change)
        case 11:
            let deletion = DeleteObject(bucket: reference, key: key(), owner: Self.owner).change
            let prefix: [UInt8] = random.chance(1, in: 4) ? [] : key().bytes
            guard let check = try? CheckEmpty(bucket: reference, prefix: prefix) else {
                preconditionFailure("the keys are short")
            }
            return .transaction([deletion, check.change])
        default: return .change(upload(bucket))
        }
    }

    private mutating func key() -> ObjectKey { Action.key(random.pick(Self.keys)) }

    private mutating func etag() -> EntityTag {
        var etag = EntityTag(high: 0, low: random.next())
        if random.chance(1, in: 8) { etag.lengthen(1, random.next()) }
        return etag
    }

    private mutating func body() -> VersionBody {
        let size = firstSize + random.next(below: 6)
        return .external(description: ByteBuffer(string: "body \(size)"), length: UInt64(size))
    }

    private mutating func put() -> MetadataChange {
        let key = key()
        var conditions = WriteConditions()
        if random.chance(2, in: 3) { conditions.lease = state.leases.prefix(2).randomElement(using: &random).map(Self.lease) }
        if random.chance(1, in: 3) { conditions.ifRevision = state.objects["\(name)/\(key)"]?.revision ?? 0 }
        return .putObject(
            PutObject(bucket: reference, key: key, body: body(), etag: etag(), owner: Self.owner, conditions: conditions))
    }

    private mutating func delete(_ bucket: ControlledState.Bucket) -> MetadataChange {
        let key = key()
        let id = random.chance(3, in: 4) ? bucket["\(key)"].prefix(2).randomElement(using: &random)?.id : nil
        return DeleteObject(bucket: reference, key: key, versionID: id, owner: Self.owner).change
    }

    private mutating func upload(_ bucket: ControlledState.Bucket) -> MetadataChange {
        guard let upload = bucket.uploads.first else {
            return CreateMultipartUpload(bucket: reference, key: key(), attributes: StoredAttributes(), owner: Self.owner)
                .change
        }
        let named = MultipartUploadReference(bucket: reference, key: Action.key(upload.key), uploadID: upload.id)
        guard let part = upload.parts.first, random.chance(1, in: 2) else {
            let number = random.pick(ControlledState.partNumbers)
            return .putPart(PutPart(upload: named, number: number, body: body(), etag: etag(), checksum: nil))
        }
        if random.chance(1, in: 4) { return .abortMultipartUpload(named) }
        let parts = [CompletedPart(number: .init(part.number), etag: .tag(part.record.etag), checksum: nil)]
        return CompleteMultipartUpload(upload: named, parts: parts).change
    }
}
