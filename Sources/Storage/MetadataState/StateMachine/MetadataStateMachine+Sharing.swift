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
        if bucket.controls.isUnderQuota {
            let bytes = try Int(record.size) - replacedSize(state, writer)
            try requireRoom(in: bucket, bytes: bytes, objects: state.object == nil ? 1 : 0, writer)
        }
        record.lease = 0
        if let lease = request.conditions.lease { record.lease = try attachable(lease, state, writer) }

        let content = try adopt(contentOf: source.version, record, in: source.bucket, context, &writer)
        record.flags.subtract([.isNull, .hasToken])
        (record.token, record.owner) = (nil, request.owner)
        (record.attributes, record.checksum) = (request.attributes, request.checksum)
        try protect(&record, as: request.protection, in: bucket, context, writer)
        // `place` releases what it replaces before it counts the new version. If that is the source, its bodies must be held
        // meanwhile. A list has counted the new version already.
        var held: [BodyID] = []
        if source.version.head.isNull, source.bucket.id == bucket.id, request.source.key == request.key, content.link == nil {
            held = record.bodyID.map { [$0] } ?? content.manifest?.parts.compactMap(\.record.storedBodyID) ?? []
        }
        for id in held { try share(id, &writer) }
        let versionID = try place(&record, content, over: state, context, &writer, &effects)
        for id in held { try removeReference(to: id, &writer, &effects) }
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
    }

    private mutating func find(
        _ source: SharedSource, for target: BucketView, isEncrypted: Bool,
        _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> (bucket: BucketView, version: StoredVersion, record: VersionRecord) {
        guard let bucket = try loadBucket(source.bucket, writer)?.view, bucket.owner.utf8.elementsEqual(target.owner.utf8)
        else { throw .refused(.noSuchVersion) }
        let state = try keyState(bucket, source.key, writer)
        guard let version = try version(source.versionID, state, writer), version.revision == source.revision,
            version.head.flags.isDisjoint(with: [.isDeleteMarker, .isExternal]),
            let record = try writer.read(version.key, in: KeySchema.objects, VersionRecord.decode)?.record,
            (record.protection?.isEncrypted ?? false) == isEncrypted
        else { throw .refused(.noSuchVersion) }
        return (bucket, version, record)
    }
}
