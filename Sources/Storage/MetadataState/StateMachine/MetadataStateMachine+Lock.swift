import KeyValueStore

/// Object lock. Versioning cannot be suspended in a bucket that has it, so no write replaces a version there. That leaves two ways to
/// remove one, `deleteObject` with its id and `expireObjects`, and both ask `isLocked`.
extension MetadataStateMachine {
    mutating func setBucketLock(
        _ request: SetBucketLock, _ context: ChangeContext, _ writer: inout DigestingTransaction<some KeyValueTransaction>,
        _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> MetadataReply {
        let bucket = try bucket(request.bucket, writer)
        guard request.defaultRetention?.isValid ?? true else {
            throw .refused(.invalidArgument, "a default retention lasts from one day to 100 years")
        }
        guard bucket.versioning == .enabled else {
            throw .refused(
                .invalidBucketState, "Versioning must be 'Enabled' on the bucket to apply an Object Lock configuration")
        }
        try startMarkingTime(context, &writer)
        changeControls(of: bucket.name, &writer, &effects) {
            ($0.hasLock, $0.defaultRetention) = (true, request.defaultRetention)
        }
        keepSettingsChange(of: bucket, affectsAccess: false, context, &writer)
        return .done
    }

    mutating func setObjectLock(
        _ request: SetObjectLock, _ context: ChangeContext, _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> MetadataReply {
        let bucket = try bucket(request.bucket, writer)
        guard bucket.controls.hasLock else { throw .refused(.lockNotEnabled) }
        var context = context
        context.cause = ChangeCause(actor: context.cause?.actor ?? bucket.owner, means: .lock)
        let release = request.release.bounded(by: context)
        return try change(.metadataChanged, bucket, request.key, request.versionID, context, &writer) {
            record throws(ApplyStop) in
            var lock = record.protection?.lock ?? ObjectLock()
            switch request.setting {
            case .legalHold(let isOn): lock.legalHold = isOn ? .on : .off
            case .retention(let retention):
                guard lock.allows(retention, release) else { throw .refused(.objectLocked) }
                lock.retention = retention
            }
            record.protection = ObjectProtection(lock: lock, encryption: record.protection?.encryption)
        }
    }

    func isLocked(
        _ version: StoredVersion, _ release: LockRelease, _ context: ChangeContext,
        _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> Bool {
        guard version.head.flags.contains(.hasProtection) else { return false }
        guard let record = try writer.read(version.key, in: KeySchema.objects, VersionRecord.decode)?.record else {
            throw .damaged("VersionRecord", "it cannot be read again")
        }
        return record.protection?.lock.preventsDeletion(release.bounded(by: context)) ?? false
    }

    // MARK: New versions

    func check(_ protection: ObjectProtection, in bucket: BucketView) throws(ApplyStop) {
        guard protection.lock.isEmpty || bucket.controls.hasLock else { throw .refused(.lockNotEnabled) }
        try refuse(RecordLimits.violation(protection.encryption))
    }

    /// Gives a new version its date, and the protection that it asks for or that its bucket has by default.
    mutating func protect(
        _ record: inout VersionRecord, as wanted: ObjectProtection?, in bucket: BucketView, _ context: ChangeContext,
        _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) {
        let now = try time(in: bucket, context, writer)
        record.modifiedMilliseconds = min(wanted?.originalMilliseconds ?? now, now)
        record.backdatingMilliseconds = rules.keepsWriteTime ? now - record.modifiedMilliseconds : 0
        record.backdating = wanted?.isExtracted == true && record.backdatingMilliseconds != 0 ? .extracted : .supplied
        var lock = wanted?.lock ?? ObjectLock()
        if lock.retention == nil { lock.retention = bucket.controls.defaultRetention?.retention(from: now) }
        let isAsWanted = wanted?.isEncrypted == true && wanted?.originalMilliseconds == nil && wanted?.lock == lock
        record.protection = isAsWanted ? wanted : ObjectProtection(lock: lock, encryption: wanted?.encryption)
    }

    // MARK: Time

    /// The date of something new. Where deadlines count from it, a clock that is behind must not make it older than the `TimeMark`.
    mutating func time(
        in bucket: BucketView, _ context: ChangeContext, _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> UInt64 {
        guard bucket.controls.hasDeadlines else { return context.timestamp }
        let mark = try timeMark.read(KeySchema.timeMark, writer)
        return max(context.timestamp, mark?.milliseconds ?? 0)
    }

    mutating func startMarkingTime(
        _ context: ChangeContext, _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) {
        timeMark.flush(&writer)
        try writer.update(KeySchema.timeMark) { $0 = $0 ?? TimeMark(milliseconds: context.timestamp) }
    }

    mutating func markTime(
        _ request: MarkTime, _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> MetadataReply {
        timeMark.flush(&writer)
        try writer.update(KeySchema.timeMark) { $0 = request.mark }
        return .done
    }
}

extension LockRelease {
    /// The leader bounds the operation's timestamp, so the proposer's word alone unlocks nothing.
    fileprivate func bounded(by context: ChangeContext) -> LockRelease {
        LockRelease(passedMilliseconds: min(passedMilliseconds, context.timestamp), bypassesGovernance: bypassesGovernance)
    }
}
