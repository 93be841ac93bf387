import CRocksDB
import CRocksDBExtensions
import Synchronization

/// The key-value store on disk: RocksDB by its C interface.
///
/// What a crash leaves:
///
/// - With the write-ahead log (the default): every commit that returned. `.synced` survives power loss, and so does every
///   commit before it; `.buffered` survives a crash of the process, and power loss takes at most the newest of them. A
///   record torn by the crash is cut off at the next opening; damage anywhere else refuses the opening with `.corruption`.
/// - Without it: one point in the order of commits, the same for all families, no older than the last `flush()`, `.synced`
///   commit (which flushes) or orderly `close()`.
///
/// A failed write makes the store read-only: it is unknown how much of it reached the disk, so every later write throws
/// the same error until the store is opened anew. So does a failed flush in the background. Reads go on.
///
/// The space of deleted records comes back without further writes (`ReclaimPolicy`).
///
/// Any thread may call any method. `flush`, `createCheckpoint`, `close` and the commit of an ordinary transaction block, and have no place on
/// event loops; commits and flushes exclude each other.
package final class RocksDBStore: KeyValueStore {
    package let path: String
    private let familyCount: Int
    /// `nil` once closed. Held for no longer than it takes to copy the reference.
    private let database: Mutex<RocksDBDatabase?>
    /// `nil` in a store that is open for reading.
    private let reclaimer: RocksDBReclaimer?

    /// Opens the store at `path`, or makes it (the parent directory must exist).
    /// - Parameter families: in the order of their indexes; those that the store does not have yet are created, and one that
    ///   it has and the list lacks is an error.
    /// - Throws: `.locked` when the store is open already, here or in another process; `.corruption` with the damaged or
    ///   missing file; `.ioError`, `.noSpace`; `.invalidArgument` for names or indexes that make no sense.
    /// - Parameter onClosed: called once when the files are no longer in use: the store is closed or released, and so are all
    ///   snapshots, cursors and transactions of it. On whichever thread that happens, so it must not block.
    package init(
        path: String, families: [ColumnFamily], options: RocksDBOptions = RocksDBOptions(),
        onClosed: (@Sendable () -> Void)? = nil
    ) throws(KeyValueStoreError) {
        self.path = path
        self.familyCount = families.count
        let opened = try RocksDBDatabase(path: path, families: families, options: options, access: .all, onClosed: onClosed)
        reclaimer = RocksDBReclaimer(opened, familyCount: families.count, options: options)
        database = Mutex(opened)
    }

    /// Opens the store at `path` for reading: nothing in its directory changes, and no other process is kept out, so that none must be
    /// writing there. Writes throw `.invalidArgument`.
    package init(
        reading path: String, families: [ColumnFamily], options: RocksDBOptions = RocksDBOptions()
    ) throws(KeyValueStoreError) {
        self.path = path
        self.familyCount = families.count
        database = Mutex(
            try RocksDBDatabase(path: path, families: families, options: options, access: .reading, onClosed: nil))
        reclaimer = nil
    }

    deinit { reclaimer?.stop() }

    package func makeSnapshot() -> RocksDBSnapshot {
        RocksDBSnapshot(currentDatabase, pinned: true)
    }

    package func makeTransaction() -> RocksDBTransaction {
        RocksDBTransaction(base: RocksDBSnapshot(currentDatabase, pinned: false), familyCount: familyCount)
    }

    /// A transaction for an event loop, in a store without a write-ahead log. It throws `.incomplete`, and leaves the store as it is, for
    /// whatever may take long: a read from the disk, a large value, a cursor, a `.synced` commit, a commit beside a flush or a write stall.
    package func makeNonblockingTransaction() -> RocksDBTransaction {
        RocksDBTransaction(base: RocksDBSnapshot(currentDatabase, pinned: false), familyCount: familyCount, mayWait: false)
    }

    package func commit(
        _ transaction: RocksDBTransaction, durability: WriteDurability
    ) throws(KeyValueStoreError) {
        let mayWait = transaction.mayWait
        try write(mayWait: mayWait) { database, emptyRanges throws(KeyValueStoreError) in
            guard mayWait || durability == .buffered && !database.usesWriteAheadLog else { throw .wouldBlock }
            try database.write(transaction.overlay, synced: durability == .synced, mayWait: mayWait, emptyRanges: &emptyRanges)
        }
    }

    /// - Throws: `.corruption` if a manifest has lost records. Opening the store would delete the tables that they named.
    package static func checkManifests(in path: String) throws(KeyValueStoreError) {
        try RocksDBDirectory.checkLogs(in: path, prefix: "MANIFEST-")
    }

    /// For a store that has been opened for writing. A checkpoint leaves out empty logs.
    /// - Throws: `.corruption` if the newest write-ahead log has been lost together with the record of its length.
    package static func checkNewestLog(in path: String) throws(KeyValueStoreError) {
        try RocksDBDirectory.checkNewestLog(in: path)
    }

    package func flush() throws(KeyValueStoreError) {
        try write { database, _ throws(KeyValueStoreError) in try database.flush() }
    }

    package func createCheckpoint(at path: String) throws(KeyValueStoreError) {
        guard let database = currentDatabase else { throw .storeIsClosed }
        try database.createCheckpoint(at: path)
    }

    /// For the writer of a store without a write-ahead log: it neither waits nor fails while compactions are behind.
    package func createCheckpointAtOnce(at path: String) throws(KeyValueStoreError) {
        guard let database = currentDatabase else { throw .storeIsClosed }
        try database.createCheckpoint(at: path, mayStallWrites: true)
    }

    package func statistics() -> [KeyValueStoreStatistic] {
        guard let database = currentDatabase else { return [] }
        return database.statistics() + (reclaimer?.statistics ?? [])
    }

    /// How many entries a cursor has to skip in the `DeletedRun` at `key`, by RocksDB's counters. Blocks.
    package func skippedEntryCount(at key: [UInt8], in family: ColumnFamily) throws(KeyValueStoreError) -> Int {
        guard let database = currentDatabase else { throw .storeIsClosed }
        return try database.deletedRun(at: key, inFamily: family.index).entryCount
    }

    /// How many entries RocksDB skips while `body` moves a transaction's cursor, which must have been made before.
    package static func skippedEntryCount(during body: () throws -> Void) rethrows -> Int {
        crocksdb_begin_counting_skips()
        try body()
        return crocksdb_end_counting_skips()
    }

    /// Waits for a write that is under way and for background work. The files stay locked until the snapshots, cursors and
    /// transactions that others still hold are released; their reads throw `.closed` from now on.
    package func close() {
        let last = database.withLock { database in
            defer { database = nil }
            return database
        }
        guard let last else { return }
        last.writer.withLock { _ in last.close() }
        reclaimer?.stop()
    }

    private var currentDatabase: RocksDBDatabase? { database.withLock { $0 } }

    /// Runs `body` as the only writer, and remembers its failure.
    private func write(
        mayWait: Bool = true, _ body: (RocksDBDatabase, inout [EmptyRanges]) throws(KeyValueStoreError) -> Void
    ) throws(KeyValueStoreError) {
        guard let database = currentDatabase else { throw .storeIsClosed }
        func run(_ writer: inout RocksDBDatabase.Writer) throws(KeyValueStoreError) {
            if database.isClosed { throw .storeIsClosed }
            guard database.access == .all else {
                throw KeyValueStoreError(.invalidArgument, "the store at \(path) is open for reading only")
            }
            if let failure = writer.failure {
                throw KeyValueStoreError(failure.code, "the store is read-only after a failed write: \(failure.detail)")
            }
            do throws(KeyValueStoreError) {
                try body(database, &writer.emptyRanges)
            } catch {
                if mayWait || error.code != .incomplete { writer.failure = error }
                throw error
            }
        }
        if mayWait { return try database.writer.withLock { writer throws(KeyValueStoreError) in try run(&writer) } }
        let done: Void? = try database.writer.withLockIfAvailable { writer throws(KeyValueStoreError) in try run(&writer) }
        if done == nil { throw .wouldBlock }
    }
}
