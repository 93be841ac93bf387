import FileAccess
import KeyValueStore
import MetadataState
import Raft
import ReplicaCore

/// Applies a log to a store that no replica is running on, whether or not the entries are known to be committed. It deletes no
/// bodies. Every call blocks.
struct TailReplay {
    static let readByteCountMax = 4 << 20

    let storage: StateStorage
    private(set) var store: RocksDBStore
    var machine: ReplicatedStateMachine
    private let configuration: RaftNodeConfiguration

    /// The snapshot files of restores among the entries are fetched beforehand, while the peers are connected.
    static func stagedPath(for index: LogIndex, _ configuration: RaftNodeConfiguration) -> String {
        "\(configuration.statePaths.snapshots)/\(stagedName(index.rawValue))"
    }

    /// An operator may keep files with similar names in that directory.
    static func isStaged(_ name: String) -> Bool { UInt64(name.filter(\.isNumber)).map(stagedName) == name }

    private static func stagedName(_ index: UInt64) -> String { "promotion-\(index).staged" }

    /// Opens the store, which the caller closes.
    init(_ storage: StateStorage, _ configuration: RaftNodeConfiguration) throws {
        let store = try storage.open()
        do {
            machine = try ReplicatedStateMachine(loading: store.makeSnapshot(), supporting: configuration.replica.version)
        } catch {
            store.close()
            throw error
        }
        (self.storage, self.store, self.configuration) = (storage, store, configuration)
    }

    /// On a checkpoint of the store. The caller removes `Paths.rehearsal` afterwards, or else the next start does.
    static func onCopy(of store: RocksDBStore, _ configuration: RaftNodeConfiguration) throws -> TailReplay {
        let root = configuration.statePaths.rehearsal
        try configuration.fileSystem.removeAll(root)
        try configuration.fileSystem.makeDirectories(root)
        let paths = StateStorage.Paths(keyValue: "\(root)/store", snapshots: "\(root)/snapshots")
        try store.createCheckpoint(at: paths.keyValue)
        return try TailReplay(try StateStorage(paths: paths, fileSystem: configuration.fileSystem), configuration)
    }

    /// Stops early at a restore whose file is not staged.
    ///
    /// - Parameter read: some entries from that one on.
    mutating func apply(through last: LogIndex, read: (LogIndex) throws -> [Entry]) throws {
        while machine.appliedIndex < last {
            var entries = try read(machine.appliedIndex.next)[...]
            while let step = try machine.nextStep(of: entries, within: configuration.applyLimits) {
                switch step {
                case .batch(let batch):
                    // Starts count from 1, so no result is reported.
                    let (report, next) = try storage.applySpilling(
                        batch, to: &machine, in: store, within: configuration.applyLimits,
                        for: Proposer(node: configuration.nodeID, start: 0))
                    if next !== store { store.close() }
                    store = next
                    entries = entries.drop { $0.index <= report.index }
                case .replacement(let replacement, let entry):
                    guard try replace(by: replacement, at: entry) else { return }
                    entries = entries.dropFirst()
                }
            }
        }
    }

    private mutating func replace(by replacement: StateReplacement, at entry: Entry) throws -> Bool {
        let (staged, fileSystem) = (Self.stagedPath(for: entry.index, configuration), configuration.fileSystem)
        guard try fileSystem.exists(staged) else { return false }
        // Restoring consumes its file, and a crash may make it start over.
        try fileSystem.removeAll(storage.restoringPath)
        let source = try fileSystem.open(staged, .read)
        _ = try source.copy(
            at: 0, byteCount: try source.byteCount(), to: try fileSystem.open(storage.restoringPath, .createNew))
        let old = store
        var next = machine
        store = try storage.restore(replacement.snapshot, at: entry.index, entry.term) { restored in
            _ = try next.replaceMetadata(with: restored, keeping: old.makeSnapshot(), at: entry)
        }
        machine = next
        old.close()
        return true
    }
}
