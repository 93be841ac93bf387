import Foundation
import KeyValueStore
import Synchronization
import Testing

private func key(_ number: Int) -> [UInt8] { withUnsafeBytes(of: UInt32(number).bigEndian) { Array($0) } }

/// Does not compress.
private let noise = (0..<1000).map { _ in UInt8.random(in: .min ... .max) }

/// Bugs of RocksDB 7.8 that docs/internals/rocksdb.md lists.
@Suite("RocksDB's bugs do not reach the store")
struct RocksDBWorkaroundTests {
    let directory: TemporaryDirectory
    var path: String { directory.appending("store") }

    init() throws { directory = try TemporaryDirectory() }

    @Test("A checkpoint that begins during a flush has whole commits, also of families that were empty then")
    func checkpointBesideFlush() throws {
        let families = (0..<16).map { ColumnFamily(index: $0, name: "family-\($0)") }
        var options = RocksDBOptions()
        options.usesWriteAheadLog = false
        options.writeBufferBytes = 4 << 20
        let store = try RocksDBStore(path: path, families: families, options: options)
        defer { store.close() }
        for round in 0..<5 {
            // The second commit finds the memtable full, and has it flushed in the background.
            for count in [30_000, 1] {
                let transaction = store.makeTransaction()
                for number in 0..<count { transaction.put(Array(noise[..<200]), for: key(1000 + number), in: families[0]) }
                try store.commit(transaction, durability: .buffered)
            }
            let (target, done) = (directory.appending("checkpoint-\(round)"), DispatchSemaphore(value: 0))
            Thread.detachNewThread {
                do { try store.createCheckpoint(at: target) } catch { Issue.record(error) }
                done.signal()
            }
            // One family after the other gets its first record, each in a commit with the first family.
            for family in families.dropFirst() {
                Thread.sleep(forTimeInterval: 0.001)
                let transaction = store.makeTransaction()
                for family in [families[0], family] { transaction.put([1], for: key(round), in: family) }
                transaction.put([1], for: key(round) + key(family.index), in: families[0])
                try store.commit(transaction, durability: .buffered)
            }
            done.wait()
            let copy = try RocksDBStore(reading: target, families: families).makeSnapshot()
            #expect(try copy.read(key(30_999), in: families[0], tier: .all) { _ in })
            for family in families.dropFirst() {
                let isCounted = try copy.read(key(round) + key(family.index), in: families[0], tier: .all) { _ in }
                let isThere = try copy.read(key(round), in: family, tier: .all) { _ in }
                #expect(isThere == isCounted, "\(family.name) in round \(round)")
            }
            try store.flush()
        }
    }

    @Test("A scan from memory that reaches a table on disk says so, and does not end there", arguments: [false, true])
    func scanAcrossTables(deletesRanges: Bool) throws {
        let family = ColumnFamily(index: 0, name: "records", deletesRanges: deletesRanges)
        let store = try RocksDBStore(path: path, families: [family])
        defer { store.close() }
        // Tables that do not overlap: RocksDB moves all but the newest few to one level, side by side.
        for table in 0..<12 {
            let transaction = store.makeTransaction()
            for number in 0..<3 { transaction.put(noise, for: key(3 * table + number), in: family) }
            try store.commit(transaction, durability: .buffered)
            try store.flush()
        }
        let snapshot = store.makeSnapshot()
        func count(_ tier: ReadTier) throws(KeyValueStoreError) -> Int {
            let cursor = try snapshot.makeCursor(in: family, from: nil, to: nil, tier: tier)
            var count = 0
            try cursor.seekToFirst()
            while cursor.isValid {
                count += 1
                try cursor.next()
            }
            return count
        }
        // Brings all tables but the second into the cache.
        for table in 0..<12 where table != 1 { #expect(try snapshot.read(key(3 * table), in: family, tier: .all) { _ in }) }
        let error = #expect(throws: KeyValueStoreError.self) { try count(.memory) }
        #expect(error?.code == .incomplete)
        #expect(try count(.all) == 36)
    }

    @Test("With a filter and an index that exceed the cache, a lookup reads little, and a read from memory reads nothing")
    func largeFilter() throws {
        let family = ColumnFamily(index: 0, name: "records", hintPrefixByteCount: 1)
        var options = RocksDBOptions()
        (options.blockCacheBytes, options.bloomBitsPerKey, options.blockBytes) = (128 << 10, 100, 32)
        var store = try RocksDBStore(path: path, families: [family], options: options)
        defer { store.close() }
        // Four tables that overlap are merged into one below level 0, whose filter is not pinned.
        for table in 0..<4 {
            // The store notices that it has become large.
            store.close()
            store = try RocksDBStore(path: path, families: [family], options: options)
            let transaction = store.makeTransaction()
            for number in 0..<16_000 { transaction.put([1], for: key(5 * number + table), in: family) }
            try store.commit(transaction, durability: .buffered)
            try store.flush()
        }
        func tableCount() throws -> Int {
            try FileManager.default.contentsOfDirectory(atPath: path).count { $0.hasSuffix(".sst") }
        }
        for _ in 0..<6000 where try tableCount() > 1 { Thread.sleep(forTimeInterval: 0.01) }
        try #require(try tableCount() == 1)
        let snapshot = store.makeSnapshot()
        func readByteCount() throws -> Int {
            let counters = try String(contentsOfFile: "/proc/thread-self/io", encoding: .utf8)
            return try #require(Int(counters.split(whereSeparator: \.isWhitespace)[1]))
        }
        let (numbers, start) = (stride(from: 0, to: 50_000, by: 1001), try readByteCount())
        for number in numbers where number % 5 < 4 {
            let read = #expect(throws: KeyValueStoreError.self) {
                try snapshot.read(key(number), in: family, tier: .memory) { _ in }
            }
            let cursor = try snapshot.makeCursor(in: family, from: nil, to: nil, tier: .memory)
            let seek = #expect(throws: KeyValueStoreError.self) { try cursor.seek(to: key(number)) }
            #expect(read?.code == .incomplete && seek?.code == .incomplete)
        }
        // Reading the counters counts too.
        #expect(try readByteCount() - start < 1000)
        for number in numbers {
            for tier in [ReadTier.all, .memory] {
                #expect(try snapshot.read(key(number), in: family, tier: tier) { _ in } == (number % 5 < 4))
            }
        }
        #expect(try readByteCount() - start < 50 * 20_000)
        // A scan that reaches an uncached block or partition must not take it for the end.
        for number in 60_000..<62_000 where number % 5 < 4 {
            _ = try snapshot.read(key(number), in: family, tier: .all) { _ in }
            let cursor = try snapshot.makeCursor(in: family, from: nil, to: key(70_000), tier: .memory)
            let error = #expect(throws: KeyValueStoreError.self) {
                try cursor.seek(to: key(number))
                while cursor.isValid { try cursor.next() }
            }
            #expect(error?.code == .incomplete)
        }
    }

    @Test("A live store and three checkpoints keep less than a quarter of the descriptors", arguments: [1024, 4096, 65536])
    func descriptors(limit: Int) {
        let options = RocksDBOptions()
        let live = options.openFileCount(descriptorCountMax: limit, isReadOnly: false)
        let checkpoint = options.openFileCount(descriptorCountMax: limit, isReadOnly: true)
        // Logs, the manifest, the lock and the files of a compaction are not counted by RocksDB.
        #expect(live + 3 * checkpoint + 64 <= limit / 4)
        #expect(live == limit / 8)
    }
}
