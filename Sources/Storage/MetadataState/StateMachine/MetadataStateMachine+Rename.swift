import KeyValueStore

/// RenameObject: the newest version of one key becomes that of another. Stored bodies stay where they are; what names them changes.
extension MetadataStateMachine {
    /// Keys that are looked at to see whether a prefix is empty. Delete markers may hide as many as there are.
    package static let emptiedKeyCountMax = 10 * MetadataOperation.batchCountMax

    mutating func renameObject(
        _ request: RenameObject, _ context: ChangeContext, _ writer: inout DigestingTransaction<some KeyValueTransaction>,
        _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> MetadataReply {
        let bucket = try bucket(request.bucket, writer)
        try refuse(RecordLimits.violation(request.owner))
        let destination = try keyState(bucket, request.destination, writer)
        if let token = request.token, let result = try repeated(token, destination, writer) { return .put(result) }
        guard request.source != request.destination else {
            throw .refused(.invalidArgument, "an object cannot be renamed to the key that it has")
        }
        let source = try keyState(bucket, request.source, writer)
        guard let object = source.object else { throw .refused(Self.absence(source)) }
        try refuse(request.sourceConditions.refusal(object))
        // "No such key" is about the source.
        if let refusal = request.conditions.refusal(destination.newest) {
            throw .refused(EngineError(.preconditionFailed, refusal.detail).about(destination.object))
        }
        if !request.emptiedPrefix.isEmpty {
            // Another object may have been put after the objects were counted.
            let countMax = Self.emptiedKeyCountMax - 1
            try requireEmpty(request.emptiedPrefix, except: request.source, passing: countMax, bucket, writer)
        }

        if bucket.controls.isUnderQuota {
            let bytes = try Int(object.head.size) - replacedSize(destination, writer) - replacedSize(source, writer)
            try requireRoom(in: bucket, bytes: bytes, objects: destination.object == nil ? 0 : -1, writer)
        }
        guard var record = try writer.read(object.key, in: KeySchema.objects, VersionRecord.decode)?.record else {
            throw .damaged("VersionRecord", "it cannot be read again")
        }
        let content = try adopt(contentOf: object, record, in: bucket, context, &writer)
        record.flags.subtract([.isNull, .hasToken])
        if record.lease != 0, try !followsRename(lease: record.lease, context, writer) { record.lease = 0 }
        record.token = request.token
        if request.token != nil { record.flags.insert(.hasToken) }
        // A new version of a bucket with a past was not there before. Like a copy, it leaves the lock with the old one.
        if bucket.versioning != .unversioned {
            let wanted = ObjectProtection(encryption: record.protection?.encryption)
            try protect(&record, as: wanted, in: bucket, context, writer)
        } else if rules.hasSafeDefaults {
            // Clients see the old date, but the lifecycle rules of the new key count from now.
            let now = max(try time(in: bucket, context, writer), record.writtenMilliseconds)
            record.backdatingMilliseconds = now - record.modifiedMilliseconds
            record.backdating = record.backdatingMilliseconds != 0 ? .renamed : .supplied
        }
        try includeInJob(object, of: bucket, context, &writer, &effects)
        // The description's count would go up and down again, and hashing it to find that count takes long.
        if bucket.versioning == .unversioned, record.flags.intersection([.isExternal, .hasManifest]) == .isExternal,
            coordination?.censusKey.isEmpty == true
        {
            handedOverKey = object.key
        }
        defer { handedOverKey = nil }
        let versionID = try place(&record, content, over: destination, context, &writer, &effects)
        try passOnMoves(of: object, to: destination, content, context, &writer)
        _ = try hide(source, owner: request.owner, context.next, &writer, &effects)
        return .put(Self.result(record, versionID, bucket))
    }

    /// What the same request made when it came first.
    private func repeated(
        _ token: IdempotencyToken, _ destination: KeyState, _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> PutObjectResult? {
        guard let object = destination.object, object.head.flags.contains(.hasToken),
            let record = try writer.read(object.key, in: KeySchema.objects, VersionRecord.decode)?.record,
            let earlier = record.token, (earlier.high, earlier.low) == (token.high, token.low)
        else { return nil }
        guard earlier.parameters == token.parameters else { throw .refused(.idempotencyMismatch) }
        return Self.result(record, record.flags.versionID(at: object.position), destination.bucket)
    }
}
