import Dispatch
import Glibc
import KeyValueStore
import Synchronization
import Testing

@Suite("Exiting")
struct RocksDBExitTests {
    private static let lateSnapshot = Mutex<RocksDBSnapshot?>(nil)

    private static func open() throws -> RocksDBStore {
        var options = RocksDBOptions()
        options.isInMemory = true
        return try RocksDBStore(path: "/exiting", families: [], options: options)
    }

    /// Exits with 7, or with 8 if the earlier exit handlers run. RocksDB's destructors are such handlers.
    private static func exit(closingStore: Bool) throws {
        atexit { _exit(8) }
        #expect(throws: KeyValueStoreError.self) { try RocksDBStore(reading: "/dev/null/exiting", families: []) }
        let store = try open()
        if closingStore { store.close() }
        RocksDBExit.prepare()
        withExtendedLifetime(store) { () -> Void in Glibc.exit(7) }
    }

    @Test("An open store keeps the exit handlers from running, and the exit code stays")
    func openStore() async {
        await #expect(processExitsWith: .exitCode(7)) { try RocksDBExitTests.exit(closingStore: false) }
    }

    @Test("The exit handlers run once all stores are closed")
    func closedStore() async {
        await #expect(processExitsWith: .exitCode(8)) { try RocksDBExitTests.exit(closingStore: true) }
    }

    @Test("A thread may release a closed store's last snapshot after RocksDB's destructors have run")
    func lateRelease() async {
        await #expect(processExitsWith: .exitCode(7)) {
            atexit {
                let began = DispatchSemaphore(value: 0)
                DispatchQueue.global().async {
                    began.signal()
                    RocksDBExitTests.lateSnapshot.withLock { $0 = nil }
                }
                began.wait()
                usleep(500_000)
            }
            let store = try RocksDBExitTests.open()
            RocksDBExitTests.lateSnapshot.withLock { $0 = store.makeSnapshot() }
            store.close()
            Glibc.exit(7)
        }
    }
}
