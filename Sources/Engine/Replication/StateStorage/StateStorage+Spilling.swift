import FileAccess
import KeyValueStore
import MetadataState
import Raft
import ReplicaCore

/// Without `ApplyRules.boundsWork`, one entry can write gigabytes. It is then applied to a checkpoint, which replaces the store.
extension StateStorage {
    /// Applies and commits a batch in bounded memory. After an error, the next start finds all of it or nothing.
    ///
    /// - Returns: also the store that has the state now. If that is another one, the old one is unchanged.
    @inline(never)
    func applySpilling(
        _ batch: [Entry], to machine: inout ReplicatedStateMachine, in store: RocksDBStore, within limits: ApplyLimits,
        for proposer: Proposer
    ) throws(ApplyFailure) -> (report: ApplyReport, store: RocksDBStore) {
        var copyCount = 0
        let transaction = SpillingTransaction(on: store) { [self] () throws(KeyValueStoreError) -> RocksDBStore in
            copyCount += 1
            return try openCopy(of: store, at: "\(paths.spill)/\(batch[0].index.rawValue)-\(copyCount)")
        }
        defer {
            transaction.spilled?.close()
            // What cannot be removed now goes at the next start.
            if copyCount > 0 { try? fileSystem.removeAll(paths.spill) }
        }
        let report = try machine.apply(batch, in: transaction, workByteCountMax: limits.workByteCountMax, for: proposer)
        do {
            try (transaction.spilled ?? store).commit(transaction.rest, durability: report.durability)
            guard let spilled = transaction.spilled else { return (report, store) }
            let finished = "\(paths.spill)/finished"
            try spilled.createCheckpointAtOnce(at: finished)
            return (report, try replaceStore(at: report.index, report.term, fill: { try fileSystem.rename(finished, to: $0) }))
        } catch { throw .store(.store(Self.storeError(error))) }
    }

    private func openCopy(of store: RocksDBStore, at path: String) throws(KeyValueStoreError) -> RocksDBStore {
        do { try fileSystem.makeDirectories(paths.spill) } catch { throw Self.storeError(error) }
        try store.createCheckpointAtOnce(at: path)
        // The checkpoint has emptied the store's write buffers, but its cache still serves readers.
        var options = options
        options.blockCacheBytes = min(options.blockCacheBytes, 64 << 20)
        return try RocksDBStore(path: path, families: KeySchema.families, options: options)
    }

    /// Keeps a full disk apart from other failures, because a node recovers from it by itself.
    private static func storeError(_ error: any Error) -> KeyValueStoreError {
        switch error {
        case let error as KeyValueStoreError: error
        case StateStorageError.store(let error): error
        case StateStorageError.fileSystem(let error): storeError(error)
        default: KeyValueStoreError((error as? FileSystemError)?.code == .noSpace ? .noSpace : .ioError, "\(error)")
        }
    }
}
