import Dispatch
import KeyValueStore
import MetadataState
import NIOCore
import NIOPosix
import Synchronization

extension RocksDBSnapshot {
    /// One thread at a time cuts the slices, so many more would only wait.
    private static let checkThreadCountMax = 8

    /// Runs `StateChecker` on this thread, and on one more for each other core. Those inherit its priority. Blocks.
    func checkRecords() throws(BackupError) -> StateChecker<RocksDBSnapshot>.Report {
        try BackupError.records { () throws(MetadataStoreFailure) in
            try StateChecker.check(self, sliceVersionCount: StateCheckLimits.sliceVersionCount) { work in
                let helperCount = min(System.coreCount, Self.checkThreadCountMax) - 1
                guard helperCount > 0 else { return work() }
                let helpers = NIOThreadPool(numberOfThreads: helperCount)
                helpers.start()
                let done = DispatchSemaphore(value: 0)
                // A helper keeps its job for a moment after it has signalled. That must not keep the database open.
                let lent = Mutex<(@Sendable () -> Void)?>(work)
                defer { lent.withLock { $0 = nil } }
                for _ in 0..<helperCount {
                    helpers.submit { _ in
                        lent.withLock { $0 }?()
                        done.signal()
                    }
                }
                work()
                for _ in 0..<helperCount { done.wait() }
                // Waiting for this would need a thread of the shared pool, which callers may be blocking.
                helpers.shutdownGracefully { _ in }
            }
        }
    }
}
