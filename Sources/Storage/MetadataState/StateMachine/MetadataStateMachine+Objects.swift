import BodyIdentity
import KeyValueStore
import NIOCore

extension MetadataStateMachine {
    mutating func putObject(
        _ request: PutObject, _ context: ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> MetadataReply {
        let bucket = try bucket(request.bucket, writer)
        try refuse(RecordLimits.violation(request.attributes))
        try refuse(RecordLimits.violation(request.owner))
        try refuse(RecordLimits.violation(request.checksum))
        let isEncrypted = request.protection?.isEncrypted ?? false
        try refuse(RecordLimits.violation(request.body, isEncrypted: isEncrypted))
        if let protection = request.protection { try check(protection, in: bucket) }
        let size = isEncrypted ? try plaintextSize(of: request.body) : request.body.byteCount
        let state = try keyState(bucket, request.key, writer)
        try refuse(request.conditions.refusal(state.newest))
        try requireUnreferenced(request.body, writer)
        if bucket.controls.isUnderQuota {
            let bytes = Int(size) - (try replacedSize(state, writer))
            try requireRoom(in: bucket, bytes: bytes, objects: state.object == nil ? 1 : 0, writer)
        }

        var record = VersionRecord(
            flags: [], modifiedMilliseconds: context.timestamp, size: size, etag: request.etag,
            checksum: request.checksum, owner: request.owner, attributes: request.attributes, bodyHash: 0, bodyID: nil)
        if let lease = request.conditions.lease { record.lease = try attachable(lease, state, writer) }
        if request.protection !== nil || bucket.controls.hasDeadlines {
            try protect(&record, as: request.protection, in: bucket, context, writer)
        }
        switch request.body {
        case .inline(let bytes):
            if bytes.readableBytes > 0 {
                record.flags.insert(.hasInline)
                record.bodyHash = unsafe bytes.withUnsafeReadableBytes { unsafe BodyHash.hash($0) }
            }
        case .external(let description, _):
            record.flags.formUnion([.hasInline, .isExternal])
            record.bodyHash = unsafe description.withUnsafeReadableBytes { unsafe BodyHash.hash($0) }
        case .stored(let stored, _):
            record.flags.insert(.hasSingleBody)
            record.bodyID = stored.id
        }
        // See `needsNoMeter`.
        let weighs = isMetering && bucket.controls.isUnderQuota && writer.meter === nil
        let meters = weighs && !state.isSimpleToReplace
        if meters { try startMeter(in: bucket.name, &writer) }
        let versionID = try place(
            &record, NewContent(inlineBytes: request.body), over: state, weighs: weighs && !meters, context, &writer, &effects)
        if meters { try settleMeter(&writer) }
        // `result` would copy the whole record.
        return .put(
            PutObjectResult(
                versionID: versionID, etag: request.etag, size: size, lastModifiedMilliseconds: record.modifiedMilliseconds,
                checksum: request.checksum, bucketVersioning: bucket.versioning, revision: record.revision))
    }

    static func result(_ record: borrowing VersionRecord, _ versionID: ObjectVersionID, _ bucket: BucketView) -> PutObjectResult
    {
        PutObjectResult(
            versionID: versionID, etag: record.etag, size: record.size,
            lastModifiedMilliseconds: record.modifiedMilliseconds, checksum: record.checksum,
            bucketVersioning: bucket.versioning, revision: record.revision)
    }

    /// Hides the object or removes it, or removes the version that is named.
    mutating func deleteObject(
        _ request: DeleteObject, _ context: ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> MetadataReply {
        let bucket = try bucket(request.bucket, writer)
        try refuse(RecordLimits.violation(request.owner))
        let state = try keyState(bucket, request.key, writer)
        if let versionID = request.versionID {
            return try deleteVersion(versionID, request, state, context, &writer, &effects)
        }
        try refuse(request.conditions.refusal(state.newest))
        return .deleted(try hide(state, owner: request.owner, context, &writer, &effects))
    }

    /// Puts a delete marker above the versions of a key, or removes the object where there are none.
    mutating func hide(
        _ state: KeyState, owner: Owner, _ context: ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> DeleteObjectResult {
        if state.bucket.versioning == .unversioned {
            var result = DeleteObjectResult(versionID: nil, isDeleteMarker: false)
            if let newest = state.newest { result.revision = try remove(newest, from: state, context, &writer, &effects) }
            return result
        }
        var marker = VersionRecord(
            flags: .isDeleteMarker, modifiedMilliseconds: try time(in: state.bucket, context, writer), size: 0,
            etag: EntityTag(high: 0, low: 0),
            checksum: nil, owner: owner, attributes: StoredAttributes(), bodyHash: 0, bodyID: nil)
        let versionID = try place(&marker, NewContent(), over: state, context, &writer, &effects)
        return DeleteObjectResult(versionID: versionID, isDeleteMarker: true, revision: marker.revision)
    }

    private mutating func deleteVersion(
        _ versionID: ObjectVersionID, _ request: DeleteObject, _ state: KeyState, _ context: ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> MetadataReply {
        let named = try version(versionID, state, writer)
        // The conditions are about the version to be removed.
        try refuse(request.conditions.refusal(named))
        if let named, try isLocked(named, request.release ?? LockRelease(), context, writer) { throw .refused(.objectLocked) }

        var revision: UInt64 = 0
        if let named { revision = try remove(named, from: state, context, &writer, &effects) }
        return .deleted(
            DeleteObjectResult(
                versionID: state.bucket.versioning == .unversioned ? nil : versionID,
                isDeleteMarker: named?.head.isDeleteMarker ?? false, revision: revision))
    }

    /// Replaces the attributes of the newest version where that makes no new version.
    mutating func updateMetadata(
        _ request: UpdateObjectMetadata, _ context: ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> MetadataReply {
        let bucket = try bucket(request.bucket, writer)
        try refuse(RecordLimits.violation(request.attributes))
        guard bucket.versioning != .enabled else {
            throw .refused(.invalidArgument, "with versioning enabled a copy makes a new version")
        }
        let state = try keyState(bucket, request.key, writer)
        try refuse(request.conditions.refusal(state.newest))
        guard let object = state.object else { throw .refused(Self.absence(state)) }
        guard object.head.isNull else {
            throw .refused(.invalidArgument, "the newest version has an id: a copy makes the null version")
        }
        guard object.head.etag == request.expectedETag else {
            throw .refused(EngineError(.preconditionFailed, "the object has been replaced").about(object))
        }
        guard let stored = try writer.read(object.key, in: KeySchema.objects, VersionRecord.decode) else {
            throw .damaged("VersionRecord", "it cannot be read again")
        }

        var record = stored.record
        record.attributes = request.attributes
        if request.keepsTags {
            record.attributes.tags = stored.record.attributes.tags
            try refuse(RecordLimits.violation(record.attributes))
        }
        (record.modifiedMilliseconds, record.backdatingMilliseconds) = (try time(in: bucket, context, writer), 0)
        record.revision = nextRevision(context)
        writer.put(record.encode(), for: object.key, in: KeySchema.objects, replacing: object.contribution)
        keep(
            .metadataChanged, of: bucket, context, key: request.key.bytes, versionID: .null, version: ChangedVersion(record),
            &writer)
        return .put(Self.result(record, .null, bucket))
    }

    mutating func checkObject(
        _ request: CheckObject, _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> MetadataReply {
        let bucket = try bucket(request.bucket, writer)
        let state = try keyState(bucket, request.key, writer)
        try refuse(request.conditions.refusal(state.newest))
        if let expected = request.versionID {
            let id = state.newest.map { $0.head.flags.versionID(at: $0.position) }
            guard id == expected else {
                throw .refused(EngineError(.preconditionFailed, "the newest version is another one").about(state.object))
            }
        }
        if request.tags.isEmpty, request.mayHaveMoreTags { return .done }
        guard let object = state.object else { throw .refused(Self.absence(state)) }
        let tags = try writer.read(object.key, in: KeySchema.objects, VersionRecord.decode)?.record.attributes.tags ?? []
        guard request.tags.allSatisfy(tags.contains), request.mayHaveMoreTags || tags.count == request.tags.count else {
            throw .refused(EngineError(.preconditionFailed, "the tags are others").about(object))
        }
        return .done
    }

    static func absence(_ state: KeyState) -> EngineError {
        EngineError(
            .noSuchKey, deleteMarker: state.newest.map { $0.head.flags.versionID(at: $0.position) },
            lastModifiedMilliseconds: state.newest?.head.modifiedMilliseconds)
    }
}
