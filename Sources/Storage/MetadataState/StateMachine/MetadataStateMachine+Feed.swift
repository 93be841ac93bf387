package import KeyValueStore

/// What the state machine knows of the change feed between two changes.
struct FeedState {
    /// Nil: changes are not kept.
    var history: ChangeHistory?
    /// Of all records of the history, those included that have gone.
    var byteCount: UInt64 = 0
    /// The changes of the batch in progress that its transaction does not have yet. They are rolled back with the state machine.
    var page = StoredChanges()

    init() {}

    init(loading reader: some KeyValueReader) throws(MetadataStoreFailure) {
        history = try StoredRecords.read(reader, KeySchema.changeHistory, in: KeySchema.system, ChangeHistory.decode)
        guard let history else { return }
        let end: Result<UInt64, RecordDamage>
        do throws(KeyValueStoreError) {
            var cursor = try reader.makeCursor(
                in: KeySchema.changes, from: KeySchema.firstChange, to: KeySchema.pastChanges, tier: .all)
            try cursor.seekToLast()
            guard cursor.isValid else {
                byteCount = history.byteCount
                return
            }
            let last = cursor.withKey { KeySchema.changePosition(in: $0) }
            end = cursor.withValue { value in
                guard let last else { return .failure(.malformedChangeKey) }
                return Result { () throws(RecordDamage) in try StoredChanges.byteCount(through: value, endingAt: last) }
            }
        } catch { throw .store(error) }
        do { byteCount = try end.get() } catch { throw .damaged(error) }
    }
}

/// What the feed tells of a version.
struct ChangedVersion {
    var size: UInt64 = 0
    var etag = EntityTag(high: 0, low: 0)
    var tags: [ResourceTag] = []
    var revision: UInt64 = 0
    /// Of a bucket.
    var formerRules: FormerRules?
}

extension ChangedVersion {
    init(_ record: borrowing VersionRecord) {
        self.init(size: record.size, etag: record.etag, tags: record.attributes.tags, revision: record.revision)
    }
}

extension MetadataStateMachine {
    /// Keeps what a change did, for those who follow the feed.
    mutating func keep(
        _ kind: ChangeRecord.Kind, of bucket: BucketView, _ context: ChangeContext, key: [UInt8] = [],
        versionID: ObjectVersionID? = nil, version: ChangedVersion = ChangedVersion(), means: ChangeCause.Means? = nil,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) {
        guard var history = feed.history else { return }
        if history.id == 0 {
            history.takeID(milliseconds: context.timestamp)
            feed.history = history
            writer.putUncounted(history.encode(), for: KeySchema.changeHistory, in: KeySchema.system)
        }
        var cause = context.cause ?? ChangeCause(actor: bucket.owner)
        if let means { cause.means = means }
        var change = ChangeRecord(
            kind, timestamp: context.timestamp, precedingByteCount: feed.byteCount, cause: cause, bucket: bucket.name,
            bucketID: bucket.id, key: key,
            versionID: versionID, size: version.size, etag: version.etag, tags: version.tags, revision: version.revision,
            isSequencedByRevision: rules.sequencesByRevision
        )
        change.formerRules = version.formerRules
        let byteCount = feed.page.append(change, at: context.position)
        feed.byteCount += UInt64(byteCount)
        writer.countDeferredWrite()
        if feed.page.isFull || !rules.pagesChanges { writer.flush(&feed.page) }
    }

    /// Once the bucket is deleted, only this record tells a lagging watcher whether its right may have changed.
    mutating func keepSettingsChange(
        of bucket: BucketView, affectsAccess: Bool, formerRules: [UInt8] = [], _ context: ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) {
        var version = ending(formerRules, of: bucket)
        if rules.marksUnchangedAccess, !affectsAccess { version.etag = ChangeRecord.sameAccessMark }
        keep(.bucketChanged, of: bucket, context, version: version, &writer)
    }

    /// - Parameter rules: the notification document that a change replaces or deletes. Events that are pending still need it.
    func ending(_ rules: [UInt8], of bucket: BucketView) -> ChangedVersion {
        var version = ChangedVersion()
        if self.rules.hasSafeDefaults, !rules.isEmpty {
            version.formerRules = FormerRules(owner: bucket.owner, document: rules)
        }
        return version
    }

    /// Forgets the changes before a position, alike on all replicas.
    mutating func trimChanges(
        before position: CommitPosition, _ context: ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> MetadataReply {
        guard var history = feed.history, position > history.start else { return .done }
        guard position <= context.position else {
            throw .refused(.invalidArgument, "only changes that were made can be removed")
        }
        // The batch in progress is not in the store yet, and a page that reaches the position stays whole. Readers skip what is left
        // of both, and a later removal takes it.
        writer.deleteChanges(before: position)
        history.start = position
        history.byteCount = feed.byteCount
        feed.history = history
        writer.putUncounted(history.encode(), for: KeySchema.changeHistory, in: KeySchema.system)
        return .done
    }

    /// Whether changes are kept.
    package var hasChangeHistory: Bool { feed.history != nil }

    /// Keeps all changes from an index on. Outside of operations.
    package mutating func beginChangeHistory(
        from index: UInt64, isRestore: Bool = false, in transaction: some KeyValueTransaction
    ) {
        precondition(feed.history == nil && index > appliedIndex, "a history begins once, with what is to come")
        let history = ChangeHistory(from: index, isRestore: isRestore)
        feed.history = history
        transaction.put(history.encode(), for: KeySchema.changeHistory, in: KeySchema.system)
    }

    /// Forgets all changes, and keeps none: positions mean something else from now on. Outside of operations.
    package mutating func endChangeHistory(in transaction: some KeyValueTransaction) {
        transaction.deleteRange(from: KeySchema.firstChange, to: KeySchema.pastChanges, in: KeySchema.changes)
        transaction.delete(KeySchema.changeHistory, in: KeySchema.system)
        feed = FeedState()
    }
}
