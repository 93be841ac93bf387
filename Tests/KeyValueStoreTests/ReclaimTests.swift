import Foundation
import KeyValueStore
import Testing

private let mebibyte = 1 << 20

@Suite("What is worth compacting")
struct ReclaimPolicyTests {
    private func policy(_ situation: ReclaimPolicy.Situation, freeMebibytes: Int = 100_000) -> ReclaimPolicy {
        ReclaimPolicy(situation, freeByteCount: freeMebibytes * mebibyte)
    }

    /// 100,000 records in 100 MiB in the last level, and deletions of some in level 0.
    private func records(deleting count: Int, isSettled: Bool = true) -> FamilyFiles {
        var family = FamilyFiles()
        family.tables = [
            .init(
                number: 2, level: 0, byteCount: 10 * count, keys: 1...2, entryCount: count, deletionCount: count,
                isSettled: isSettled),
            .init(number: 1, level: 6, byteCount: 100 * mebibyte, keys: 0...3, entryCount: 100_000),
        ]
        return family
    }

    /// Blob files of 32 MiB with so many MiB of garbage, and one table that refers to them.
    private func blobs(garbage: [Int]) -> FamilyFiles {
        var family = FamilyFiles()
        family.tables = [.init(number: 99, level: 6, byteCount: 1000, keys: 0...1, entryCount: 1000, oldestBlobFile: 1)]
        family.blobFiles = garbage.enumerated().map {
            .init(number: UInt64($0 + 1), blobCount: 320, byteCount: 32 * mebibyte, garbageByteCount: $1 * mebibyte)
        }
        return family
    }

    @Test(
        "The less a compaction frees, the more it takes to begin it",
        arguments: [
            (60_000, [true, true, true]), (20_000, [false, true, true]), (3000, [false, false, true]),
            (500, [false, false, false]),
        ])
    func shares(deletionCount: Int, expected: [Bool]) {
        let situations: [ReclaimPolicy.Situation] = [.busy, .quiet, .shortOfSpace]
        #expect(situations.map { policy($0).nextStep(in: records(deleting: deletionCount)) != nil } == expected)
    }

    @Test("Deletions wait while a reader may need their records")
    func unsettled() {
        #expect(policy(.quiet).nextStep(in: records(deleting: 100_000, isSettled: false)) == nil)
    }

    @Test("A compaction needs room for what survives it, not for its input")
    func room() {
        let step = policy(.shortOfSpace, freeMebibytes: 20).nextStep(in: records(deleting: 95_000))
        #expect(step?.tables == [2] && step?.level == 6)
        #expect(policy(.shortOfSpace, freeMebibytes: 20).nextStep(in: records(deleting: 50_000)) == nil)
    }

    @Test(
        "Blobs are moved out of the oldest files as far as that pays and fits",
        arguments: [
            ([16, 16, 0, 0], 1000, 2), ([0, 30, 0], 1000, 2), ([0, 0, 0, 0, 2], 1000, 0), ([16, 16, 16], 40, 2), ([16], 10, 0),
            (Array(repeating: 16, count: 40), 100_000, 16),
        ])
    func blobFiles(garbage: [Int], freeMebibytes: Int, expected: Int) {
        let step = policy(.quiet, freeMebibytes: freeMebibytes).nextStep(in: blobs(garbage: garbage))
        #expect((step?.blobFileCount ?? 0) == expected)
    }

    @Test(
        "A run is cleared if it is long enough, sooner if a reader meets it, and only if the disk has room",
        arguments: [
            (1000, false, 1000, false), (1000, true, 1000, true), (10_000, false, 1000, true), (10_000, true, 50, false),
            (100, true, 1000, false),
        ])
    func runs(entryCount: Int, isRead: Bool, freeMebibytes: Int, expected: Bool) throws {
        var family = records(deleting: entryCount / 2)
        let tables = try #require(ReclaimPolicy.tablesOfRun(in: family, level: 0).first)
        let next = policy(.busy, freeMebibytes: freeMebibytes).step(
            clearing: tables, in: family, entryCount: entryCount, isRead: isRead)
        #expect((next != nil) == expected)
        family.tables[0].overlapsRun = false
        #expect((0...6).flatMap { ReclaimPolicy.tablesOfRun(in: family, level: $0) }.isEmpty)
    }

