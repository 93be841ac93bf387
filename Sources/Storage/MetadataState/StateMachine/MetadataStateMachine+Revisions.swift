package import KeyValueStore

extension MetadataStateMachine {
    /// 0 below cluster version 11. Take one only after the change can no longer be refused.
    mutating func nextRevision(_ context: borrowing ChangeContext) -> UInt64 {
        coordination?.nextRevision(at: context.timestamp) ?? 0
    }

    /// An older version has become the current one again. It gets a new revision, so that a key's revision never goes back. Its
    /// lease stopped counting when it was replaced.
    func uncover(_ version: StoredVersion, revision: UInt64, _ writer: inout DigestingTransaction<some KeyValueTransaction>)
        throws(ApplyStop)
    {
        guard var record = try writer.read(version.key, in: KeySchema.objects, VersionRecord.decode)?.record else {
            throw .damaged("VersionRecord", "it cannot be read again")
        }
        (record.revision, record.lease) = (revision, 0)
        writer.put(record.encode(), for: version.key, in: KeySchema.objects, replacing: version.contribution)
    }

    mutating func readObject(_ request: ReadObject, _ writer: DigestingTransaction<some KeyValueTransaction>) throws(ApplyStop)
        -> MetadataReply
    {
        let bucket = try bucket(request.bucket, writer)
        let state = try keyState(bucket, request.key, writer)
        if request.versionID == nil, state.object == nil { return .read(nil) }
        let object = try existingVersion(request.versionID, state, writer)
        func split(_ bytes: RawSpan) -> (fields: [UInt8], embedded: [UInt8]?) {
            (EmbeddedBytes.removed(from: bytes), request.withBody ? object.head.embedded(in: bytes) : nil)
        }
        guard let (record, embedded) = try writer.read(object.key, in: KeySchema.objects, split)?.record else {
            throw .damaged("VersionRecord", "it cannot be read again")
        }
        let flags = object.head.flags
        var result = ReadResult(versioning: bucket.versioning, versionKey: object.key, record: record)
        if request.withBody, flags.keepsBody(size: object.head.size) {
            result.hasBody = true
            if flags.contains([.isExternal, .hasManifest]), let list = try storedManifest(at: object.key, writer).record.list {
                guard let stored = try loadDescriptions(ofList: list, writer) else {
                    throw .damaged("PartList", "its descriptions are missing")
                }
                result.body = stored.record
            } else if let embedded {
                result.body = embedded
            } else if flags.contains(.hasInline) {
                guard let body = try writer.readInline(object.key) else {
                    throw .damaged("VersionRecord", "its bytes are missing")
                }
                result.body = body
            }
            if flags.contains(.hasManifest) { result.manifest = try loadManifest(at: object.key, writer).encode() }
        }
        readByteCount += result.versionKey.count + result.record.count + result.manifest.count + result.body.count
        guard readByteCount <= ReadResult.byteCountMax else {
            throw .refused(.limitExceeded, "a transaction can read at most 1 MiB")
        }
        return .read(result)
    }

    // MARK: Restoring

    /// For the state of a snapshot that replaces a live one: revisions go on from there, and the leases need a new keeper.
    package mutating func continueCoordination(
        of old: MetadataStateMachine, in transaction: some KeyValueTransaction
    ) throws(MetadataStoreFailure) {
        // The caller turns the safe defaults on when the state is complete.
        let hasSafeDefaults = rules.hasSafeDefaults
        rules = old.rules
        rules.hasSafeDefaults = hasSafeDefaults
        if let last = old.coordination?.lastRevision {
            var state = coordination ?? CoordinationState()
            state.lastRevision = max(state.lastRevision, last)
            coordination = state
        }
        if old.rules.hasSafeDefaults { try expireTickets(at: 0, in: transaction) }
        try restartLeases(in: transaction)
    }

    /// For a state that is restored into an empty directory. If its revisions are ahead of the clock, the clock cannot keep new ones
    /// apart from those that the lost cluster gave out after the backup, so this leaves a gap.
    package mutating func continueCoordination(
        at milliseconds: UInt64, in transaction: some KeyValueTransaction
    ) throws(MetadataStoreFailure) {
        if let last = coordination?.lastRevision, last / 1000 > milliseconds { coordination?.lastRevision += 1 << 40 }
        // A state without sessions keeps its digest, and gets no record that earlier releases do not know.
        if try StoredRecords.read(transaction, KeySchema.sessionPage(0), in: KeySchema.system, { _ in true }) != nil {
            try expireTickets(at: milliseconds, in: transaction)
        }
        try restartLeases(in: transaction)
    }

    /// A lease that was running down in the snapshot may have been renewed since, so each gets its whole time to live.
    mutating func restartLeases(in transaction: some KeyValueTransaction) throws(MetadataStoreFailure) {
        var writer = DigestingTransaction(transaction, digest: digest)
        do throws(ApplyStop) {
            try writer.update(KeySchema.leaseClock) { (clock: inout LeaseClock?) in
                clock = clock.map { LeaseClock(milliseconds: $0.milliseconds) }
            }
        } catch { throw Self.failure(error) }
        digest = writer.digest
    }
}
