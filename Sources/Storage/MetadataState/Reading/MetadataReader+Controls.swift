import KeyValueStore

extension MetadataReader {
    package func timeMark() throws(MetadataReadError) -> TimeMark? {
        try record(KeySchema.timeMark, in: KeySchema.system, TimeMark.decode)
    }

    package func lastBackup() throws(MetadataReadError) -> LastBackup? {
        try record(KeySchema.lastBackup, in: KeySchema.system, LastBackup.decode)
    }

    package func lifecycleState() throws(MetadataReadError) -> LifecycleState {
        try record(KeySchema.lifecycleState, in: KeySchema.system, LifecycleState.decode) ?? LifecycleState()
    }

    /// Of all buckets that have lifecycle rules, oldest bucket first.
    package func lifecycleProgress() throws(MetadataReadError) -> [LifecycleProgress] {
        try records(behind: KeySchema.lifecyclePrefix).map { $0.record }
    }

    package func lifecycleProgress(of bucket: BucketRecord) throws(MetadataReadError) -> LifecycleProgress? {
        try record(KeySchema.lifecycle(of: bucket.id), in: KeySchema.system, LifecycleProgress.decode)
    }

    package func lifecycle(of bucket: BucketRecord) throws(MetadataReadError) -> LifecycleConfiguration? {
        let document = try documents(of: bucket)[.lifecycle]
        do { return try LifecycleConfiguration(document: document) } catch { throw .failed(error) }
    }

    package func quota(of bucket: BucketRecord) throws(MetadataReadError) -> QuotaRecord? {
        bucket.controls.hasQuota ? try record(KeySchema.quota(of: bucket.id), in: KeySchema.system, QuotaRecord.decode) : nil
    }

    /// The smaller of the bucket's and its owner's allowances for metadata; nil if neither has a quota.
    package func allowance(of bucket: BucketRecord) throws(MetadataReadError) -> UInt64? {
        var smallest: UInt64?
        for key in bucket.controls.quotaKeys(of: bucket.id, owner: bucket.owner.canonicalID) {
            guard let quota = try record(key, in: KeySchema.system, QuotaRecord.decode) else { continue }
            smallest = min(smallest ?? .max, quota.allowance)
        }
        return smallest
    }

    /// In the order of the accounts' canonical ids.
    package func accountQuotas() throws(MetadataReadError) -> [(owner: String, record: QuotaRecord)] {
        try records(behind: KeySchema.accountQuotaPrefix).map { (String(decoding: $0.suffix, as: UTF8.self), $0.record) }
    }

    /// Fails as the write would if it came now, so that a large body is refused before it is sent.
    package func checkRoom(_ request: CheckRoom, in bucket: BucketRecord) throws(MetadataReadError) {
        guard bucket.controls.isUnderQuota else { return }
        var (replaced, isNew): (UInt64?, Bool) = (nil, false)
        if let (upload, number) = request.part {
            replaced = try record(KeySchema.part(upload, number), in: KeySchema.parts, PartRecord.decode)?.size
        } else {
            isNew = try newest(of: request.key, in: bucket)?.record.flags.contains(.isDeleteMarker) ?? true
            if bucket.versioning != .enabled { replaced = try nullVersion(of: request.key, in: bucket)?.record.size }
        }
        let bytes = Int(clamping: request.byteCount) - Int(clamping: replaced ?? 0)
        for key in bucket.controls.quotaKeys(of: bucket.id, owner: bucket.owner.canonicalID) {
            let quota = try record(key, in: KeySchema.system, QuotaRecord.decode)
            if quota?.allows(bytes: bytes, objects: isNew ? 1 : 0) == false {
                throw .failed(EngineError.quotaExceeded(at: key))
            }
            if replaced == nil, quota?.isAllowanceFull == true { throw .failed(EngineError.allowanceFull(key)) }
        }
    }

    func records<Record: FieldRecord>(
        behind prefix: [UInt8]
    ) throws(MetadataReadError) -> [(suffix: ArraySlice<UInt8>, record: Record)] {
        var found: [(suffix: ArraySlice<UInt8>, record: Record)] = []
        var cursor = try cursor(in: KeySchema.system, from: prefix, to: KeySchema.past(prefix))
        while cursor.isValid {
            found.append((cursor.copiedKey.dropFirst(prefix.count), try cursor.decodeValue(Record.decode)))
            try cursor.step()
        }
        return found
    }
}

/// Asks whether the bucket exists, and its quotas have room for an object or a part.
package struct CheckRoom: Sendable {
    package var bucket: BucketReference
    package var key: ObjectKey
    package var part: (upload: UploadID, number: UInt16)?
    package var byteCount: UInt64

    package init(bucket: BucketReference, key: ObjectKey, part: (upload: UploadID, number: UInt16)? = nil, byteCount: UInt64) {
        (self.bucket, self.key, self.part, self.byteCount) = (bucket, key, part, byteCount)
    }
}
