import FileAccess
import KeyValueStore
import MetadataState
import ObjectDataStore
import Raft
import RaftStorage
import ReplicaCore

/// A private copy of a state that no replica is running on, with its whole log applied: another node may have acknowledged an
/// entry that this one never knew as committed. The original files are only read. Every call blocks.
struct FormerState {
    /// In `kv_path`. The next copy or start removes what a crash has left there.
    static let folderName = "former-state"

    let genesis: Genesis
    let machine: ReplicatedStateMachine
    let store: RocksDBStore
    /// Nil if it is damaged, and the caller has accepted that.
    let log: SegmentedLog?
    let stored: StoredLog
    /// The last entry that the node knew as committed.
    let committed: LogIndex
    let folder: Folder

    /// Holds the copy, and keeps a second command out.
    struct Folder: Sendable {
        let path: String
        private let fileSystem: any FileSystem
        private let lock: DataDirectoryLock

        init(_ path: String, _ fileSystem: any FileSystem) throws {
            try fileSystem.makeDirectories(path)
            lock = try DataDirectoryLock(directory: path, fileSystem: fileSystem)
            (self.path, self.fileSystem) = (path, fileSystem)
            try empty()
        }

        private func empty() throws {
            for name in try fileSystem.list(path) where name != DataDirectoryLock.fileName {
                try fileSystem.removeAll("\(path)/\(name)")
            }
        }

        func remove() {
            try? empty()
            try? fileSystem.unlink("\(path)/\(DataDirectoryLock.fileName)")
            withExtendedLifetime(lock) { _ = try? fileSystem.removeDirectory(path) }
        }
    }

    /// Removes the links of a command that was killed, which would keep deleted files on the disk. A command that still runs holds
    /// the folder's lock. A failure must not keep the node from starting.
    static func removeLeftovers(_ node: RaftNodeConfiguration, bodiesPath: String) {
        let (copy, bodies) = ("\(node.statePaths.keyValue)/\(folderName)", "\(bodiesPath)/\(ObjectDataStore.formerBodiesName)")
        guard [copy, bodies].contains(where: { (try? node.fileSystem.status($0)) != nil }),
            let folder = try? Folder(copy, node.fileSystem)
        else { return }
        try? node.fileSystem.removeAll(bodies)
        folder.remove()
    }

    /// `close` must follow.
    ///
    /// - Parameter shelf: the name of the folders that were set aside. Without one, the caller holds the data directory's lock.
    /// - Returns: nil if there is no state.
    static func open(
        _ node: RaftNodeConfiguration, of identity: NodeIdentity, shelf: String? = nil, acceptsDamagedLog: Bool = false
    ) throws -> FormerState? {
        let (fileSystem, suffix) = (node.fileSystem, shelf.map { "/\($0)" } ?? "")
        var source = node
        source.logDirectory += suffix
        source.statePaths.keyValue += suffix
        source.statePaths.snapshots += suffix
        let root = source.statePaths.keyValue
        let original = try StorePointer.load(in: root, fileSystem).map { "\(root)/\($0.directoryName)" } ?? root
        var names: [String] = []
        do throws(FileSystemError) { names = try fileSystem.list(original) } catch {
            guard error.code == .notFound else { throw error }
        }
        guard names.contains(RocksDBFileName.current) else {
            guard names.contains(where: StateStorage.ownsKeyValueEntry) || original != root else { return nil }
            throw RaftNodeError.promotion("the store in \(original) is damaged: it has no CURRENT file")
        }
        let folder = try Folder("\(node.statePaths.keyValue)/\(folderName)", fileSystem)
        var state: FormerState?
        defer { if state == nil { folder.remove() } }
        let paths = StateStorage.Paths(keyValue: "\(folder.path)/store", snapshots: "\(folder.path)/snapshots")
        let storage = try StateStorage(paths: paths, fileSystem: fileSystem)
        for name in names.compactMap({ RocksDBFileName($0) }) {
            let path = "\(original)/\(name)"
            do throws(FileSystemError) {
                try fileSystem.duplicate(path, as: "\(paths.keyValue)/\(name)", mayLink: name.isImmutable)
            } catch {
                guard error.path == path, error.code != .noSpace else { throw error }
                throw RaftNodeError.promotion("the store cannot be read: \(error)")
            }
        }
        var replay = try TailReplay(storage, source)
        defer { if state == nil { replay.store.close() } }
        let start = replay.machine.state
        guard let genesis = start.genesis else { return nil }

        source.fileSystem = UnchangingFileSystem(base: fileSystem)
        source.log.reserveCountMin = 0
        source.log.reserveCountMax = 0
        source.log.acceptsLostEnd = acceptsDamagedLog
        var opened: (log: SegmentedLog, recovered: RecoveredLog)?
        do { opened = try source.openLog(of: identity, isExpected: true) } catch {
            guard acceptsDamagedLog, case RaftNodeError.log(.refused) = error else { throw error }
        }
        guard let (log, recovered) = opened, !acceptsDamagedLog || recovered.baseIndex <= start.applied else {
            state = FormerState(
                genesis: genesis, machine: replay.machine, store: replay.store, log: nil, stored: StoredLog(behind: start.mark),
                committed: start.applied, folder: folder)
            return state
        }
        var stored = recovered.stored(applied: start.applied)
        // After an interrupted installation of a snapshot, the log is that of the previous state.
        if case .restart(let mark) = try ReplicaStart.repair(stored: stored, state: start, installed: start.applied) {
            stored = StoredLog(behind: mark)
        }
        let last = stored.lastIndex
        try replay.apply(through: last) { try log.entries(from: $0, through: last, byteCountMax: TailReplay.readByteCountMax) }
        state = FormerState(
            genesis: genesis, machine: replay.machine, store: replay.store, log: log, stored: stored,
            committed: max(start.applied, recovered.hardState.commit), folder: folder)
        return state
    }

    /// The entry at which the replay has stopped, because it restores a snapshot file that is not staged.
    var skippedRestore: LogIndex? { machine.appliedIndex < stored.lastIndex ? machine.appliedIndex.next : nil }

    func close() {
        store.close()
        folder.remove()
    }
}

extension FileSystem {
    /// Nothing is synced.
    func duplicate(_ source: String, as target: String, mayLink: Bool) throws(FileSystemError) {
        if mayLink {
            do throws(FileSystemError) { return try link(source, to: target) } catch {
                guard error.code == .cannotLink else { throw error }
            }
        }
        let file = try open(source, .read)
        _ = try file.copy(at: 0, byteCount: try file.byteCount(), to: try open(target, .createNew))
    }
}
