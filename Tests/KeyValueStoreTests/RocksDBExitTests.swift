import Glibc
import KeyValueStore
import Testing

@Suite("Exiting")
struct RocksDBExitTests {
    /// Exits with 7, or with 8 if the earlier exit handlers run. RocksDB's destructors are such handlers.
    private static func exit(closingStore: Bool) throws {
        atexit { _exit(8) }
        var options = RocksDBOptions()
        options.isInMemory = true
        let store = try RocksDBStore(path: "/exiting", families: [], options: options)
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
}
