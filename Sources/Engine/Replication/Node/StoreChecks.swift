import Engines
import FileAccess
import Glibc
import KeyValueStore
import MetadataState
import NIOPosix
import ReplicaCore
import Synchronization

/// Runs the checks of the store that the replica asks for, on a thread of their own. A new one ends the one before.
final class StoreChecks: Sendable {
    /// A paced check works for so long, and then rests nine times as long as it has worked.
    private static let slice = Duration.milliseconds(10)
    private static let restFactor = 9
    /// The check needs the filters of several files at a time.
    private static let cacheByteCount = 64 << 20

    private let thread = NIOThreadPool(numberOfThreads: 1)
    /// Of the check that is wanted; 0: none is.
    private let number = Atomic<UInt64>(0)

    init() { thread.start() }

    /// - Parameter done: is not called for a check that was ended.
    func run(
        _ check: StoreCheck, of store: @escaping @Sendable () -> RocksDBStore, in storage: StateStorage,
        done: @escaping @Sendable (StoreCheck.Outcome) -> Void
    ) {
        number.store(check.number, ordering: .relaxed)
        thread.submit { [self] state in
            guard case .active = state, isWanted(check) else { return }
            let recordCount = store().statistics().filter { $0.name == "keys_estimate" }.map(\.value).max() ?? 0
            let outcome = check.outcome(
                recordCount: recordCount, live: { read(store(), check) }, checkpoint: { readFiles(of: store(), check, storage) }
            )
            if isWanted(check) { done(outcome) }
        }
    }

    private func read(_ store: RocksDBStore, _ check: StoreCheck) -> StoreCheck.Outcome {
        var began = ContinuousClock.now
        return StoreCheck.Outcome(checking: store.makeSnapshot()) { [self] in
            if check.isPaced { pace(check, since: &began) }
            return isWanted(check)
        }
    }

    /// Opens a checkpoint of the store by itself. The live store would answer from its cache, whatever has happened to its files.
    private func readFiles(of store: RocksDBStore, _ check: StoreCheck, _ storage: StateStorage) -> StoreCheck.Outcome {
        let path = ExportedCheckpoints.makePath(in: storage.paths.keyValue)
        defer { try? storage.fileSystem.removeAll(path) }
        var options = RocksDBOptions()
        options.usesWriteAheadLog = false
        options.blockCacheBytes = Self.cacheByteCount
        do throws(KeyValueStoreError) {
            try store.createCheckpoint(at: path)
            let copy = try RocksDBStore(reading: path, families: KeySchema.families, options: options)
            defer { copy.close() }
            return read(copy, check)
        } catch { return error.code == .corruption ? .damaged(error.description) : .failed(error.description) }
    }

    private func isWanted(_ check: StoreCheck) -> Bool { number.load(ordering: .relaxed) == check.number }

    private func pace(_ check: StoreCheck, since began: inout ContinuousClock.Instant) {
        let now = ContinuousClock.now
        guard now - began >= Self.slice else { return }
        let end = now + (now - began) * Self.restFactor
        while isWanted(check), ContinuousClock.now < end { usleep(UInt32(Self.slice / .microseconds(1))) }
        began = .now
    }

    func close() async {
        number.store(0, ordering: .relaxed)
        try? await thread.shutdownGracefully()
    }
}