    @Test("A flush needs deletions that are worth it, and room")
    func flushes() {
        var family = records(deleting: 0)
        family.memtable = (8 * mebibyte, 10_000, 10)
        #expect(!policy(.quiet).wantsFlush([family]))
        family.memtable.deletionCount = 10_000
        #expect(policy(.quiet).wantsFlush([family]))
        #expect(!policy(.shortOfSpace, freeMebibytes: 8).wantsFlush([family]))
    }
}

@Suite("The space of deleted records comes back", .timeLimit(.minutes(2)))
struct ReclaimTests {
    private static let family = ColumnFamily(index: 0, name: "values", holdsLargeValues: true)
    private static let byteCount = 24 * mebibyte
    private static let noise = (0..<mebibyte).map { _ in UInt8.random(in: .min ... .max) }

    let directory: TemporaryDirectory
    var path: String { directory.appending("store") }

    init() throws { directory = try TemporaryDirectory() }

    private func key(_ number: Int) -> [UInt8] { withUnsafeBytes(of: UInt32(number).bigEndian) { Array($0) } }

    /// Values that lie side by side have nothing in common.
    private func value(_ number: Int, _ size: Int) -> [UInt8] {
        Array(Self.noise[(number * size % (mebibyte - size))...].prefix(size))
    }

    private func open(usesWriteAheadLog: Bool = true) throws -> RocksDBStore {
        var options = RocksDBOptions()
        options.usesWriteAheadLog = usesWriteAheadLog
        options.writeBufferBytes = 4 * mebibyte
        options.tableFileBytes = 8 << 20
        options.reclaimLookMilliseconds = 5
        return try RocksDBStore(path: path, families: [Self.family], options: options)
    }

    private func fill(_ store: RocksDBStore, valueSize: Int) throws -> Range<Int> {
        let numbers = 0..<Self.byteCount / valueSize
        for first in stride(from: 0, to: numbers.count, by: 20) {
            let transaction = store.makeTransaction()
            for number in numbers.dropFirst(first).prefix(20) {
                transaction.put(value(number, valueSize), for: key(number), in: Self.family)
            }
            try store.commit(transaction, durability: .buffered)
        }
        return numbers
    }

    private func delete(_ numbers: [Int], from store: RocksDBStore) throws {
        let transaction = store.makeTransaction()
        for number in numbers { transaction.delete(key(number), in: Self.family) }
        try store.commit(transaction, durability: .buffered)
    }

    private func waitUntilFilesHave(atMost byteCount: Int) async throws {
        func size(_ name: String) -> Int {
            ((try? FileManager.default.attributesOfItem(atPath: path + "/" + name)[.size]) as? Int) ?? 0
        }
        while try FileManager.default.contentsOfDirectory(atPath: path).map(size).reduce(0, +) > byteCount {
            try await Task.sleep(for: .milliseconds(5))
        }
    }

    @Test(
        "without further writes, and the other records stay", arguments: [2000, 100_000], [(true, 1), (false, 1), (false, 2)])
    func reclaimed(valueSize: Int, setting: (usesWriteAheadLog: Bool, every: Int)) async throws {
        var store = try open(usesWriteAheadLog: setting.usesWriteAheadLog)
        let numbers = try fill(store, valueSize: valueSize)
        try store.flush()
        try delete(numbers.filter { $0 % setting.every == 0 }, from: store)
        try await waitUntilFilesHave(atMost: Self.byteCount - Self.byteCount / setting.every * 9 / 10)
        store.close()
        store = try open()
        defer { store.close() }
        let snapshot = store.makeSnapshot()
        let wrong = try numbers.filter { number in
            let found = try snapshot.withValue(key(number), in: Self.family, tier: .all) { $0.withUnsafeBytes { Array($0) } }
            return found != (number % setting.every == 0 ? nil : value(number, valueSize))
        }
        #expect(wrong == [])
    }

