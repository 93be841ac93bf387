package import FileAccess
import Glibc
package import KeyValueStore
package import Logging

/// How a `LocalEngine` is opened.
package struct LocalEngineConfiguration: Sendable {
    /// The directory of the key-value store (`kv_path`); its parent must exist. Absolute.
    package var keyValuePath: String
    /// The directory of the bodies of large objects (`mx_path`). Absolute.
    package var objectDataPath: String
    /// See `RocksDBOptions.isInMemory`. The bodies are kept by `fileSystem`.
    package var isStoreInMemory = false
    /// Blocks, index, filters and inline bodies read lately, in bytes.
    package var blockCacheByteCount = 128 << 20
    /// Threads that read the store where the disk may be needed: listings, and what is not in the cache.
    package var readThreadCount = 4
    /// Threads that write and read bodies.
    package var bodyThreadCount = 8
    /// Becomes part of the bodies' ids; 0 for a node that is alone.
    package var nodeID: UInt16 = 0
    /// Ordinary writes are refused with `.noSpace` while the file system of `keyValuePath` has less than this
    /// available, in bytes; others by their `SpacePriority`, and large bodies below twice as much. The store itself stops for
    /// good when the disk is full under it, so it must not come to that.
    package var reservedByteCount: UInt64 = 256 << 20
    /// Milliseconds UTC.
    package var clock: @Sendable () -> UInt64 = LocalEngineConfiguration.systemClock
    package var workerClock: any WorkerClock = RealClock()
    /// Of the bodies, and for asking what space is left.
    package var fileSystem: any FileSystem = POSIXFileSystem()
    /// Makes a group of writes durable.
    package var commit: Commit = { store, transaction throws(KeyValueStoreError) in
        try store.commit(transaction, durability: .synced)
    }
    /// Called once, when the stores are closed. It may block.
    package var afterClosing: @Sendable (_ areBodiesSwapped: Bool) -> Void = { _ in }
    package var outside = OutsideSettings()
    package var logger: Logger

    package typealias Commit = @Sendable (RocksDBStore, RocksDBStore.Transaction) throws(KeyValueStoreError) -> Void

    package init(keyValuePath: String, objectDataPath: String, logger: Logger) {
        self.keyValuePath = keyValuePath
        self.objectDataPath = objectDataPath
        self.logger = logger
    }

    /// The system's time, in milliseconds UTC.
    package static let systemClock: @Sendable () -> UInt64 = {
        var now = timespec()
        unsafe clock_gettime(CLOCK_REALTIME, &now)
        return UInt64(now.tv_sec) * 1000 + UInt64(now.tv_nsec) / 1_000_000
    }
}
