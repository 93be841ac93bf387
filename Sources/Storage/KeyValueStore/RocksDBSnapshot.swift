import CRocksDB
import CRocksDBExtensions

/// A consistent view of a `RocksDBStore`.
///
/// It keeps the database open: after `close()` of the store its reads throw `.closed`, and the database's memory and lock go
/// when the last snapshot, cursor and transaction do. Reads of one key copy nothing.
///
/// `@unchecked Sendable`: RocksDB's snapshots and read options may be used by any number of threads as long as no thread
/// changes them, and nothing here does after `init`. Only the view of a transaction, which has one thread, changes `lastCursors`.
/// `@safe`: the pointers never leave it but to cursors, which hold the database, and are released in `deinit`.
@safe package final class RocksDBSnapshot: KeyValueSnapshot, @unchecked Sendable {
    /// `nil` when the store was closed before the snapshot was made.
    private let database: RocksDBDatabase?
    /// `nil` for the view of a transaction, which reads the newest state (there is no other writer).
    private let snapshot: OpaquePointer?
    private let optionsForAll: OpaquePointer?
    private let optionsForMemory: OpaquePointer?
    /// A transaction's last cursor in each family. Making an iterator costs more than a short search with it.
    private var lastCursors: [RocksDBCursor?] = []

    init(_ database: RocksDBDatabase?, pinned: Bool) {
        self.database = database
        guard let database else {
            unsafe (snapshot, optionsForAll, optionsForMemory) = (nil, nil, nil)
            return
        }
        unsafe snapshot = unsafe pinned ? rocksdb_create_snapshot(database.handle) : nil
        unsafe optionsForAll = unsafe Self.makeReadOptions(.all, snapshot: snapshot)
        unsafe optionsForMemory = unsafe Self.makeReadOptions(.memory, snapshot: snapshot)
    }

    deinit {
        if let optionsForAll = unsafe optionsForAll { unsafe rocksdb_readoptions_destroy(optionsForAll) }
        if let optionsForMemory = unsafe optionsForMemory { unsafe rocksdb_readoptions_destroy(optionsForMemory) }
        if let database, let snapshot = unsafe snapshot { unsafe rocksdb_release_snapshot(database.handle, snapshot) }
    }

    package func read(
        _ key: [UInt8], in family: ColumnFamily, tier: ReadTier, _ body: (RawSpan) -> Void
    ) throws(KeyValueStoreError) -> Bool {
        guard let database else { throw .storeIsClosed }
        let familyHandle = try unsafe database.family(family)
        RocksDBDatabase.disablePerformanceCounters()
        var message: UnsafeMutablePointer<CChar>?
        let options = unsafe tier == .all ? optionsForAll : optionsForMemory
        let pinned = unsafe key.withCBytes { start, count in
            unsafe rocksdb_get_pinned_cf(database.handle, options, familyHandle, start, count, &message)
        }
        if let message = unsafe message { throw unsafe database.takeReadError(message) }
        guard let pinned = unsafe pinned else { return false }
        defer { unsafe rocksdb_pinnableslice_destroy(pinned) }
        var count = 0
        let start = unsafe rocksdb_pinnableslice_value(pinned, &count)
        // RocksDB before 9.1 answers a read from memory with success and no bytes when the table file that may hold the key
        // is not open (its pull request 12443): an empty value may be none.
        if count == 0, tier == .memory, crocksdb_is_before(9, 1) {
            throw KeyValueStoreError(.incomplete, "a table file of the store at \(database.path) is not open")
        }
        unsafe body(UnsafeRawBufferPointer(start: start, count: count).bytes)
        return true
    }

    package func makeCursor(
        in family: ColumnFamily, from lowerBound: [UInt8]?, to upperBound: [UInt8]?, tier: ReadTier
    ) throws(KeyValueStoreError) -> RocksDBCursor {
        guard let database else { throw .storeIsClosed }
        let familyHandle = try unsafe database.family(family)
        RocksDBDatabase.disablePerformanceCounters()
        // An iterator of RocksDB before 8.7 that heeds deleted ranges drops the error when it cannot read the next table of a level,
        // and goes on without the rest of that level (facebook/rocksdb#11782). From memory, a block that is not cached is such an error.
        let dropsErrors = crocksdb_is_before(8, 7)
        if dropsErrors, family.deletesRanges, tier == .memory {
            throw KeyValueStoreError(.incomplete, "the family \(family.name) is not scanned from memory")
        }
        let jumps = unsafe snapshot == nil && tier == .all && !family.deletesRanges
        let jumping = jumps ? RocksDBCursor.Jumping(familyIndex: family.index, sequence: database.newestSequence) : nil
        let isReusable = jumps && upperBound != nil
        if isReusable {
            if lastCursors.isEmpty { lastCursors = Array(repeating: nil, count: database.runHints.count) }
            if isKnownUniquelyReferenced(&lastCursors[family.index]), let cursor = lastCursors[family.index],
                cursor.jumping?.sequence == jumping?.sequence
            {
                cursor.setBounds(from: lowerBound, to: upperBound)
                return cursor
            }
        }
        let options = unsafe Self.makeReadOptions(tier, snapshot: snapshot)
        if dropsErrors, !family.deletesRanges { unsafe rocksdb_readoptions_set_ignore_range_deletions(options, 1) }
        let cursor = unsafe RocksDBCursor(
            database, family: familyHandle, readOptions: options, from: lowerBound, to: upperBound,
            hints: database.runHints[family.index], jumping: jumping)
        if isReusable { lastCursors[family.index] = cursor }
        return cursor
    }

    private static func makeReadOptions(_ tier: ReadTier, snapshot: OpaquePointer?) -> OpaquePointer {
        let options = unsafe crocksdb_readoptions_create().unsafelyUnwrapped
        if let snapshot = unsafe snapshot { unsafe rocksdb_readoptions_set_snapshot(options, snapshot) }
        let blockCacheTier: CInt = 1
        if tier == .memory {
            unsafe rocksdb_readoptions_set_read_tier(options, blockCacheTier)
            // Older versions read a partition of an index from the file whatever the tier is, but not after the deadline has passed.
            if crocksdb_is_before(9, 7) { unsafe rocksdb_readoptions_set_deadline(options, 1) }
            // An event loop spends about a millisecond on this many deleted entries.
            unsafe rocksdb_readoptions_set_max_skippable_internal_keys(options, 10_000)
        }
        return unsafe options
    }
}
