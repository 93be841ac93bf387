package import KeyValueStore

/// Applies operations to the store: the one place where metadata changes, and the same on each replica.
///
/// Pure over a transaction: no clock, no randomness, no order of hashing, no I/O of its own. Ids and orders come from the position of
/// the operation in the log, times from its proposer. One thread owns it (a value; copying it copies its caches).
///
/// A batch is any number of `apply` and `skip` in one transaction, then `finishBatch`, then the commit:
///
///     apply(op, at: 8) ─ apply(op, at: 9) ─ finishBatch ─ store.commit ─ effects, replies
///                                               └ writes changes, counters, quotas, bucket number, applied index and digest once
///
/// If `apply` throws or the commit fails, nothing of the batch is in the store, but it is in this value:
/// discard it, and load another one from the store.
package struct MetadataStateMachine {
    /// Starts timing, and returns what to call at the end.
    package typealias Stopwatch = @Sendable () -> (() -> Void)

    /// The index of the last operation applied, in this batch or before; 0: none.
    package private(set) var appliedIndex: UInt64
    /// The digest of the whole state. Complete between batches (`finishBatch` adds the counters).
    package internal(set) var digest: StateDigest
    package var applied: AppliedRecord { AppliedRecord(index: appliedIndex, digest: digest) }

    var nextBucketID: BucketID
    private var nextBucketContribution: StateDigest?
    private var storedNextBucketID: BucketID
    var bucketCache = BucketCache()
    /// Only their use waits for the end of the batch. The transaction always shows which quotas there are, and their limits.
    var quotas = BatchRecords<QuotaRecord>()
    /// Only for reading, so it is kept from batch to batch.
    var timeMark = BatchRecords<TimeMark>()
    /// Only their growth waits for the end of the batch. The transaction always shows which queues there are, as `Meter` needs.
    var releaseQueues = BatchRecords<ReleaseQueue>()
    /// Saves hashing the key of the same queue again.
    var lastReleaseQueue: (bucket: BucketView, key: [UInt8])?
    var requestTotals = BatchRecords<RequestUse>()
    /// The key of the record that the operation in progress has found missing for its request id.
    var newRequestKey: [UInt8]?
    var sessions: SessionState?
    /// Nil: there never was an access record.
    var access: Stored<AccessStateRecord>?
    /// A cache for checking `AccessGrounds`, whose records can be large.
    var accessFingerprints: [[UInt8]: UInt64] = [:]
    var feed: FeedState
    /// Whether quotas count metadata. The first quota at cluster version 14 turns it on for good.
    var isMetering: Bool
    /// Those of the version at which the next entry is applied.
    package var rules = ApplyRules.detached
    /// Whether the state has a `GapsStart`. It then records gaps at every cluster version.
    var recordsGaps: Bool
    var coordination: CoordinationState?
    private var storedCoordination: Stored<CoordinationState>?
    /// Nil: the state has never had an outside store.
    package internal(set) var outside: OutsideState?
    private var storedOutside: Stored<OutsideState>?
    /// The index and the timestamp of the operation in progress.
    private(set) var entry: (index: UInt64, milliseconds: UInt64) = (0, 0)
    /// What the operation in progress has read (`ReadObject`).
    var readByteCount = 0
    /// What the operation in progress has used of the limits of `CheckEmpty` and `SetObjectAttributes`.
    var spent = (checkCount: 0, hiddenKeyCount: 0, copiedByteCount: 0)
    /// How many more parts the operation in progress may handle (`PartLimits`).
    var partAllowance = 0
    /// Of the descriptions and manifests that deletions have gone through. An operation that can end early sets it to 0 first.
    var releasedByteCount = 0
    /// During a rename: the store key of the external version whose reference the new version takes over.
    var handedOverKey: [UInt8]?
    /// During an operation of several changes: where the versions that earlier entries gave a key begin, by `KeySchema.allOf`.
    var versionStarts: [HashedKey: [UInt8]]?
    /// No body is marked as lost before this key, or at all if it is nil. No operation adds a mark, and no result depends on this.
    var lostMarksStart: [UInt8]? = KeySchema.lostPrefix
    /// The record that is being written. Only its memory is of use afterwards.
    var encoded: [UInt8] = []
    /// Lets a driver time each operation but a single put.
    package var stopwatch: Stopwatch?
    private var hasFormat: Bool
    private var hasFailed = false

    /// - Throws: `.unsupportedSchema` for a store of another schema; `.damaged` where the records contradict one another.
    package init(loading reader: some KeyValueReader) throws(MetadataStoreFailure) {
        let format = try StoredRecords.read(reader, KeySchema.format, in: KeySchema.system, FormatRecord.decode)
        let applied = try StoredRecords.read(reader, KeySchema.applied, in: KeySchema.system, AppliedRecord.decode)
        let nextBucket = try StoredRecords.read(reader, KeySchema.nextBucketID, in: KeySchema.system, NextBucketRecord.decode)
        let access = try StoredRecords.read(reader, KeySchema.accessState, in: KeySchema.system, AccessStateRecord.decode)
        if let format, !KeySchema.supports(format.schemaVersion) { throw .unsupportedSchema(format.schemaVersion) }
        guard (format == nil) == (applied == nil) else {
            throw .damaged(RecordDamage("AppliedRecord", "either the applied index or the format is missing"))
        }
        hasFormat = format != nil
        appliedIndex = applied?.index ?? 0
        digest = applied?.digest ?? .zero
        self.access = access.map {
            Stored(record: $0, contribution: RecordHash.contribution(KeySchema.system, KeySchema.accessState, $0.encode()))
        }
        feed = try FeedState(loading: reader)
        recordsGaps = try StoredRecords.read(reader, KeySchema.gapsStart, in: KeySchema.system, GapsStart.decode) != nil
        isMetering = try StoredRecords.read(reader, KeySchema.metering, in: KeySchema.system, UInt64.decode) != nil
        let coordination = try StoredRecords.read(
            reader, KeySchema.coordination, in: KeySchema.system, CoordinationState.decode)
        self.coordination = coordination
        storedCoordination = coordination.map {
            Stored(record: $0, contribution: RecordHash.contribution(KeySchema.system, KeySchema.coordination, $0.encode()))
        }
        let outside = try StoredRecords.read(reader, KeySchema.outside, in: KeySchema.system, OutsideState.decode)
        self.outside = outside
        storedOutside = outside.map {
            Stored(record: $0, contribution: RecordHash.contribution(KeySchema.system, KeySchema.outside, $0.encode()))
        }
        nextBucketID = nextBucket?.id ?? BucketID(1)
        storedNextBucketID = nextBucketID
        nextBucketContribution = nextBucket.map {
            RecordHash.contribution(KeySchema.system, KeySchema.nextBucketID, $0.encode())
        }
    }

    /// Applies one operation within the transaction of the batch in progress.
    ///
    /// - Parameter index: its place in the log, greater than `appliedIndex`.
    /// - Parameter effects: to be carried out after the commit; those of the operation are added.
    /// - Throws: the batch is lost, and so is this value.
    @specialized(where Transaction == RocksDBTransaction)
    package mutating func apply<Transaction: KeyValueTransaction>(
        _ operation: MetadataOperation, at index: UInt64, in transaction: Transaction, effects: inout ApplyEffects
    ) throws(MetadataStoreFailure) -> MetadataOutcome {
        precondition(!hasFailed, "a state machine that failed must be loaded anew")
        precondition(index > appliedIndex, "an operation is applied once, and in order")
        var stop: (() -> Void)?
        if case .change(.putObject) = operation.payload {
        } else {
            stop = stopwatch?()
            spent = (0, 0, 0)
            try findLostMarks(for: operation.payload, in: transaction)
        }
        defer { stop?() }
        var writer = DigestingTransaction(transaction, digest: digest)
        entry = (index, operation.timestamp)
        let outcome: MetadataOutcome
        do throws(MetadataStoreFailure) {
            if let refusal = try begin(operation, &writer) {
                digest = writer.digest
                return try refuse(operation, at: index, refusal, in: transaction, effects: &effects)
            }
            switch operation.payload {
            case .change(let change):
                let context = ChangeContext(operation, index, 0)
                outcome = .change(try make(change, context, &writer, &effects))
            case .batchOps(let changes):
                versionStarts = [:]
                defer { versionStarts = nil }
                outcome = .batch(try make(changes, of: operation, at: index, &writer, &effects))
            case .transaction(let changes):
                versionStarts = [:]
                defer { versionStarts = nil }
                outcome = .batch(try makeAll(changes, of: operation, at: index, transaction, &writer, &effects))
            }
            if let attempt = operation.cause?.request {
                do throws(ApplyStop) { try remember(attempt, operation, outcome, &writer) } catch { throw Self.failure(error) }
            }
        } catch {
            hasFailed = true
            throw error
        }
        digest = writer.digest
        appliedIndex = index
        if case .some = outside { effects.outside = outside }
        return outcome
    }

    /// - Returns: why the operation must not be looked at, if so.
    private mutating func begin(_ operation: MetadataOperation, _ writer: inout DigestingTransaction<some KeyValueTransaction>)
        throws(MetadataStoreFailure) -> EngineError?
    {
        (readByteCount, partAllowance) = (0, PartLimits.entryCountMax)
        if !recordsGaps, rules.hasSafeDefaults { startGaps(at: operation.timestamp, &writer) }
        do throws(ApplyStop) {
            if rules.startsCoordination, case nil = coordination {
                coordination = CoordinationState()
                // A small state needs no further step.
                _ = try countExternalBodies(&writer)
            }
            guard let cause = operation.cause else { return nil }
            if let grounds = cause.grounds, try !stillHas(grounds, writer) { return EngineError.accessChanged }
            guard let attempt = cause.request else { return nil }
            return try refusal(of: attempt, operation, writer)
        } catch { throw Self.failure(error) }
    }

    /// Passes an operation that is refused before it is looked at, alike on each replica. Its body will be named by nothing.
    @specialized(where Transaction == RocksDBTransaction)
    package mutating func refuse<Transaction: KeyValueTransaction>(
        _ operation: MetadataOperation, at index: UInt64, _ refusal: EngineError, in transaction: Transaction,
        effects: inout ApplyEffects
    ) throws(MetadataStoreFailure) -> MetadataOutcome {
        precondition(!hasFailed && index > appliedIndex, "an operation is refused once, and in order")
        var writer = DigestingTransaction(transaction, digest: digest)
        defer { (digest, effects.outside) = (writer.digest, outside) }
        entry = (index, operation.timestamp)
        appliedIndex = index
        do throws(ApplyStop) {
            switch operation.payload {
            case .change(let change):
                if !change.keepsBody(after: refusal) { try releaseBody(namedBy: change, &writer, &effects) }
                return .change(.failure(refusal))
            case .batchOps(let changes), .transaction(let changes):
                for change in changes { try releaseBody(namedBy: change, &writer, &effects) }
                return .batch(changes.map { _ in .failure(refusal) })
            }
        } catch {
            hasFailed = true
            switch error {
            case .failed(let failure): throw failure
            case .refused: preconditionFailure("releasing a body is never refused")
            }
        }
    }

    /// Passes an entry of the log that is no operation.
    package mutating func skip(to index: UInt64) {
        precondition(!hasFailed && index > appliedIndex, "the log is applied in order")
        appliedIndex = index
    }

    /// Writes what is written once a batch. The commit must follow.
    @specialized(where Transaction == RocksDBTransaction)
    package mutating func finishBatch<Transaction: KeyValueTransaction>(in transaction: Transaction) {
        precondition(!hasFailed, "a state machine that failed must be loaded anew")
        var writer = DigestingTransaction(transaction, digest: digest)
        bucketCache.finishBatch { entry in
            writer.put(
                entry.counters.encode(), for: KeySchema.counters(entry.record.id), in: KeySchema.system,
                replacing: entry.countersContribution)
        }
        writer.flush(&feed.page)
        quotas.flush(&writer)
        releaseQueues.flush(&writer)
        requestTotals.flush(&writer)
        flushSessionPage(&writer)
        if let coordination, coordination != storedCoordination?.record {
            let contribution = writer.put(
                coordination.encode(), for: KeySchema.coordination, in: KeySchema.system,
                replacing: storedCoordination?.contribution)
            storedCoordination = Stored(record: coordination, contribution: contribution)
        }
        if let outside, outside != storedOutside?.record {
            if case nil = storedOutside { hasFormat = false }
            let contribution = writer.put(
                outside.encode(), for: KeySchema.outside, in: KeySchema.system, replacing: storedOutside?.contribution)
            storedOutside = Stored(record: outside, contribution: contribution)
        }
        if nextBucketID != storedNextBucketID {
            nextBucketContribution = writer.put(
                NextBucketRecord(id: nextBucketID).encode(), for: KeySchema.nextBucketID, in: KeySchema.system,
                replacing: nextBucketContribution)
            storedNextBucketID = nextBucketID
        }
        digest = writer.digest
        // These two are no part of the state that the digest covers.
        if !hasFormat {
            let version = outside == nil ? KeySchema.schemaVersion : KeySchema.outsideSchemaVersion
            transaction.put(FormatRecord(schemaVersion: version).encode(), for: KeySchema.format, in: KeySchema.system)
            hasFormat = true
        }
        transaction.put(applied.encode(), for: KeySchema.applied, in: KeySchema.system)
    }

    // MARK: One change

    private mutating func make(
        _ changes: [MetadataChange], of operation: MetadataOperation, at index: UInt64,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ effects: inout ApplyEffects
    ) throws(MetadataStoreFailure) -> [Result<MetadataReply, EngineError>] {
        precondition(changes.count <= MetadataOperation.batchCountMax, "proposers bound their batches")
        var results: [Result<MetadataReply, EngineError>] = []
        results.reserveCapacity(changes.count)
        var place: UInt32 = 0
        for change in changes {
            results.append(try make(change, ChangeContext(operation, index, place), &writer, &effects))
            place += change.positionCount
        }
        return results
    }

    /// Makes all changes, or takes back those before the first that is refused: the others are answered with `.rolledBack` then.
    private mutating func makeAll<Transaction: KeyValueTransaction>(
        _ changes: [MetadataChange], of operation: MetadataOperation, at index: UInt64, _ transaction: Transaction,
        _ writer: inout DigestingTransaction<Transaction>, _ effects: inout ApplyEffects
    ) throws(MetadataStoreFailure) -> [Result<MetadataReply, EngineError>] {
        precondition(changes.count <= MetadataOperation.batchCountMax, "proposers bound their batches")
        let (before, written, savepoint, effectsBefore) = (self, writer, transaction.savepoint, effects)
        var results: [Result<MetadataReply, EngineError>] = []
        results.reserveCapacity(changes.count)
        var place: UInt32 = 0
        for (offset, change) in changes.enumerated() {
            let result = try make(change, ChangeContext(operation, index, place), &writer, &effects)
            place += change.positionCount
            results.append(result)
            guard case .failure = result else { continue }
            transaction.rollBack(to: savepoint)
            (self, writer, effects) = (before, written, effectsBefore)
            do throws(ApplyStop) {
                for change in changes { try releaseBody(namedBy: change, &writer, &effects) }
            } catch {
                guard case .failed(let failure) = error else { preconditionFailure("releasing a body is never refused") }
                throw failure
            }
            return changes.indices.map { $0 == offset ? result : .failure(.rolledBack) }
        }
        return results
    }

    private mutating func make(
        _ change: MetadataChange, _ context: ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ effects: inout ApplyEffects
    ) throws(MetadataStoreFailure) -> Result<MetadataReply, EngineError> {
        let writeCountBefore = writer.writeCount
        do throws(ApplyStop) {
            do throws(ApplyStop) {
                if isMetering { return .success(try performMetered(change, context, &writer, &effects)) }
                return .success(try perform(change, context, &writer, &effects))
            } catch {
                guard case .refused(var refusal) = error else { throw error }
                // A refusal is replicated state, which must be the same on members of an earlier release.
                if case nil = coordination { refusal.revision = nil }
                precondition(writer.writeCount == writeCountBefore, "a refusal is decided before the first write")
                if !change.keepsBody(after: refusal) { try releaseBody(namedBy: change, &writer, &effects) }
                return .failure(refusal)
            }
        } catch {
            switch error {
            case .failed(let failure): throw failure
            case .refused: preconditionFailure("releasing a body is never refused")
            }
        }
    }

    mutating func perform(
        _ change: MetadataChange, _ context: ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> MetadataReply {
        switch change {
        case .putObject(let request): try putObject(request, context, &writer, &effects)
        case .deleteObject(let request): try deleteObject(request, context, &writer, &effects)
        case .renameObject(let request): try renameObject(request, context, &writer, &effects)
        case .updateMetadata(let request): try updateMetadata(request, context, &writer)
        case .createBucket(let request): try createBucket(request, context, &writer, &effects)
        case .deleteBucket(let request): try deleteBucket(request, context, &writer, &effects)
        case .setBucketVersioning(let request): try setBucketVersioning(request, context, &writer, &effects)
        case .createMultipartUpload(let request): try createMultipartUpload(request, context, &writer)
        case .putPart(let request): try putPart(request, context, &writer, &effects)
        case .completeMultipartUpload(let request): try completeMultipartUpload(request, context, &writer, &effects)
        case .abortMultipartUpload(let request): try abortMultipartUpload(request, context, &writer, &effects)
        case .setObjectTagging(let request): try setObjectTagging(request, context, &writer)
        case .setObjectACL(let request): try setObjectACL(request, context, &writer)
        case .setBucketTagging(let request): try setBucketTagging(request, context, &writer)
        case .setBucketDocument(let request): try setBucketDocument(request, context, &writer, &effects)
        case .changeAccess(let request): try changeAccess(request, context, &writer, &effects)
        case .checkObject(let request): try checkObject(request, writer)
        case .checkEmpty(let request): try checkEmpty(request, writer)
        case .setAttributes(let request): try setAttributes(request, context, &writer, &effects)
        case .shareObject(let request): try shareObject(request, context, &writer, &effects)
        case .sharePart(let request): try putPart(request.part, sharing: request.source, context, &writer, &effects)
        case .replaceBody(let request): try replaceBody(request, &writer, &effects)
        case .trimChanges(let position): try trimChanges(before: position, context, &writer)
        case .setCursor(let request): try setCursor(request, &writer)
        case .abandonBodies(let ids): try abandonBodies(ids, context, &writer, &effects)
        case .recoverBodies(let ids): try recoverBodies(ids, &writer, &effects)
        case .tidyParts(let request): try tidyParts(request, context, &writer, &effects)
        case .setBucketLock(let request): try setBucketLock(request, context, &writer, &effects)
        case .setObjectLock(let request): try setObjectLock(request, context, &writer)
        case .setQuota(let request): try setQuota(request, &writer, &effects)
        case .countMetadata(let request): try countMetadata(request, &writer)
        case .expireObjects(let request): try expireObjects(request, context, &writer, &effects)
        case .pauseLifecycle(let request): try pauseLifecycle(request, &writer)
        case .markTime(let request): try markTime(request, &writer)
        case .noteBackup(let request): try noteBackup(request, &writer)
        case .rewrapKey(let request): try rewrapKey(request, &writer)
        case .readObject(let request): try readObject(request, writer)
        case .grantLease(let request): try grantLease(request, context, &writer)
        case .revokeLease(let request): try revokeLease(request, context, &writer, &effects)
        case .claimLeases: try claimLeases(context, &writer)
        case .keepLeases(let request): try keepLeases(request, context, &writer, &effects)
        case .acknowledgeReleased(let request): try acknowledgeReleased(request, &writer)
        case .countExternalBodies: try countExternalBodies(&writer)
        case .fenceRequest(let request): try fenceRequest(request.attempt, context, &writer)
        case .forgetRequests(let request): try forgetRequests(request, context, &writer)
        case .outside(let request): .number(try changeOutside(request, context, &writer, &effects))
        }
    }
}

/// What a change takes from the operation that carries it.
struct ChangeContext {
    /// Its place in the order of all changes: the version id, upload id or order that it gives out.
    private(set) var position: CommitPosition
    /// Milliseconds UTC.
    let timestamp: UInt64
    var cause: ChangeCause?

    /// For the second thing that a change does (`MetadataChange.positionCount`).
    var next: ChangeContext {
        var next = self
        next.position = CommitPosition(index: position.index, offset: position.offset + 1)
        return next
    }

    init(_ operation: MetadataOperation, _ index: UInt64, _ offset: UInt32) {
        position = CommitPosition(index: index, offset: offset)
        timestamp = operation.timestamp
        cause = operation.cause
    }
}

/// Reading records where there is no transaction.
package enum StoredRecords {
    package static func read<Record>(
        _ reader: some KeyValueReader, _ key: [UInt8], in family: ColumnFamily, tier: ReadTier = .all,
        _ decode: (RawSpan) throws(RecordDamage) -> Record
    ) throws(MetadataStoreFailure) -> Record? {
        let outcome: Result<Record, RecordDamage>?
        do {
            outcome = try reader.withValue(key, in: family, tier: tier) { value in
                do throws(RecordDamage) { return .success(try decode(value)) } catch { return .failure(error) }
            }
        } catch { throw .store(error) }
        switch outcome {
        case nil: return nil
        case .success(let record)?: return record
        case .failure(let damage)?: throw .damaged(damage)
        }
    }
}
