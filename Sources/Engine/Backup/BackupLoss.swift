import BodyIdentity
import KeyValueStore
import MetadataState

/// What was removed from the copy of a state because bodies are lost. It takes memory for each lost object, and none for the others.
struct BackupLoss: Sendable {
    /// Objects that are given up in one commit.
    private static let batchCountMax = 1000

    private(set) var objects: [LostObject] = []
    /// Bodies that the state no longer names: the lost ones, and the other parts of their objects.
    private(set) var bodies: Set<BodyID> = []

    init() {}

    /// Removes everything that needs one of the bodies from the store, durably. Blocks.
    init(of lost: Set<BodyID>, in store: RocksDBStore) throws(BackupError) {
        guard !lost.isEmpty else { return }
        var machine = try BackupError.records { () throws(MetadataStoreFailure) in
            try MetadataStateMachine(loading: store.makeSnapshot())
        }
        let found = try BackupError.records { () throws(MetadataStoreFailure) in
            try machine.objects(needing: lost, in: store.makeTransaction())
        }
        var effects = ApplyEffects()
        for start in stride(from: 0, to: found.count, by: Self.batchCountMax) {
            let transaction = store.makeTransaction()
            try BackupError.records { () throws(MetadataStoreFailure) in
                for object in found[start...].prefix(Self.batchCountMax) {
                    try machine.giveUp(object, in: transaction, effects: &effects)
                }
            }
            machine.finishBatch(in: transaction)
            try BackupError.store { () throws(KeyValueStoreError) in try store.commit(transaction, durability: .buffered) }
        }
        try BackupError.store { () throws(KeyValueStoreError) in try store.flush() }
        objects = found
        bodies = Set(effects.releasedBodies)
    }
}
