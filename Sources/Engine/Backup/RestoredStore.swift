import BodyIdentity
import Engines
import KeyValueStore
import MetadataState

/// The store that was unpacked from a backup file, on its way to be a single node's.
struct RestoredStore: Sendable {
    let store: RocksDBStore
    let snapshot: RocksDBSnapshot
    private let file: OpenedBackup

    /// Opens it, and looks whether it is what the file says: every record is read, and the digest computed anew. Blocks.
    ///
    /// - Throws: `.damaged`: the file was made of something else than it says.
    init(at path: String, expecting file: OpenedBackup) throws(BackupError) {
        self.file = file
        let opened = try file.readingState { () throws(BackupError) in
            try BackupError.store { () throws(KeyValueStoreError) in try RocksDBStore(path: path, families: KeySchema.families)
            }
        }
        store = opened
        snapshot = opened.makeSnapshot()
        do throws(BackupError) { try file.check(snapshot) } catch {
            opened.close()
            throw error
        }
    }

    /// - Throws: `.damaged` if the state in the file does not name that body.
    func expect(_ body: StoredBody) throws(BackupError) { try file.expect(body, in: snapshot) }

    /// Whether the state in the file, before any amendment, names this body of its base.
    func names(_ body: StoredBody) throws(BackupError) -> Bool {
        try BackupError.reading(snapshot) { state throws(MetadataReadError) in
            try state.bodyReference(body.id)?.length == body.length
        }
    }

    /// False if the body was given up, or was found in an outside store.
    func needsFile(of body: StoredBody) throws(BackupError) -> Bool {
        try BackupError.reading(store.makeSnapshot()) { state throws(MetadataReadError) in
            guard let reference = try state.bodyReference(body.id) else { return false }
            return reference.isLocal && reference.copy == nil
        }
    }

    /// Begins the lineage, drops what replication keeps, makes everything durable, and closes the store. Blocks.
    ///
    /// - Returns: whether it has paused lifecycle, because the state has rules. They may be the reason for the restore.
    func finish(as lineage: OutsideID) throws(BackupError) -> Bool {
        let inherited = try file.inheritedAccess(in: self.snapshot)
        let amendments = try BackupError.reading(store.makeSnapshot()) { state throws(MetadataReadError) in
            try InheritedAccess.amendments(storing: inherited, in: state)
        }
        try BackupError.records { () throws(MetadataStoreFailure) in try StateAmendment.apply(amendments, to: self.store) }
        let (store, snapshot) = (store, store.makeSnapshot())
        var machine = try BackupError.records { () throws(MetadataStoreFailure) in try MetadataStateMachine(loading: snapshot) }
        let transaction = store.makeTransaction()
        let hasRules = try snapshot.hasLifecycleRules()
        try BackupError.records { () throws(MetadataStoreFailure) in
            try machine.continueCoordination(at: LocalEngineConfiguration.systemClock(), in: transaction)
            try machine.beginLineage(lineage, in: transaction)
            try machine.leaveCluster(in: transaction)
            guard hasRules else { return }
            var effects = ApplyEffects()
            let pause = MetadataOperation(opID: 0, timestamp: 0, change: .pauseLifecycle(PauseLifecycle(true)))
            _ = try machine.apply(pause, at: machine.appliedIndex + 1, in: transaction, effects: &effects)
            machine.finishBatch(in: transaction)
        }
        try BackupError.store { () throws(KeyValueStoreError) in
            try store.commit(transaction, durability: .synced)
            try store.flush()
        }
        close()
        return hasRules
    }

    func close() { store.close() }
}
