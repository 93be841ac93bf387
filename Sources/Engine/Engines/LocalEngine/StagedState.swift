package import FileAccess
package import KeyValueStore
package import MetadataState

/// The state that a restore has chosen for a single node, in a directory beside the store's files.
///
/// ```
///   checkpoint ─► rename to "staged" (the restore is decided) ─► copy into the store, in many commits ─► remove
/// ```
///
/// The store is a mixture of two states for as long as the directory exists, so whoever opens it must call `finish` first.
package struct StagedState: Sendable {
    /// Of one commit.
    private static let batchByteCount = 4 << 20

    private let keyValuePath: String
    private let fileSystem: any FileSystem

    package init(in keyValuePath: String, _ fileSystem: any FileSystem) {
        (self.keyValuePath, self.fileSystem) = (keyValuePath, fileSystem)
    }

    private var path: String { "\(keyValuePath)/staged" }

    /// Blocks. - Throws: `.unknownOutcome` if the next start may find the directory.
    func stage(_ state: RocksDBStore) throws(EngineError) {
        let checkpoint = ExportedCheckpoints.makePath(in: keyValuePath)
        defer { ExportedCheckpoints.discard(checkpoint, fileSystem: fileSystem) }
        do throws(KeyValueStoreError) {
            try state.flush()
            try state.createCheckpoint(at: checkpoint)
        } catch { throw EngineError(error) }
        do throws(FileSystemError) { try rename(checkpoint, to: path) } catch { throw EngineError(.unknownOutcome, "\(error)") }
    }

    /// Makes the store equal to the staged state, if there is one. It can be repeated after a failure or a crash. Blocks.
    package func finish(in store: RocksDBStore) throws(EngineError) {
        do {
            do throws(FileSystemError) { _ = try fileSystem.status(path) } catch {
                if error.code == .notFound { return }
                throw error
            }
            let staged = try RocksDBStore(reading: path, families: KeySchema.families)
            defer { staged.close() }
            for family in KeySchema.families { try Self.copy(family, from: staged.makeSnapshot(), to: store) }
            try store.flush()
            // At once, because a part of it must never be taken for the whole.
            let used = ExportedCheckpoints.makePath(in: keyValuePath)
            try rename(path, to: used)
            ExportedCheckpoints.discard(used, fileSystem: fileSystem)
        } catch { throw EngineError(.ioError, "the restored state in \(path) could not be copied into the store: \(error)") }
    }

    private func rename(_ source: String, to target: String) throws(FileSystemError) {
        try fileSystem.rename(source, to: target)
        try fileSystem.synchronizeDirectory(keyValuePath)
    }

    private static func copy(
        _ family: ColumnFamily, from source: RocksDBSnapshot, to store: RocksDBStore
    ) throws(KeyValueStoreError) {
        let old = try store.makeSnapshot().makeCursor(in: family, from: [], to: nil, tier: .all)
        let new = try source.makeCursor(in: family, from: [], to: nil, tier: .all)
        try old.seekToFirst()
        try new.seekToFirst()
        while old.isValid || new.isValid {
            let transaction = store.makeTransaction()
            var byteCount = 0
            while byteCount < batchByteCount, old.isValid || new.isValid {
                let (oldKey, newKey) = (old.isValid ? old.copiedKey : nil, new.isValid ? new.copiedKey : nil)
                if let oldKey, newKey.map({ oldKey.lexicographicallyPrecedes($0) }) ?? true {
                    transaction.delete(oldKey, in: family)
                    byteCount += oldKey.count
                    try old.next()
                } else if let newKey {
                    let value = new.withValue { $0.copy(0..<$0.byteCount) }
                    transaction.put(value, for: newKey, in: family)
                    byteCount += newKey.count + value.count
                    if oldKey == newKey { try old.next() }
                    try new.next()
                }
            }
            try store.commit(transaction, durability: .buffered)
        }
    }
}
