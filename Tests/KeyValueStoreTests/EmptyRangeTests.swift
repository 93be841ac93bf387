import KeyValueStore
import Testing

@Suite("Transactions skip a deleted record only once", .timeLimit(.minutes(5)))
struct EmptyRangeTests {
    private let family = ColumnFamily(index: 0, name: "records")
    private let directory: TemporaryDirectory
    private let store: RocksDBStore

    init() throws {
        directory = try TemporaryDirectory()
        var options = RocksDBOptions()
        options.isInMemory = true
        options.usesWriteAheadLog = false
        options.blockBytes = 512
        options.tableFileBytes = 4 << 10
        options.reclaimLookMilliseconds = 1_000_000
        store = try RocksDBStore(path: directory.appending("store"), families: [family], options: options)
    }

    private func key(_ number: Int) -> [UInt8] { withUnsafeBytes(of: UInt32(number).bigEndian) { Array($0) } }

    private func write(put: some Sequence<Int> = 0..<0, delete: some Sequence<Int> = 0..<0) throws {
        let transaction = store.makeTransaction()
        for number in put { transaction.put([1], for: key(number), in: family) }
        for number in delete { transaction.delete(key(number), in: family) }
        try store.commit(transaction, durability: .buffered)
    }

    private func cursor(_ range: Range<Int>, in transaction: RocksDBTransaction? = nil) throws -> RocksDBTransaction.Cursor {
        try (transaction ?? store.makeTransaction()).makeCursor(
            in: family, from: key(range.lowerBound), to: key(range.upperBound), tier: .all)
    }

    private func list(_ cursor: RocksDBTransaction.Cursor, isForward: Bool = true) throws -> [Int] {
        var (cursor, numbers) = (cursor, [Int]())
        try isForward ? cursor.seekToFirst() : cursor.seekToLast()
        while cursor.isValid {
            numbers.append(cursor.withKey { $0.withUnsafeBytes { Int($0.loadUnaligned(as: UInt32.self).bigEndian) } })
            try isForward ? cursor.next() : cursor.previous()
        }
        return isForward ? numbers : numbers.reversed()
    }

    private func skips(in range: Range<Int>, finding expected: [Int]) throws -> Int {
        let cursor = try cursor(range)
        var found: [Int] = []
        let count = try RocksDBStore.skippedEntryCount { found = try list(cursor) }
        #expect(found == expected)
        return count
    }

    @Test("wherever a search starts, and after puts into the run", arguments: [false, true])
    func repeated(flushes: Bool) throws {
        try write(put: 0..<10_001)
        if flushes { try store.flush() }
        try write(delete: 1..<10_000)
        if flushes { try store.flush() }
        #expect(try skips(in: 1..<10_000, finding: []) > 19_000)
        #expect(try skips(in: 1..<10_000, finding: []) < 300)
        #expect(try skips(in: 3333..<7777, finding: []) < 300)
        #expect(try skips(in: 0..<20_000, finding: [0, 10_000]) < 300)
        for number in 5000..<5120 {
            try write(put: [number])
            #expect(try skips(in: 1..<10_000, finding: [number]) < 800)
            try write(delete: [number])
            #expect(try skips(in: 1..<10_000, finding: []) < 800)
        }
    }

    @Test("at the head of a queue")
    func queue() throws {
        for head in stride(from: 20, to: 4000, by: 20) {
            try write(put: head - 19...head, delete: head - 20..<head)
            #expect(try skips(in: 0..<1 << 30, finding: [head]) < 400)
        }
    }

    @Test("in a run whose ranges outgrow their memory")
    func longKeys() throws {
        // The snapshot keeps compactions from dropping the deletions.
        try write(put: [0])
        let snapshot = store.makeSnapshot()
        defer { withExtendedLifetime(snapshot) {} }
        let transaction = store.makeTransaction()
        // A range ends at every hundredth key.
        for number in 1..<20_000 {
            transaction.delete(key(number) + [UInt8](repeating: 0, count: number % 100 == 1 ? 32 << 10 : 0), in: family)
        }
        try store.commit(transaction, durability: .buffered)
        try write(put: [20_000])
        #expect(try skips(in: 1..<30_000, finding: [20_000]) > 19_000)
        #expect(try skips(in: 1..<30_000, finding: [20_000]) < 300)
        try write(put: [7777])
        #expect(try list(cursor(1..<30_000)) == [7777, 20_000])
    }

    @Test("A cursor from before a commit neither uses nor adds ranges")
    func olderCursor() throws {
        try write(delete: 0..<3000)
        try write(put: [1000])
        let older = try cursor(0..<3000)
        try write(put: [2000], delete: [1000])
        for _ in 0..<2 {
            #expect(try list(cursor(0..<3000)) == [2000])
            #expect(try list(older) == [1000])
        }
    }

    @Test("Skipping its own deletions counts as a transaction's work")
    func ownDeletions() throws {
        let transaction = store.makeTransaction()
        for number in 0..<1000 { transaction.delete(key(number), in: family) }
        for _ in 0..<64 { #expect(try list(cursor(0..<1000, in: transaction)).isEmpty) }
        #expect(transaction.workByteCount > TransactionWork.batchByteCountMax)
    }

    @Test("Cursors agree with a set, in both directions and among keys that were rewritten many times")
    func model() throws {
        var state: UInt64 = 1
        func random(_ limit: Int) -> Int {
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return Int(state >> 33) % limit
        }
        var live: Set<Int> = []
        var snapshots: [RocksDBSnapshot] = []
        for round in 0..<150 {
            let start = random(3000)
            let (put, deleted) = ((0..<3).map { _ in random(3000) }, start..<start + random(600))
            try write(put: put + repeatElement(put[0], count: 250), delete: deleted)
            live = live.union(put).subtracting(deleted)
            if round % 15 == 0 {
                snapshots.append(store.makeSnapshot())
                try store.flush()
            }
            let transaction = store.makeTransaction()
            for _ in 0..<6 {
                let lower = random(3000)
                let range = lower..<lower + random(1 << random(13))
                let found = try list(cursor(range, in: transaction), isForward: random(4) > 0)
                #expect(found == live.filter(range.contains).sorted())
            }
        }
        withExtendedLifetime(snapshots) {}
    }
}
