import KeyValueStore

extension MetadataStateMachine {
    /// A new version is made as in a rename: it shares the body and its data key, and leaves the lock with the old version.
    @inline(never)
    mutating func setAttributes(
        _ request: SetObjectAttributes, _ context: ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> MetadataReply {
        let bucket = try bucket(request.bucket, writer)
        try refuse(RecordLimits.violation(request.attributes))
        let state = try keyState(bucket, request.key, writer)
        try refuse(request.conditions.refusal(state.newest))
        guard let object = state.object else { throw .refused(Self.absence(state)) }
        guard request.expected.matches(object.head.etag) else {
            throw .refused(EngineError(.preconditionFailed, "the object has been replaced").about(object))
        }
        if bucket.versioning != .enabled, object.head.isNull {
            let update = UpdateObjectMetadata(
                bucket: request.bucket, key: request.key, expectedETag: object.head.etag, attributes: request.attributes,
                keepsTags: request.keepsTags)
            return try updateMetadata(update, context, &writer)
        }

        guard var record = try writer.read(object.key, in: KeySchema.objects, VersionRecord.decode)?.record else {
            throw .damaged("VersionRecord", "it cannot be read again")
        }
        let tags = record.attributes.tags
        record.attributes = request.attributes
        if request.keepsTags { record.attributes.tags = tags }
        try refuse(RecordLimits.violation(record.attributes))
        guard spent.copiedByteCount < MetadataOperation.transactionByteCountMax else {
            throw .refused(.limitExceeded, "the new versions of one transaction can copy at most 7 MiB of small bodies")
        }
        if bucket.controls.isUnderQuota {
            let bytes = try Int(object.head.size) - replacedSize(state, writer)
            try requireRoom(in: bucket, bytes: bytes, objects: 0, writer)
        }
        let content = try adopt(contentOf: object, record, in: bucket, context, &writer)
        spent.copiedByteCount += Int(content.inlineBytes?.byteCount ?? 0)
        record.flags.subtract([.isNull, .hasToken])
        record.token = nil
        let wanted = ObjectProtection(encryption: record.protection?.encryption)
        try protect(&record, as: wanted, in: bucket, context, writer)
        try includeInJob(object, of: bucket, context, &writer, &effects)
        var copying = context
        copying.cause?.means = .copy
        let versionID = try place(&record, content, over: state, copying, &writer, &effects)
        try passOnMoves(of: object, to: state, content, context, &writer)
        return .put(Self.result(record, versionID, bucket))
    }
}
