import CRocksDB
import CRocksDBExtensions
import Synchronization

/// An open RocksDB and what belongs to it; closed when the last reference goes.
///
/// Store, snapshots and cursors each hold a reference, so none can outlive the database that it points into.
///
/// `@unchecked Sendable`: RocksDB's database, column family and cache objects may be used by any thread at once, the
/// option objects change only atomically after `init`, `isClosed` is atomic and `writer` is a lock.
///
/// `@safe`: what the pointers point to lives as long as this object, which each user of them holds; their uses are marked.
@safe final class RocksDBDatabase: @unchecked Sendable {
    struct Writer: ~Copyable {
        /// Why the store is read-only.
        var failure: KeyValueStoreError?
        /// By `ColumnFamily.index`. They describe the newest state.
        var emptyRanges: [EmptyRanges]
    }

    let path: String
    let handle: OpaquePointer
    /// RocksDB's mandatory family. It stays empty.
    let defaultFamily: OpaquePointer
    /// By `ColumnFamily.index`.
    let families: [OpaquePointer]
    /// By `ColumnFamily.index`. Nil for families that hold large values or delete ranges, because listings do not scan them.
    let runHints: [DeletedRunHints?]
    let usesWriteAheadLog: Bool
    let access: RocksDBAccess
    /// Held during a write.
    let writer: Mutex<Writer>
    /// Called when the files are no longer in use.
    private let onClosed: (@Sendable () -> Void)?
    private let onCorruption: (@Sendable (KeyValueStoreError) -> Void)?
    private let native: RocksDBNativeOptions
    private let closed = Atomic(false)

    var isClosed: Bool { closed.load(ordering: .acquiring) }
    var blockCache: OpaquePointer { unsafe native.blockCache }
    var fileSystem: OpaquePointer? { unsafe native.fileSystem }

    static let defaultFamilyName = "default"

    /// - Throws: `.locked`, `.corruption`, `.ioError`, `.noSpace`, `.invalidArgument`.
    init(
        path: String, families: [ColumnFamily], options: RocksDBOptions, access: RocksDBAccess,
        onClosed: (@Sendable () -> Void)?
    ) throws(KeyValueStoreError) {
        try Self.check(families, path: path)
        let hasStore = options.isInMemory ? false : try RocksDBDirectory.check(path)
        let isNew = !options.isInMemory && !RocksDBDirectory.exists(at: path)
        if isNew, access == .all { RocksDBDirectory.make(path) }
        let all = [ColumnFamily(index: 0, name: Self.defaultFamilyName)] + families
        let native = RocksDBNativeOptions(options, path: path, families: all, access: access)
        // Otherwise, one wrong answer about CURRENT would make RocksDB replace the store with an empty one.
        unsafe rocksdb_options_set_create_if_missing(native.database, hasStore ? 0 : 1)
        var handles = unsafe [OpaquePointer?](repeating: nil, count: all.count)
        let handle = try unsafe Self.open(path: path, families: all, native: native, access: access, handles: &handles)
        RocksDBExit.didOpenDatabase()
        let opened = unsafe handles.compactMap { unsafe $0 }
        self.path = path
        unsafe self.handle = handle
        unsafe self.defaultFamily = opened[0]
        unsafe self.families = Array(opened.dropFirst())
        runHints = families.map { $0.holdsLargeValues || $0.deletesRanges ? nil : DeletedRunHints() }
        writer = Mutex(Writer(emptyRanges: families.map { _ in EmptyRanges() }))
        self.usesWriteAheadLog = options.usesWriteAheadLog
        self.access = access
        self.onClosed = onClosed
        onCorruption = options.onCorruption
        self.native = native
        if isNew, access == .all { try RocksDBDirectory.syncParent(of: path) }
    }

    /// Applies `partitioningCacheMultiple` to the store's present size.
    func chooseTableLayout(_ options: RocksDBOptions) {
        let byteCount = unsafe families.reduce(0) { unsafe $0 + Int(property("rocksdb.live-sst-files-size", of: $1)) }
        let isLarge = byteCount / max(1, options.blockCacheBytes) >= options.partitioningCacheMultiple
        unsafe crocksdb_partition_new_tables(native.database, isLarge)
    }

    /// Frees the message.
    func takeReadError(_ message: UnsafeMutablePointer<CChar>) -> KeyValueStoreError {
        let error = unsafe takeRocksDBError(message, path: path)
        if error.code == .corruption { onCorruption?(error) }
        return error
    }

    deinit {
        RocksDBExit.closing {
            unsafe families.forEach { unsafe rocksdb_column_family_handle_destroy($0) }
            unsafe rocksdb_column_family_handle_destroy(defaultFamily)
            unsafe rocksdb_close(handle)
        }
        onClosed?()
    }

