import KeyValueStore
import Testing

struct MemtableOrderTests {
    /// The lengths lie around the ends of words, and around those at which an entry's own length takes another byte.
    @Test("A memtable orders keys as a table does, and a key's newest value first")
    func order() throws {
        let (directory, family) = (try TemporaryDirectory(), ColumnFamily(index: 0, name: "records", hintPrefixByteCount: 8))
        let store = try RocksDBStore(path: directory.appending("store"), families: [family])
        defer { store.close() }
        var keys: Set<[UInt8]> = [[]]
        let bytes: [UInt8] = [0, 1, 0x7F, 0x80, 0xFF]
        for count in [0..<18, 117..<122, 16_374..<16_376].joined() {
            for filler in bytes {
                for last in bytes { keys.insert([UInt8](repeating: filler, count: count) + [last]) }
            }
        }
        let sorted = keys.sorted { $0.lexicographicallyPrecedes($1) }
        var snapshots: [RocksDBSnapshot] = []
        for value: UInt8 in 0..<2 {
            let transaction = store.makeTransaction()
            for key in keys { transaction.put([value], for: key, in: family) }
            try store.commit(transaction, durability: .buffered)
            snapshots.append(store.makeSnapshot())
        }
        for _ in 0..<2 {
            for (value, snapshot) in snapshots.enumerated() {
                let cursor = try snapshot.makeCursor(in: family, from: nil, to: nil, tier: .all)
                try cursor.seekToFirst()
                for key in sorted {
                    try #require(cursor.isValid)
                    let found = cursor.withKey { $0.withUnsafeBytes { Array($0) } }
                    let stored = try snapshot.withValue(key, in: family, tier: .all) { $0.withUnsafeBytes { Int($0[0]) } }
                    try #require(found == key && stored == value)
                    try cursor.next()
                }
                #expect(!cursor.isValid)
            }
            try store.flush()
        }
    }
}
