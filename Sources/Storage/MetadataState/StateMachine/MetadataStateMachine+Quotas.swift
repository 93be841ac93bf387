import KeyValueStore

/// Quotas. A quota's record is counted once when it is set, and from then on changes together with what it counts.
extension MetadataStateMachine {
    /// Setting a new quota reads at most so many uploads and parts, because the work of one operation is bounded.
    package static let quotaRecordCountMax = 1_000_000

    mutating func setQuota(
        _ request: SetQuota, _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> MetadataReply {
        var names = [request.name]
        if request.scope == .account {
            try refuse(RecordLimits.violation(Owner(canonicalID: request.name, displayName: "")))
            names = []
            try writer.scan(KeySchema.buckets, from: [], to: [0xFF], BucketRecord.decode) { (key, stored) throws(ApplyStop) in
                // The quota's key has the id's bytes, and strings with different bytes can be equal.
                let isOwn = stored.record.owner.canonicalID.utf8.elementsEqual(request.name.utf8)
                if isOwn, !key.starts(with: BucketControls.notesPrefix.utf8) {
                    names.append(String(decoding: key, as: UTF8.self))
                }
                return true
            }
        }
        var buckets: [BucketView] = []
        for name in names { buckets.append(try bucket(BucketReference(name: name, requiredOwner: nil), writer)) }
        let key = request.scope == .account ? KeySchema.quota(ofAccount: request.name) : KeySchema.quota(of: buckets[0].id)
        var record = try quotas.read(key, writer)
        let quota = request.applied(to: record?.quota)
        if quota.isEmpty {
            record = nil
        } else {
            if record == nil { record = try usage(of: buckets, writer) }
            record?.quota = quota
        }

        quotas.flush(&writer)
        try writer.update(key) { $0 = record }
        if rules.countsMetadata { _ = try countMetadata(CountMetadata(quotaKey: key, epoch: 0, inherited: 0), &writer) }
        for bucket in buckets {
            changeControls(of: bucket.name, &writer, &effects) {
                if request.scope == .account { $0.hasAccountQuota = record != nil } else { $0.hasQuota = record != nil }
            }
        }
        return .done
    }

    private func usage(
        of buckets: [BucketView], _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> QuotaRecord {
        var usage = QuotaRecord(quota: Quota())
        var readCount = 0
        for bucket in buckets {
            guard let entry = bucketCache[bucket.name] else { preconditionFailure("a bucket in use is in the cache") }
            usage.byteCount &+= entry.counters.bytes
            usage.objectCount &+= entry.counters.objects
            try writer.survey(
                KeySchema.uploads, from: KeySchema.lowerBound(bucket.id, prefix: []),
                to: KeySchema.upperBound(bucket.id, prefix: []), { _ in }
            ) { (key, _) throws(ApplyStop) in
                guard let id = unsafe KeySchema.uploadID(in: key.span.bytes) else {
                    throw .damaged("UploadRecord", "its key is malformed")
                }
                usage.objectCount &+= 1
                readCount += 1
                let (first, end) = (KeySchema.part(id, 0), KeySchema.part(id, .max))
                try writer.survey(KeySchema.parts, from: first, to: end, PartRecord.decode) { (_, part) throws(ApplyStop) in
                    usage.byteCount &+= part.size
                    readCount += 1
                    return .next
                }
                guard readCount <= Self.quotaRecordCountMax else {
                    throw .refused(.limitExceeded, "there are too many unfinished uploads to count; abort some first")
                }
                return .next
            }
        }
        return usage
    }

    // MARK: Deciding

    /// Refuses a change that would add so much, if a quota of the bucket has no room for it.
    mutating func requireRoom(
        in bucket: BucketView, bytes: Int, objects: Int, _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) {
        for key in bucket.quotaKeys {
            guard let record = try quotas.read(key, writer) else { throw .damaged("QuotaRecord", "it is missing") }
            guard record.allows(bytes: bytes, objects: objects) else { throw .refused(EngineError.quotaExceeded(at: key)) }
        }
    }

    /// The size of the version that a new version or delete marker of the key would replace.
    func replacedSize(_ state: KeyState, _ writer: DigestingTransaction<some KeyValueTransaction>) throws(ApplyStop) -> Int {
        state.bucket.versioning == .enabled ? 0 : Int(clamping: try nullVersion(state, writer)?.head.size ?? 0)
    }

    // MARK: Counting

    /// Counts versions that came or went.
    @inline(__always)
    mutating func count(
        _ change: CounterChange, in bucket: BucketView, _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) {
        bucketCache.change(bucket.name, change)
        guard bucket.controls.isUnderQuota else { return }
        try charge(bucket, bytes: change.bytes, objects: change.objects, weight: change.weight, &writer)
    }

    /// - Parameter bytes: added with wrap-around, like `CounterChange.bytes`.
    /// - Parameter weight: of records that no `Meter` weighs, such as the parts of unfinished uploads.
    mutating func charge(
        _ bucket: BucketView, bytes: UInt64, objects: Int, weight: Int = 0,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) {
        guard bucket.controls.isUnderQuota else { return }
        writer.meter?.quotaKeys[bucket.id] = bucket.quotaKeys
        let growth = isMetering ? weight : 0
        for key in bucket.quotaKeys {
            try quotas.update(key, &writer) { record in
                record?.metadata.growth &+= growth
                record?.byteCount &+= bytes
                record?.objectCount &+= UInt64(truncatingIfNeeded: objects)
            }
        }
    }
}

extension BucketControls {
    /// The keys of the quotas that apply.
    func quotaKeys(of bucket: BucketID, owner: String) -> [[UInt8]] {
        var keys: [[UInt8]] = []
        if hasQuota { keys.append(KeySchema.quota(of: bucket)) }
        if hasAccountQuota { keys.append(KeySchema.quota(ofAccount: owner)) }
        return keys
    }
}

extension EngineError {
    static func quotaExceeded(at quotaKey: [UInt8]) -> EngineError {
        quotaKey.starts(with: KeySchema.bucketQuotaPrefix)
            ? EngineError(.quotaExceeded, "the bucket's quota is exceeded")
            : EngineError(.quotaExceeded, "the account's quota is exceeded")
    }
}

extension [LoadedPart] {
    var byteCount: UInt64 { reduce(0) { $0 &+ $1.record.size } }
}
