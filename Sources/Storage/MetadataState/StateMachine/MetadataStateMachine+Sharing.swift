import BodyIdentity
import KeyValueStore

/// Copies that use the stored bodies of their source (docs/decisions/0034-shared-copies.md). Quotas count them in full.
extension MetadataStateMachine {
    @inline(never)
    mutating func shareObject(
        _ request: ShareObject, _ context: ChangeContext, _ writer: inout DigestingTransaction<some KeyValueTransaction>,
        _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> MetadataReply {
        let bucket = try bucket(request.bucket, writer)
        try refuse(RecordLimits.violation(request.attributes))
        try refuse(RecordLimits.violation(request.owner))
        try refuse(RecordLimits.violation(request.checksum))
        if let protection = request.protection { try check(protection, in: bucket) }
        let state = try keyState(bucket, request.key, writer)
        try refuse(request.conditions.refusal(state.newest))
        let source = try find(request.source, for: bucket, isEncrypted: request.protection?.isEncrypted ?? false, writer)
        var record = source.record
        guard record.etag.partCount <= request.partCount else { throw .refused(.noSuchVersion) }
        if bucket.controls.isUnderQuota {
            let bytes = try Int(record.size) - replacedSize(state, writer)
            try requireRoom(in: bucket, bytes: bytes, objects: state.object == nil ? 1 : 0, writer)
        }
        record.lease = 0
        if let lease = request.conditions.lease { record.lease = try attachable(lease, state, writer) }

        let content = try adopt(copyOf: source.version, record, into: bucket, store: request.source.copyStore, context, &writer)
        record.flags.subtract([.isNull, .hasToken])
        (record.token, record.owner) = (nil, request.owner)
        (record.attributes, record.checksum) = (request.attributes, request.checksum)
        try protect(&record, as: request.protection, in: bucket, context, writer)
        let versionID = try place(&record, content, over: state, context, &writer, &effects)
        return .put(Self.result(record, versionID, bucket))
    }

    /// Refuses unless a part of an upload in this bucket can use the source's body.
    mutating func requireSharable(
        _ body: VersionBody, of source: SharedSource, for bucket: BucketView, isEncrypted: Bool,
        _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) {
        _ = try find(source, for: bucket, isEncrypted: false, writer)
        guard !isEncrypted, case .stored(let stored, _) = body,
            try writer.read(KeySchema.body(stored.id), in: KeySchema.bodies, BodyReference.decode)?.record.length
                == stored.length
        else { throw .refused(.noSuchVersion) }
        _ = try adopt(stored.id, nil, from: .version, writer)
        try requireInPlace([stored.id], for: bucket, store: source.copyStore, writer)
    }

    /// The proposer has checked this too, but a move may have begun or ended since.
    func requireInPlace(
        _ ids: [BodyID], for bucket: BucketView, store: String?, _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) {
        guard let defaultPlace = outside?.defaultPlace else { return }
        let placement: BucketPlacement? = try writer.record(KeySchema.placement(of: bucket.id))
        let wanted: String? = store ?? (placement?.place ?? defaultPlace).store
        for id in ids {
            guard try requireReference(id, writer).record.copy?.store == wanted, try queuedMove(of: id, writer) == nil else {
                throw .refused(.noSuchVersion)
            }
        }
    }

    private mutating func find(
        _ source: SharedSource, for target: BucketView, isEncrypted: Bool,
        _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> (version: StoredVersion, record: VersionRecord) {
        guard let bucket = try loadBucket(source.bucket, writer)?.view, bucket.owner.utf8.elementsEqual(target.owner.utf8)
        else { throw .refused(.noSuchVersion) }
        let state = try keyState(bucket, source.key, writer)
        guard let version = try version(source.versionID, state, writer), version.revision == source.revision,
            version.head.flags.isDisjoint(with: [.isDeleteMarker, .isExternal]),
            let record = try writer.read(version.key, in: KeySchema.objects, VersionRecord.decode)?.record,
            (record.protection?.isEncrypted ?? false) == isEncrypted
        else { throw .refused(.noSuchVersion) }
        return (version, record)
    }
}
