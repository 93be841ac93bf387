import KeyValueStore

/// Metadata allowances. The change that fills one succeeds. After it, a change that adds weight is taken back.
extension MetadataStateMachine {
    @inline(never)
    mutating func performMetered(
        _ change: MetadataChange, _ context: ChangeContext, _ writer: inout DigestingTransaction<some KeyValueTransaction>,
        _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> MetadataReply {
        if try needsNoMeter(change, writer) { return try perform(change, context, &writer, &effects) }
        var keys = try startMeter(in: change.bucket?.name, &writer)
        defer { writer.meter = nil }
        if case .createBucket(let request) = change, !request.name.utf8.starts(with: BucketControls.notesPrefix.utf8) {
            keys = [KeySchema.quota(ofAccount: request.owner.canonicalID)]
            writer.meter?.quotaKeys[nextBucketID] = keys
        }
        if let name = change.bucket?.name, name.utf8.starts(with: BucketControls.notesPrefix.utf8) {
            try admit(change, toNotes: name, context, writer)
        }
        var full: [(key: [UInt8], growth: Int)] = []
        for key in keys {
            if let record = try quotas.read(key, writer), record.isAllowanceFull {
                full.append((key, record.metadata.growth))
            }
        }
        if !full.isEmpty, case .deleteObject(let request) = change, try hidesNothing(request, writer) {
            return .deleted(DeleteObjectResult(versionID: nil, isDeleteMarker: false))
        }
        if full.isEmpty || change.passesFullAllowance {
            let reply = try perform(change, context, &writer, &effects)
            try settleMeter(&writer)
            return reply
        }

        let (before, savepoint) = ((self, writer, effects), writer.savepoint)
        let reply = try perform(change, context, &writer, &effects)
        try settleMeter(&writer)
        for (key, growth) in full {
            guard let record = try quotas.read(key, writer), record.metadata.growth > growth else { continue }
            writer.rollBack(to: savepoint)
            (self, writer, effects) = before
            throw .refused(EngineError.allowanceFull(key))
        }
        return reply
    }

    /// A meter costs more than an ordinary put does. So while no allowance is full, `putObject` charges the weight itself.
    private mutating func needsNoMeter(_ change: MetadataChange, _ writer: DigestingTransaction<some KeyValueTransaction>)
        throws(ApplyStop) -> Bool
    {
        guard case .putObject(let request) = change else { return false }
        if case .external = request.body { return false }
        guard let bucket = bucketCache.view(of: request.bucket.name), !bucket.holdsNotes else { return false }
        for key in bucket.quotaKeys where try quotas.read(key, writer)?.isAllowanceFull == true { return false }
        return true
    }

    /// A bucket of read-through notes is outside its owner's quota, and a node without a source shows it like any other.
    private mutating func admit(
        _ change: MetadataChange, toNotes name: String, _ context: ChangeContext,
        _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) {
        if change.passesFullAllowance || change.opType == .readObject { return }
        // A client cannot choose the entity tag of inline content, except by copying.
        if case .putObject(let put) = change, case .inline = put.body, put.etag.high == 0, context.cause?.means != .copy {
            return
        }
        guard let owner = try loadBucket(name, writer)?.record.owner,
            try writer.contains(KeySchema.quota(ofAccount: owner.canonicalID), in: KeySchema.system)
        else { return }
        throw .refused(.quotaExceeded, "under a quota, a bucket of read-through notes can only be emptied")
    }

    /// Whether the deletion would only add a marker. There is no end to those, so a full allowance leaves them out.
    private mutating func hidesNothing(_ request: DeleteObject, _ writer: DigestingTransaction<some KeyValueTransaction>)
        throws(ApplyStop) -> Bool
    {
        guard request.versionID == nil else { return false }
        let bucket = try bucket(request.bucket, writer)
        let state = try keyState(bucket, request.key, writer)
        guard state.object == nil, request.conditions.refusal(state.newest) == nil else { return false }
        if bucket.versioning == .enabled { return true }
        return try nullVersion(state, writer) == nil
    }

    /// - Parameter name: nil if the change names no bucket. `charge` then tells the meter of those that it touches.
    /// - Returns: the keys of the bucket's quotas.
    @discardableResult
    mutating func startMeter(in name: String?, _ writer: inout DigestingTransaction<some KeyValueTransaction>)
        throws(ApplyStop) -> [[UInt8]]
    {
        guard isMetering else { return [] }
        let meter = Meter()
        writer.meter = meter
        guard let name, let bucket = try loadBucket(name, writer)?.view else { return [] }
        meter.quotaKeys[bucket.id] = bucket.quotaKeys
        meter.weighsOnlyQueues = bucket.quotaKeys.isEmpty
        return bucket.quotaKeys
    }

    mutating func settleMeter(_ writer: inout DigestingTransaction<some KeyValueTransaction>) throws(ApplyStop) {
        for (key, growth) in try writer.finishMeter().sorted(by: { $0.key.lexicographicallyPrecedes($1.key) }) {
            try quotas.update(key, &writer) { $0?.metadata.growth &+= growth }
        }
    }

    mutating func countMetadata(_ request: CountMetadata, _ writer: inout DigestingTransaction<some KeyValueTransaction>)
        throws(ApplyStop) -> MetadataReply
    {
        quotas.flush(&writer)
        guard RecordKind(request.quotaKey, in: KeySchema.system) == .quota,
            var record: QuotaRecord = try writer.record(request.quotaKey), record.metadata.epoch == request.epoch,
            record.metadata.inherited == nil
        else { return .done }
        if request.epoch == 0 {
            let milliseconds = entry.milliseconds
            guard let epoch = coordination?.nextRevision(at: milliseconds) else { return .done }
            record.metadata.epoch = epoch
            try writer.update(KeySchema.metering) { $0 = UInt64(1) }
            isMetering = true
        } else {
            record.metadata.inherited = request.inherited
        }
        try writer.update(request.quotaKey) { $0 = record }
        return .done
    }
}

extension MetadataChange {
    /// It deletes, protects, or may take a right away, so a full allowance lets it through. Each of these can add only a bounded
    /// amount for each record that was admitted before.
    var passesFullAllowance: Bool {
        switch self {
        case .deleteObject, .deleteBucket, .abortMultipartUpload, .expireObjects, .revokeLease, .acknowledgeReleased,
            .completeMultipartUpload, .setObjectLock, .rewrapKey, .checkObject, .checkEmpty:
            true
        // Narrowing a grant can split it in two.
        case .setObjectACL(let request): request.accessControlList.utf8.count <= 512
        case .setBucketDocument(let request):
            switch request.kind {
            case .policy, .publicAccessBlock, .accessControlList, .ownershipControls, .readThrough: true
            // A few rules are how one gets rid of old versions.
            case .lifecycle: request.bytes.count <= 4096
            case .cors, .notification, .encryption: false
            }
        default: false
        }
    }
}
