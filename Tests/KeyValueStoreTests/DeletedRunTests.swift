import KeyValueStore
import Testing

/// The records are so small that their space alone is never worth a flush or a compaction.
@Suite("Cursors stop paying for deleted records", .timeLimit(.minutes(1)))
struct DeletedRunTests {
    private let family = ColumnFamily(index: 0, name: "records")
    private let directory: TemporaryDirectory

    init() throws { directory = try TemporaryDirectory() }

    private func key(_ number: Int) -> [UInt8] { withUnsafeBytes(of: UInt32(number).bigEndian) { Array($0) } }

    private func open(reclaims: Bool = true) throws -> RocksDBStore {
        var options = RocksDBOptions()
        options.usesWriteAheadLog = false
        options.tableFileBytes = 32 << 10
        options.reclaimLookMilliseconds = reclaims ? 2 : 1_000_000
        return try RocksDBStore(path: directory.appending("store"), families: [family], options: options)
    }

    private func write(_ store: RocksDBStore, put: Range<Int> = 0..<0, delete: Range<Int> = 0..<0) throws {
        let transaction = store.makeTransaction()
        for number in put { transaction.put([1], for: key(number), in: family) }
        for number in delete { transaction.delete(key(number), in: family) }
        try store.commit(transaction, durability: .buffered)
    }

    private func list(_ store: RocksDBStore, _ range: Range<Int>, tier: ReadTier = .all) throws -> [[UInt8]] {
        let cursor = try store.makeSnapshot().makeCursor(
            in: family, from: key(range.lowerBound), to: key(range.upperBound), tier: tier)
        var keys: [[UInt8]] = []
        try cursor.seekToFirst()
        while cursor.isValid {
            keys.append(cursor.withKey { $0.withUnsafeBytes { Array($0) } })
            try cursor.next()
        }
        return keys
    }

    private func waitUntilCleared(_ store: RocksDBStore, meanwhile: () throws -> Void = {}) async throws {
        while try store.skippedEntryCount(at: key(2000), in: family) >= 1000 {
            try meanwhile()
            try await Task.sleep(for: .milliseconds(1))
        }
    }

    @Test("in an idle store, whether they are in memory or in files, once no snapshot needs them", arguments: 0...2)
    func idle(flushCount: Int) async throws {
        let store = try open()
        defer { store.close() }
        try write(store, put: 0..<10_000)
        if flushCount > 0 { try store.flush() }
        do {
            let snapshot = store.makeSnapshot()
            try write(store, delete: 1000..<4000)
            if flushCount > 1 { try store.flush() }
            try await Task.sleep(for: .milliseconds(50))
            #expect(try store.skippedEntryCount(at: key(2000), in: family) / 100 == 60)
            #expect(try snapshot.read(key(2000), in: family, tier: .all) { _ in })
        }
        try await waitUntilCleared(store)
        #expect(try list(store, 0..<10_000).elementsEqual([0..<1000, 4000..<10_000].joined().map(key)))
    }

    @Test(
        "after a restart, at the start, in the middle or at the end of a listing",
        arguments: [1000..<7001, 999..<7001, 999..<5000])
    func restarted(range: Range<Int>) async throws {
        do {
            let store = try open(reclaims: false)
            defer { store.close() }
            try write(store, put: 0..<10_000)
            try store.flush()
            try write(store, delete: 1000..<7000)
        }
        let store = try open()
        defer { store.close() }
        #expect(try store.skippedEntryCount(at: key(2000), in: family) >= 12_000)
        try await waitUntilCleared(store) { () throws in
            #expect(try list(store, range) == [999, 7000].filter(range.contains).map(key))
        }
    }

    @Test("again and again at the head of a queue that never rests")
    func queue() async throws {
        let store = try open()
        defer { store.close() }
        var head = 1000
        try write(store, put: 0..<head + 1)
        func advance(by count: Int) throws {
            try write(store, put: head + 1..<head + 1 + count, delete: head..<head + count)
            head += count
            #expect(try list(store, 1000..<1 << 30) == [key(head)])
        }
        for _ in 0..<5 {
            try advance(by: 1500)
            try await waitUntilCleared(store) { try advance(by: 1) }
        }
        #expect(store.statistics().contains { $0.name == "listing_compactions" && $0.value > 0 })
    }

    @Test("A read from memory gives up on a long run")
    func eventLoop() throws {
        let store = try open(reclaims: false)
        defer { store.close() }
        try write(store, put: 0..<6001, delete: 0..<6000)
        #expect(try list(store, 5000..<7000, tier: .memory) == [key(6000)])
        let error = #expect(throws: KeyValueStoreError.self) { try list(store, 0..<7000, tier: .memory) }
        #expect(error?.code == .incomplete)
    }
}