    /// Refuses reads from now on and stops background work; without a write-ahead log, what is only in memory is written
    /// to files first. Blocking. The files stay locked until the last reference goes.
    func close() {
        guard !closed.exchange(true, ordering: .acquiringAndReleasing) else { return }
        if let fileSystem = unsafe fileSystem { unsafe crocksdb_file_system_save_lengths(fileSystem) }
        func needsFlush() -> Bool {
            guard usesWriteAheadLog, let fileSystem = unsafe fileSystem else { return !usesWriteAheadLog }
            // If something has deleted or emptied the log, the memtables are the only copy of its commits. If the manifest is lost,
            // a flush would delete the log and record the new tables nowhere.
            let isLost = try? unsafe checkingRocksDB(path: path) { unsafe crocksdb_file_system_has_lost_log(fileSystem, $0) }
            guard isLost == false else { return isLost == true }
            // Only reading the files finds damage in their middle.
            return (try? RocksDBDirectory.checkLogs(in: path)) == nil && (try? RocksDBStore.checkManifests(in: path)) != nil
        }
        // RocksDB's own last flush would wait for compactions, which a full disk may put off for ever.
        if access == .all, needsFlush() { try? flush(mayStallWrites: true) }
        RocksDBExit.closing { unsafe rocksdb_cancel_all_background_work(handle, 1) }
    }

    /// - Throws: `.invalidArgument` for a family that the store was not opened with, `.closed`.
    @inline(__always)
    func family(_ family: ColumnFamily) throws(KeyValueStoreError) -> OpaquePointer {
        if isClosed { throw .storeIsClosed }
        guard unsafe families.indices.contains(family.index) else {
            throw KeyValueStoreError(.invalidArgument, "the store at \(path) has no column family \(family.name)")
        }
        return unsafe families[family.index]
    }

    /// The setting is a thread's own. With the counters on, each comparison of keys would count itself.
    static func disablePerformanceCounters() { rocksdb_set_perf_level(CInt(rocksdb_disable)) }

    private static func check(_ families: [ColumnFamily], path: String) throws(KeyValueStoreError) {
        let names = Set(families.map(\.name))
        guard names.count == families.count, !names.contains(defaultFamilyName), !names.contains("") else {
            throw KeyValueStoreError(.invalidArgument, "column families need unique names other than \"default\"")
        }
        guard families.enumerated().allSatisfy({ $0.offset == $0.element.index }) else {
            throw KeyValueStoreError(.invalidArgument, "a column family's index must be its position in the list")
        }
        guard !path.isEmpty, !path.utf8.contains(0), !names.contains(where: { $0.utf8.contains(0) }) else {
            throw KeyValueStoreError(.invalidArgument, "a path is empty, or a path or name contains a zero byte")
        }
    }

    private static func open(
        path: String, families: [ColumnFamily], native: borrowing RocksDBNativeOptions, access: RocksDBAccess,
        handles: inout [OpaquePointer?]
    ) throws(KeyValueStoreError) -> OpaquePointer {
        let names = families.map { $0.name.utf8CString }
        let joined = names.flatMap { $0 }
        let options: [OpaquePointer?] = unsafe native.families
        let database = unsafe native.database
        try unsafe checkingRocksDB(path: path) { unsafe crocksdb_check_table_sizes(database, path, $0) }
        var message: UnsafeMutablePointer<CChar>?
        // One buffer of all names, so that their addresses hold together during the call.
        let handle = unsafe joined.withUnsafeBufferPointer { buffer in
            var offset = 0
            let starts = unsafe names.map { name in
                defer { offset += name.count }
                return unsafe buffer.baseAddress.map { unsafe $0 + offset }
            }
            switch access {
            case .all:
                return unsafe rocksdb_open_column_families(
                    database, path, CInt(families.count), starts, options, &handles, &message)
            case .reading:
                return unsafe rocksdb_open_for_read_only_column_families(
                    database, path, CInt(families.count), starts, options, &handles, 0, &message)
            }
        }
        if let message = unsafe message { throw unsafe takeRocksDBError(message, path: path) }
        guard let handle = unsafe handle, unsafe !handles.contains(nil) else {
            throw KeyValueStoreError(.ioError, "RocksDB failed to open \(path) and gave no reason")
        }
        return unsafe handle
    }
}

/// What may be done with a database.
enum RocksDBAccess {
    case all
    /// Nothing in its directory changes.
    case reading
}

extension KeyValueStoreError {
    package static var storeIsClosed: KeyValueStoreError { KeyValueStoreError(.closed, "the store was closed") }
}
