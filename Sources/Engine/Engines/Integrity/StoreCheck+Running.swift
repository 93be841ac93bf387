package import FileAccess
import Glibc
package import KeyValueStore
package import MetadataState

extension StoreCheck {
    /// A paced check works for so long, and then rests nine times as long as it has worked.
    private static let slice = Duration.milliseconds(10)
    private static let restFactor = 9
    /// The check needs the filters of several files at a time.
    private static let cacheByteCount = 64 << 20

    /// Blocks until all records are read, or until `isWanted` returns false.
    /// - Parameter directory: where a checkpoint may be made.
    package func run(
        on store: () -> RocksDBStore, in directory: String, _ fileSystem: any FileSystem, isWanted: @escaping () -> Bool
    ) -> Outcome {
        let recordCount = store().statistics().filter { $0.name == "keys_estimate" }.map(\.value).max() ?? 0
        return outcome(recordCount: recordCount) {
            read(store(), isWanted)
        } checkpoint: {
            let path = ExportedCheckpoints.makePath(in: directory)
            defer { ExportedCheckpoints.discard(path, fileSystem: fileSystem) }
            return readCheckpoint(of: store(), at: path, isWanted)
        }
    }

    /// Reads the store as it is open, which needs no disk space.
    func read(_ store: RocksDBStore, _ isWanted: @escaping () -> Bool) -> Outcome {
        var began = ContinuousClock.now
        return Outcome(checking: store.makeSnapshot()) {
            if isPaced { Self.pace(since: &began, isWanted) }
            return isWanted()
        }
    }

    /// The live store would answer from its cache, whatever has happened to its files.
    private func readCheckpoint(of store: RocksDBStore, at path: String, _ isWanted: @escaping () -> Bool) -> Outcome {
        var options = RocksDBOptions()
        options.blockCacheBytes = Self.cacheByteCount
        do throws(KeyValueStoreError) {
            try store.createCheckpoint(at: path)
            let copy = try RocksDBStore(reading: path, families: KeySchema.families, options: options)
            defer { copy.close() }
            return read(copy, isWanted)
        } catch { return error.code == .corruption ? .damaged(error.description) : .failed(error.description) }
    }

    private static func pace(since began: inout ContinuousClock.Instant, _ isWanted: () -> Bool) {
        let now = ContinuousClock.now
        guard now - began >= slice else { return }
        let end = now + (now - began) * restFactor
        while isWanted(), ContinuousClock.now < end { usleep(UInt32(slice / .microseconds(1))) }
        began = .now
    }
}
