import KeyValueStore

/// Tags of objects stand in the versions' records, those of buckets in records of their own.
extension MetadataStateMachine {
    mutating func setObjectTagging(
        _ request: SetObjectTagging, _ context: ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> MetadataReply {
        let bucket = try bucket(request.bucket, writer)
        try refuse(RecordLimits.violation(request.tags))
        return try change(.tagsChanged, bucket, request.key, request.versionID, context, &writer) { record in
            record.attributes.tags = request.tags
        }
    }

    /// Sets whom else an object's owner lets use it, if the version is still whose the caller saw, and open to the same.
    mutating func setObjectACL(
        _ request: SetObjectACL, _ context: ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> MetadataReply {
        let bucket = try bucket(request.bucket, writer)
        return try change(.accessControlListChanged, bucket, request.key, request.versionID, context, &writer) {
            record throws(ApplyStop) in
            guard record.owner.canonicalID == request.expectedOwner, record.attributes.accessControlList == request.expected
            else { throw .refused(EngineError.accessChanged) }
            record.attributes.accessControlList = request.accessControlList
        }
    }

    /// Changes what is said about a version, and makes no new one.
    mutating func change(
        _ kind: ChangeRecord.Kind, _ bucket: BucketView, _ key: ObjectKey, _ versionID: ObjectVersionID?,
        _ context: ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>,
        _ body: (inout VersionRecord) throws(ApplyStop) -> Void
    ) throws(ApplyStop) -> MetadataReply {
        let version = try existingVersion(versionID, try keyState(bucket, key, writer), writer)
        guard let stored = try writer.read(version.key, in: KeySchema.objects, VersionRecord.decode) else {
            throw .damaged("VersionRecord", "it cannot be read again")
        }
        var record = stored.record
        try body(&record)
        // With the rest of what the object has, which was within the limits before.
        try refuse(RecordLimits.violation(record.attributes))

        let id = version.head.flags.versionID(at: version.position)
        record.revision = nextRevision(context)
        writer.put(record.encode(), for: version.key, in: KeySchema.objects, replacing: version.contribution)
        keep(kind, of: bucket, context, key: key.bytes, versionID: id, version: ChangedVersion(record), &writer)
        return .put(Self.result(record, id, bucket))
    }

    func existingVersion(
        _ versionID: ObjectVersionID?, _ state: KeyState, _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> StoredVersion {
        guard let versionID else {
            guard let object = state.object else { throw .refused(Self.absence(state)) }
            return object
        }
        guard let named = try version(versionID, state, writer) else { throw .refused(.noSuchVersion) }
        guard !named.head.isDeleteMarker else {
            throw .refused(
                EngineError(
                    .deleteMarker, deleteMarker: versionID, lastModifiedMilliseconds: named.head.modifiedMilliseconds))
        }
        return named
    }

    mutating func setBucketTagging(
        _ request: SetBucketTagging, _ context: ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> MetadataReply {
        let bucket = try bucket(request.bucket, writer)
        try refuse(RecordLimits.violation(request.tags))
        let key = KeySchema.bucketTags(bucket.id)
        let old = try writer.read(key, in: KeySchema.system, BucketTagsRecord.decode)
        if let expected = request.expected, !expected.elementsEqual(old?.record.tags ?? [], by: { $0.isSame(as: $1) }) {
            throw .refused(.preconditionFailed, "the bucket has other tags")
        }

        if !request.tags.isEmpty {
            writer.put(
                BucketTagsRecord(tags: request.tags).encode(), for: key, in: KeySchema.system, replacing: old?.contribution)
        } else if let old {
            writer.delete(key, in: KeySchema.system, removing: old.contribution)
        }
        keepSettingsChange(of: bucket, affectsAccess: false, context, &writer)
        return .done
    }
}