    @Test("from huge values in an ordinary family, also after a downgrade", arguments: [false, true])
    func hugeValues(isDowngraded: Bool) async throws {
        let ordinary = ColumnFamily(index: 0, name: Self.family.name)
        let huge = Self.noise + Self.noise + Self.noise + Self.noise
        let values = [huge, huge, huge, [UInt8](repeating: 0, count: huge.count - 1)]
        var store = try RocksDBStore(path: path, families: [ordinary])
        defer { store.close() }
        for (number, value) in values.enumerated() {
            let transaction = store.makeTransaction()
            transaction.put(value, for: key(number), in: ordinary)
            try store.commit(transaction, durability: .buffered)
        }
        try store.flush()
        store.close()
        let blobFiles = try FileManager.default.contentsOfDirectory(atPath: path).filter { $0.hasSuffix(".blob") }
        try #require(blobFiles.count == 3)

        // A family with range deletions has no blob options, like the ordinary families of earlier releases.
        let family = ColumnFamily(index: 0, name: ordinary.name, deletesRanges: isDowngraded)
        var options = RocksDBOptions()
        options.reclaimLookMilliseconds = 5
        store = try RocksDBStore(path: path, families: [family], options: options)
        try delete([1], from: store)
        try await waitUntilFilesHave(atMost: 9 * mebibyte)
        let snapshot = store.makeSnapshot()
        let intact = try values.indices.filter { number in
            let found = try snapshot.withValue(key(number), in: family, tier: .all) { $0.withUnsafeBytes { Array($0) } }
            return found == values[number]
        }
        #expect(intact == [0, 2, 3])
    }

    @Test("beside writes, checkpoints and RocksDB's own compactions", arguments: [true, false])
    func underLoad(usesWriteAheadLog: Bool) throws {
        var options = RocksDBOptions()
        options.usesWriteAheadLog = usesWriteAheadLog
        options.writeBufferBytes = 2 * mebibyte
        options.tableFileBytes = 256 << 10
        options.reclaimLookMilliseconds = 1
        // As if the disk were nearly full, where the store is most eager.
        options.reservedBytes = .max
        let store = try RocksDBStore(path: path, families: [Self.family], options: options)
        defer { store.close() }
        func size(_ number: Int) -> Int { number % 3 == 0 ? 3000 : 30_000 }
        // Each of 300 places has one record at a time, and the new one has another key, as a new version of an object has.
        var current: [Int: Int] = [:]
        var number = 0
        while number < 3000 || store.statistics().contains(where: { $0.name == "reclaim_compactions" && $0.value < 5 }) {
            number += 1
            let (place, transaction) = (number * number / 7 % 300, store.makeTransaction())
            if let old = current.updateValue(number, forKey: place) {
                transaction.delete(key(place) + key(old), in: Self.family)
            }
            transaction.put(value(number, size(number)), for: key(place) + key(number), in: Self.family)
            try store.commit(transaction, durability: .buffered)
            guard number % 500 == 0 else { continue }
            let target = directory.appending("checkpoint")
            try store.createCheckpoint(at: target)
            defer { try? FileManager.default.removeItem(atPath: target) }
            let copy = try RocksDBStore(reading: target, families: [Self.family]).makeSnapshot()
            let cursor = try copy.makeCursor(in: Self.family, from: nil, to: nil, tier: .all)
            try cursor.seekToFirst()
            for (place, number) in current.sorted(by: { $0.key < $1.key }) {
                try #require(cursor.isValid)
                let found = (
                    cursor.withKey { $0.withUnsafeBytes { Array($0) } }, cursor.withValue { $0.withUnsafeBytes { Array($0) } }
                )
                let isRight = found == (key(place) + key(number), value(number, size(number)))
                try #require(isRight, "record \(number)")
                try cursor.next()
            }
            #expect(!cursor.isValid)
        }
    }

    @Test("once the last reader of the records has gone")
    func reader() async throws {
        let store = try open()
        defer { store.close() }
        let numbers = try fill(store, valueSize: 100_000)
        do {
            let snapshot = store.makeSnapshot()
            try delete(Array(numbers), from: store)
            try store.flush()
            // Time for many looks, none of which may compact in vain.
            try await Task.sleep(for: .milliseconds(200))
            #expect(store.statistics().first { $0.name == "reclaim_compactions" }?.value == 0)
            #expect(try snapshot.read(key(0), in: Self.family, tier: .all) { _ in })
        }
        try await waitUntilFilesHave(atMost: Self.byteCount / 10)
    }
}
