import Engines
package import FileAccess
package import KeyValueStore
import MetadataState
package import Raft
import ReplicaCore
import Synchronization

/// Where a replica's state lives, and its snapshots.
///
/// ```
/// <kv_path>/             the store, until one is installed
///   STORE                which directory is the store since then
///   installed-9-2-1/     the store that was installed at entry 9 of term 2
///   restored-9-2-1/      the store that entry 9 of term 2 has made of a snapshot file, or by spilling
/// <snapshots>/
///   9-2/                 this node's snapshot at entry 9 of term 2: files of RocksDB, linked, and `manifest`
///   taking/              one that is being made
///   incoming/            one that is being received
///   restoring            the state of a snapshot file that is about to be restored
/// ```
///
/// Nothing is where it counts before it is whole and durable: a directory is filled under another name and renamed, or named by a pointer
/// that is renamed. So a crash between any two steps leaves the old or the new (docs/formats/snapshot.md has the cases), and the next
/// `open` removes the rest. The directories are this process's alone (`DataDirectoryLock`), and only one `StateStorage` uses them.
///
/// All calls block: not for event loops. Any thread may make them; taking a snapshot, what belongs to a reception, and reading chunks do
/// not wait for each other.
package final class StateStorage: Sendable {
    package struct Paths: Sendable {
        /// `kv_path` of the configuration.
        package var keyValue: String
        /// `snapshot_dir` of the configuration. On the file system of `keyValue`, or files are copied where they could be linked.
        package var snapshots: String

        package init(keyValue: String, snapshots: String) {
            self.keyValue = keyValue
            self.snapshots = snapshots
        }

        var taking: String { "\(snapshots)/taking" }
        var incoming: String { "\(snapshots)/incoming" }
        var restoring: String { "\(snapshots)/restoring" }
        /// A checkpoint on which a promotion tries out the log.
        var rehearsal: String { "\(keyValue)/rehearsal" }
        /// Checkpoints for an entry that does not fit into memory.
        var spill: String { "\(keyValue)/spill" }
    }

    /// What the state's directory is now, and those it was before that somebody may still read.
    struct Stores: Sendable {
        /// Nil: `kv_path` itself.
        var pointer: StorePointer?
        /// Of the store when it was opened; nil: it was not, or belongs to no cluster.
        var opened: (genesis: Genesis, applied: LogIndex)?
        var isOpen = false
        /// Replaced ones of this process whose files are still there.
        var replaced: [String] = []
    }

    let paths: Paths
    let options: RocksDBOptions
    let fileSystem: any FileSystem
    let stores: Mutex<Stores>
    let closedStores = ClosedStores()
    /// This node's, sorted by index.
    let snapshots = Mutex<[StoredSnapshot]>([])
    /// Held while a snapshot is taken.
    let checksums = Mutex(ChecksumCache())
    /// Held during what belongs to a reception, and during an installation.
    let reception = Mutex<Reception?>(nil)

    /// - Parameter options: the write-ahead log is switched off: the Raft log is the only one.
    package init(
        paths: Paths, options: RocksDBOptions = RocksDBOptions(), fileSystem: any FileSystem
    ) throws(StateStorageError) {
        self.paths = paths
        var options = options
        options.usesWriteAheadLog = false
        self.options = options
        self.fileSystem = fileSystem
        try StateStorageError.files { () throws(FileSystemError) in
            for path in [paths.keyValue, paths.snapshots, paths.incoming] { try fileSystem.makeDirectories(path) }
        }
        stores = Mutex(Stores(pointer: try StorePointer.load(in: paths.keyValue, fileSystem)))
    }

    /// Where the state was installed last (for `ReplicaStart.repair`); nil: never.
    package var installedIndex: LogIndex? {
        stores.withLock { stores in stores.pointer.flatMap { $0.origin == .installed ? $0.index : nil } }
    }

    /// Opens the store that the pointer names, or makes an empty one, and clears away what interrupted installations left.
    ///
    /// - Precondition: the first call.
    /// - Throws: `.damaged` also where the pointer is lost though there are installed stores: which one counts only the operator can say.
    package func open() throws(StateStorageError) -> RocksDBStore {
        let pointer = stores.withLock { stores in
            precondition(!stores.isOpen, "the state is open")
            stores.isOpen = true
            return stores.pointer
        }
        try removeUnfinished(pointer)
        let path = storePath(pointer)
        let store = try openStore(at: path)
        // The node may have been alone, and in the middle of a restore.
        do throws(EngineError) { try StagedState(in: paths.keyValue, fileSystem).finish(in: store) } catch {
            throw .damaged(path: path, reason: error.detail)
        }
        let state: ReplicatedState
        do throws(MetadataStoreFailure) {
            state = try ReplicatedStateMachine(loading: store.makeSnapshot()).state
            stores.withLock { $0.opened = state.genesis.map { ($0, state.applied) } }
        } catch { throw StateStorageError(error, path: path) }
        if let pointer { try removeStores(replacedBy: pointer) }
        try removeReceptions { $0 > state.applied }
        return store
    }

    func storePath(_ pointer: StorePointer?) -> String {
        pointer.map { "\(paths.keyValue)/\($0.directoryName)" } ?? paths.keyValue
    }

    func openStore(at path: String) throws(StateStorageError) -> RocksDBStore {
        let closedStores = closedStores
        closedStores.remove(path)
        return try StateStorageError.store { () throws(KeyValueStoreError) in
            try RocksDBStore(path: path, families: KeySchema.families, options: options) { closedStores.add(path) }
        }
    }

    // MARK: Stores that were replaced

    /// Removes what never became the state. This comes first, because opening the store may need the space.
    private func removeUnfinished(_ pointer: StorePointer?) throws(StateStorageError) {
        let directory = paths.keyValue
        let names = try StateStorageError.files { () throws(FileSystemError) in try fileSystem.list(directory).sorted() }
        let installed = names.compactMap { StorePointer(directoryName: $0) }
        if let pointer {
            // RocksDB would make a new store in an empty directory.
            let hasStore = try StateStorageError.files { () throws(FileSystemError) in
                try fileSystem.exists("\(storePath(pointer))/CURRENT")
            }
            guard hasStore else {
                throw .damaged(
                    path: "\(directory)/\(StorePointer.fileName)",
                    reason: "it refers to \(pointer.directoryName), which is missing or has no CURRENT file")
            }
        } else if let first = installed.first?.directoryName,
            !names.contains("CURRENT") || names.contains(StorePointer.fileName)
        {
            // An installation never begins before there is a store.
            throw .damaged(
                path: "\(directory)/\(StorePointer.fileName)",
                reason: "it is missing, though there is an installed store \(first)")
        }
        try StateStorageError.files { () throws(FileSystemError) in
            for other in installed where other != pointer && other.number >= pointer?.number ?? 0 {
                try fileSystem.removeAll(storePath(other))
            }
            for path in [paths.taking, "\(paths.taking).tmp", paths.restoring, paths.rehearsal, paths.spill] {
                try fileSystem.removeAll(path)
            }
            try ExportedCheckpoints.removeAll(in: directory, fileSystem: fileSystem)
        }
    }

    /// - Precondition: the pointer's store has opened. Until then, an earlier one may be the only one that does.
    private func removeStores(replacedBy pointer: StorePointer) throws(StateStorageError) {
        try removeFiles(ofStoreAt: paths.keyValue)
        try StateStorageError.files { () throws(FileSystemError) in
            for other in try fileSystem.list(paths.keyValue).compactMap({ StorePointer(directoryName: $0) })
            where other != pointer {
                try fileSystem.removeAll(storePath(other))
            }
        }
    }

    /// - Parameter listener: called when the last reader of a store has gone, on whichever thread that is: the time for
    ///   `removeClosedStores` on another one.
    package func whenStoreCloses(_ listener: @escaping @Sendable () -> Void) { closedStores.listen(listener) }

    /// Removes the files of replaced stores that nobody reads any more. What cannot be removed now is removed later.
    package func removeClosedStores() throws(StateStorageError) {
        let replaced = stores.withLock { $0.replaced }
        for path in replaced where closedStores.contains(path) {
            if path == paths.keyValue {
                try removeFiles(ofStoreAt: path)
            } else {
                try StateStorageError.files { () throws(FileSystemError) in try fileSystem.removeAll(path) }
            }
            stores.withLock { $0.replaced.removeAll { $0 == path } }
        }
    }

    /// Only what RocksDB calls its files: there is more in that directory.
    private func removeFiles(ofStoreAt path: String) throws(StateStorageError) {
        try StateStorageError.files { () throws(FileSystemError) in
            for name in try fileSystem.list(path) where Self.isStoreFile(name) { try fileSystem.removeAll("\(path)/\(name)") }
        }
    }

    static func isStoreFile(_ name: String) -> Bool {
        RocksDBFileName(name) != nil || ["IDENTITY", "LOCK", "LOG", RocksDBFileName.syncedLengths].contains(name)
            || name.hasPrefix("LOG.old.")
            || name.hasSuffix(".dbtmp")
    }
}

/// Paths of stores whose last reader has gone, in this process.
final class ClosedStores: Sendable {
    private struct State {
        var paths: [String] = []
        var listener: (@Sendable () -> Void)?
    }

    private let state = Mutex(State())

    func listen(_ listener: @escaping @Sendable () -> Void) { state.withLock { $0.listener = listener } }
    func remove(_ path: String) { state.withLock { $0.paths.removeAll { $0 == path } } }
    func contains(_ path: String) -> Bool { state.withLock { $0.paths.contains(path) } }

    func add(_ path: String) {
        let listener = state.withLock { state in
            state.paths.append(path)
            return state.listener
        }
        listener?()
    }
}
