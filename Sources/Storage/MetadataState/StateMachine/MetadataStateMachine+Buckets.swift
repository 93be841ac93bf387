import KeyValueStore

extension MetadataStateMachine {
    /// A bucket is deleted with its uploads in progress if they are no more than this: the work of one operation is bounded.
    package static let uploadsAbortedWithBucketCountMax = 1000
    /// As above, for the parts of those uploads together.
    package static let partsAbortedWithBucketCountMax = 20_000

    // MARK: Finding

    /// The bucket that a change names, if the caller's right is what it was taken for.
    mutating func bucket(
        _ reference: BucketReference, _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> BucketView {
        let version = reference.access == nil ? nil : access?.record.versions[reference.scope]
        var found = bucketCache.view(of: reference.name)
        if case nil = found { found = try loadBucket(reference.name, writer)?.view }
        guard let bucket = found else { throw .refused(.noSuchBucket) }
        try refuse(reference.refusal(bucket.record, access: version))
        return bucket
    }

    mutating func loadBucket(
        _ name: String, _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> BucketEntry? {
        if let entry = bucketCache[name] { return entry }
        guard let bucket = try writer.read(KeySchema.bucket(name), in: KeySchema.buckets, BucketRecord.decode) else {
            return nil
        }
        let countersKey = KeySchema.counters(bucket.record.id)
        guard let counters = try writer.read(countersKey, in: KeySchema.system, BucketCounters.decode) else {
            throw .damaged("BucketCounters", "a bucket has no counters")
        }
        let entry = BucketEntry(
            view: BucketView(name, bucket.record), recordContribution: bucket.contribution, counters: counters.record,
            countersContribution: counters.contribution, countersAreDirty: false)
        bucketCache.insert(entry)
        return entry
    }

    // MARK: Changes

    mutating func createBucket(
        _ request: CreateBucket, _ context: ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> MetadataReply {
        try refuse(RecordLimits.violation(request.owner))
        let nameByteCount = request.name.utf8.count
        guard nameByteCount > 0, nameByteCount <= RecordLimits.nameByteCountMax,
            request.location.utf8.count <= RecordLimits.nameByteCountMax
        else { throw .refused(.invalidArgument, "a bucket's name or location is empty or too long") }
        if let existing = try loadBucket(request.name, writer) {
            let isOwn = existing.record.owner.canonicalID == request.owner.canonicalID
            throw .refused(isOwn ? .bucketAlreadyOwnedByYou : .bucketAlreadyExists)
        }

        let documents = request.documents
        guard documents.kinds.allSatisfy({ documents[$0].count <= $0.byteCountMax }) else {
            throw .refused(.invalidArgument, "a bucket's document is too long")
        }

        let count = try bucketCount(addingTo: request.owner.canonicalID, context, writer)
        var record = BucketRecord(
            id: nextBucketID, createdMilliseconds: context.timestamp, owner: request.owner, versioning: .unversioned,
            location: request.location, documents: documents.isEmpty ? nil : context.position)
        record.controls.hasAccountQuota =
            try writer.contains(
                KeySchema.quota(ofAccount: request.owner.canonicalID), in: KeySchema.system)
            && !request.name.utf8.starts(with: BucketControls.notesPrefix.utf8)
        if !documents[.lifecycle].isEmpty { try restartLifecycle(of: request.name, &record, hasRules: true, context, &writer) }
        if !documents.isEmpty {
            writer.put(
                documents.encode(), for: KeySchema.bucketDocuments(record.id), in: KeySchema.system, replacing: nil)
        }
        try writer.update(KeySchema.bucketCount(of: request.owner.canonicalID)) { $0 = count }
        nextBucketID = BucketID(nextBucketID.value + 1)
        let contribution = writer.put(
            record.encode(), for: KeySchema.bucket(request.name), in: KeySchema.buckets, replacing: nil)
        let bucket = BucketView(request.name, record)
        bucketCache.insert(
            BucketEntry(
                view: bucket, recordContribution: contribution, counters: BucketCounters(), countersContribution: nil,
                countersAreDirty: true))
        effects.changedBuckets.append(request.name)
        keep(.bucketCreated, of: bucket, context, &writer)
        return .done
    }

    mutating func setBucketVersioning(
        _ request: SetBucketVersioning, _ context: ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> MetadataReply {
        let name = request.bucket.name
        let bucket = try bucket(request.bucket, writer)
        guard request.versioning != .unversioned else {
            throw .refused(.invalidArgument, "versioning can be suspended, not undone")
        }
        guard let entry = bucketCache[name] else { preconditionFailure("a bucket in use is in the cache") }
        guard entry.record.versioning != request.versioning else { return .done }
        guard !bucket.controls.hasLock else {
            throw .refused(
                .invalidBucketState,
                "An Object Lock configuration is present on this bucket, so the versioning state cannot be changed.")
        }

        var record = entry.record
        record.versioning = request.versioning
        // Members with older rules, which keep no changes either, do not know that record.
        if entry.record.versioning == .unversioned, hasChangeHistory {
            record.versioned = VersioningStart(position: context.position, milliseconds: context.timestamp)
        }
        replace(entry, with: record, name: name, &writer, &effects)
        keepSettingsChange(of: bucket, affectsAccess: false, context, &writer)
        return .done
    }

    /// Sets or removes one of the bucket's documents.
    mutating func setBucketDocument(
        _ request: SetBucketDocument, _ context: ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> MetadataReply {
        let bucket = try bucket(request.bucket, writer)
        guard request.bytes.count <= request.kind.byteCountMax else {
            throw .refused(.invalidArgument, "a bucket's document is too long")
        }
        guard let entry = bucketCache[bucket.name] else { preconditionFailure("a bucket in use is in the cache") }
        let key = KeySchema.bucketDocuments(bucket.id)
        let old = try writer.read(key, in: KeySchema.system, BucketDocuments.decode)
        var documents = old?.record ?? BucketDocuments()
        documents[request.kind] = request.bytes
        guard documents != old?.record ?? BucketDocuments() else { return .done }

        var record = entry.record
        record.documents = documents.isEmpty ? nil : context.position
        if request.kind == .lifecycle {
            try restartLifecycle(of: bucket.name, &record, hasRules: !request.bytes.isEmpty, context, &writer)
        }
        if !documents.isEmpty {
            writer.put(documents.encode(), for: key, in: KeySchema.system, replacing: old?.contribution)
        } else if let old {
            writer.delete(key, in: KeySchema.system, removing: old.contribution)
        }
        replace(entry, with: record, name: bucket.name, &writer, &effects)
        let rules = request.kind == .notification ? old?.record[.notification] ?? [] : []
        keepSettingsChange(of: bucket, affectsAccess: request.kind.affectsAccess, formerRules: rules, context, &writer)
        return .done
    }

    mutating func changeControls(
        of name: String, _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ effects: inout ApplyEffects,
        _ change: (inout BucketControls) -> Void
    ) {
        guard let entry = bucketCache[name] else { preconditionFailure("a bucket in use is in the cache") }
        var record = entry.record
        change(&record.controls)
        if record != entry.record { replace(entry, with: record, name: name, &writer, &effects) }
    }

    private mutating func replace(
        _ entry: BucketEntry, with record: BucketRecord, name: String,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ effects: inout ApplyEffects
    ) {
        let contribution = writer.put(
            record.encode(), for: KeySchema.bucket(name), in: KeySchema.buckets, replacing: entry.recordContribution)
        bucketCache.update(name, record: record, contribution: contribution)
        effects.changedBuckets.append(name)
    }

    mutating func deleteBucket(
        _ request: DeleteBucket, _ context: ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> MetadataReply {
        let bucket = try bucket(request.bucket, writer)
        guard let entry = bucketCache[bucket.name] else { preconditionFailure("a bucket in use is in the cache") }
        guard entry.counters.versions == 0 else { throw .refused(.bucketNotEmpty) }
        let uploads = try uploadsToAbort(with: bucket, writer)
        let tagsKey = KeySchema.bucketTags(bucket.id)
        let tags = try writer.read(tagsKey, in: KeySchema.system, BucketTagsRecord.decode)
        let documentsKey = KeySchema.bucketDocuments(bucket.id)
        let documents = try writer.read(documentsKey, in: KeySchema.system, BucketDocuments.decode)

        for upload in uploads { try remove(upload, from: bucket, context, &writer, &effects) }
        quotas.flush(&writer)
        try writer.update(KeySchema.quota(of: bucket.id)) { $0 = QuotaRecord?.none }
        try writer.update(KeySchema.lifecycle(of: bucket.id)) { $0 = LifecycleProgress?.none }
        try setPlacement(nil, of: bucket.id, &writer)
        try uncount(bucket, &writer)
        try deleteVanishedKeys(of: bucket, &writer)
        writer.delete(KeySchema.bucket(bucket.name), in: KeySchema.buckets, removing: entry.recordContribution)
        if let contribution = entry.countersContribution {
            writer.delete(KeySchema.counters(bucket.id), in: KeySchema.system, removing: contribution)
        }
        if let tags { writer.delete(tagsKey, in: KeySchema.system, removing: tags.contribution) }
        if let documents { writer.delete(documentsKey, in: KeySchema.system, removing: documents.contribution) }
        bucketCache.remove(bucket.name)
        effects.changedBuckets.append(bucket.name)
        keep(.bucketDeleted, of: bucket, context, version: ending(documents?.record[.notification] ?? [], of: bucket), &writer)
        return .done
    }

    private func uploadsToAbort(
        with bucket: BucketView, _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> [LoadedUpload] {
        var found: [(key: [UInt8], id: UploadID, contribution: StateDigest)] = []
        try writer.scan(
            KeySchema.uploads, from: KeySchema.lowerBound(bucket.id, prefix: []),
            to: KeySchema.upperBound(bucket.id, prefix: []), UploadRecord.decode
        ) { (key, stored) throws(ApplyStop) in
            guard let id = unsafe KeySchema.uploadID(in: key.span.bytes) else {
                throw .damaged("UploadRecord", "its key is malformed")
            }
            guard found.count < Self.uploadsAbortedWithBucketCountMax else {
                throw .refused(.bucketNotEmpty, "too many uploads are in progress")
            }
            found.append((key, id, stored.contribution))
            return true
        }
        var uploads: [LoadedUpload] = []
        var partCount = 0
        for upload in found {
            let parts = try loadParts(of: upload.id, writer)
            partCount += parts.count
            guard partCount <= Self.partsAbortedWithBucketCountMax else {
                throw .refused(.bucketNotEmpty, "uploads in progress have too many parts")
            }
            uploads.append(LoadedUpload(key: upload.key, id: upload.id, contribution: upload.contribution, parts: parts))
        }
        return uploads
    }

    // MARK: Refusing

    func refuse(_ violation: EngineError?) throws(ApplyStop) {
        if let violation { throw .refused(violation) }
    }
}
