package import KeyValueStore
package import MetadataState
import Raft

/// Access, object lock and lifecycle during a restore.
extension ReplicatedStateMachine {
    /// After an operation that was applied while a restore is prepared.
    @inline(never)
    mutating func noteForRestore(
        _ operation: MetadataOperation, _ outcome: MetadataOutcome, at index: LogIndex,
        in transaction: some KeyValueTransaction,
        _ report: inout ApplyReport
    ) throws(MetadataStoreFailure) {
        try noteLocks(setBy: operation, outcome, in: transaction, &report)
        guard state.version >= .safeDefaults else { return }
        for (change, result) in zip(operation.payload.changes, outcome.results) {
            guard case .success = result, change.affectsAccess else { continue }
            restore.preparation?.accessIndex = index
            return writeRestore(in: transaction, &report)
        }
    }

    private mutating func noteLocks(
        setBy operation: MetadataOperation, _ outcome: MetadataOutcome, in transaction: some KeyValueTransaction,
        _ report: inout ApplyReport
    ) throws(MetadataStoreFailure) {
        guard restore.preparation?.hasNewLock == false else { return }
        for (change, result) in zip(operation.payload.changes, outcome.results) {
            guard case .success(let reply) = result, try Self.hasLocked(change, reply, transaction) else { continue }
            restore.preparation?.hasNewLock = true
            return writeRestore(in: transaction, &report)
        }
    }

    private static func hasLocked(
        _ change: MetadataChange, _ reply: MetadataReply, _ reader: some KeyValueReader
    ) throws(MetadataStoreFailure) -> Bool {
        if case .setObjectLock(let request) = change {
            return request.setting != .legalHold(isOn: false) && request.setting != .retention(nil)
        }
        // A new version may have its lock from the request, from its upload or from the bucket's default.
        guard case .put(let put) = reply, case .version(let position) = put.versionID, let name = change.bucket?.name,
            let bucket = try StoredRecords.read(reader, KeySchema.bucket(name), in: KeySchema.buckets, BucketRecord.decode),
            bucket.controls.hasLock
        else { return false }
        let key: ObjectKey
        switch change {
        case .putObject(let request): key = request.key
        case .completeMultipartUpload(let request): key = request.upload.key
        case .setAttributes(let request): key = request.key
        case .shareObject(let request): key = request.key
        case .renameObject(let request): key = request.destination
        default: return false
        }
        let record = try StoredRecords.read(
            reader, KeySchema.version(bucket.id, key.bytes, position), in: KeySchema.objects, VersionRecord.decode)
        return record?.protection?.lock.preventsDeletion(LockRelease()) ?? false
    }
}

extension MetadataStateMachine {
    /// Turns a saved state into the next one of a single node, as `ReplicatedStateMachine.replaceMetadata` does for a replica. The
    /// commit must follow.
    package mutating func succeed(
        alone running: some KeyValueReader, as lineage: OutsideID, in transaction: some KeyValueTransaction
    ) throws(MetadataStoreFailure) {
        var old = try MetadataStateMachine(loading: running)
        old.rules = ApplyRules(at: .newest)
        let index = IndexShift.stateIndex(restoring: appliedIndex, at: old.appliedIndex + 1)
        try beginLineage(lineage, replacing: old.outside, in: transaction)
        try leaveCluster(in: transaction)
        try continueCoordination(of: old, in: transaction)
        beginChangeHistory(from: index, isRestore: true, in: transaction)
        try keepControls(of: running, at: index, in: transaction)
        if appliedIndex < index { skip(to: index) }
        finishBatch(in: transaction)
    }

    /// For the state of a snapshot that replaces `old`. Its lifecycle rules may be the reason for the restore, so they are paused.
    /// The `TimeMark` is not restored: with an old one, a node that has only its own clock would stop believing it.
    mutating func keepControls(
        of old: some KeyValueReader, at index: UInt64, in transaction: some KeyValueTransaction
    ) throws(MetadataStoreFailure) {
        let hasRules: Bool
        do throws(KeyValueStoreError) {
            var cursor = try transaction.makeCursor(in: KeySchema.system, from: KeySchema.lifecyclePrefix, to: nil, tier: .all)
            try cursor.seekToFirst()
            hasRules = cursor.isValid && cursor.copiedKey.starts(with: KeySchema.lifecyclePrefix)
        } catch { throw .store(error) }
        let before = try StoredRecords.read(old, KeySchema.lifecycleState, in: KeySchema.system, LifecycleState.decode)
        let saved = try StoredRecords.read(transaction, KeySchema.lifecycleState, in: KeySchema.system, LifecycleState.decode)
        let mark = try StoredRecords.read(old, KeySchema.timeMark, in: KeySchema.system, TimeMark.decode)
        let isPaused = hasRules || before?.isPaused == true
        var changes: [MetadataChange] = []
        if isPaused != (saved?.isPaused ?? false) { changes.append(.pauseLifecycle(PauseLifecycle(isPaused))) }
        if let mark { changes.append(.markTime(MarkTime(mark))) }
        // A file knows only the backups before it.
        if let backup = try StoredRecords.read(old, KeySchema.lastBackup, in: KeySchema.system, LastBackup.decode) {
            changes.append(.noteBackup(NoteBackup(backup)))
        }
        if changes.isEmpty { return }
        var effects = ApplyEffects()
        let operation = MetadataOperation(opID: 0, timestamp: mark?.milliseconds ?? 0, payload: .batchOps(changes))
        _ = try apply(operation, at: index, in: transaction, effects: &effects)
    }
}
