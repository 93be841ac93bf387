import CRocksDB
import CRocksDBExtensions
import Glibc

extension RocksDBDatabase {
    /// Commits the writes atomically. The caller excludes other writers.
    /// - Throws: `.incomplete` if writes are stalled and `mayWait` is false. Nothing is written then.
    func write(
        _ overlay: TransactionOverlay, synced: Bool, mayWait: Bool, emptyRanges: inout [EmptyRanges]
    ) throws(KeyValueStoreError) {
        let batch = unsafe crocksdb_writebatch_create(overlay.batchByteCount)
        defer { unsafe rocksdb_writebatch_destroy(batch) }
        for range in overlay.deletedRanges {
            let family = unsafe families[range.family.index]
            unsafe range.lowerBound.withCBytes { start, startCount in
                unsafe range.upperBound.withCBytes { end, endCount in
                    unsafe rocksdb_writebatch_delete_range_cf(batch, family, start, startCount, end, endCount)
                }
            }
        }
        var samples: [(family: Int, key: [UInt8])] = []
        unsafe overlay.forEach { index, key, value in
            let family = unsafe families[index]
            unsafe key.withCBytes { keyStart, keyCount in
                if let value = unsafe value {
                    if !emptyRanges[index].isEmpty { unsafe emptyRanges[index].removeRange(containing: key) }
                    unsafe value.withCBytes { unsafe rocksdb_writebatch_put_cf(batch, family, keyStart, keyCount, $0, $1) }
                } else {
                    unsafe rocksdb_writebatch_delete_cf(batch, family, keyStart, keyCount)
                    if runHints[index]?.samplesDeletion() == true { samples.append((index, unsafe Array(key))) }
                }
            }
        }
        if try hasLostLog() {
            try unsafe writeAndSaveLostLogs(batch, synced: synced)
        } else {
            try unsafe write(batch, synced: synced, mayWait: mayWait)
        }
        for sample in samples { runHints[sample.family]?.add(sample.key, from: .deletion) }
        if synced && !usesWriteAheadLog { try flush() }
    }

    private func write(_ batch: OpaquePointer?, synced: Bool, mayWait: Bool) throws(KeyValueStoreError) {
        Self.disablePerformanceCounters()
        let options = unsafe rocksdb_writeoptions_create()
        defer { unsafe rocksdb_writeoptions_destroy(options) }
        unsafe rocksdb_writeoptions_disable_WAL(options, usesWriteAheadLog ? 0 : 1)
        unsafe rocksdb_writeoptions_set_no_slowdown(options, mayWait ? 0 : 1)
        unsafe rocksdb_writeoptions_set_sync(options, usesWriteAheadLog && synced ? 1 : 0)
        try unsafe checkingRocksDB(path: path) { unsafe rocksdb_write(handle, options, batch, $0) }
    }

    private func hasLostLog() throws(KeyValueStoreError) -> Bool {
        guard usesWriteAheadLog, let fileSystem = unsafe fileSystem else { return false }
        return try unsafe checkingRocksDB(path: path) { unsafe crocksdb_file_system_has_lost_log(fileSystem, $0) }
    }

    /// The write comes first, because a flush of empty memtables would not begin a new log.
    private func writeAndSaveLostLogs(_ batch: OpaquePointer?, synced: Bool) throws(KeyValueStoreError) {
        do throws(KeyValueStoreError) {
            try unsafe write(batch, synced: synced, mayWait: true)
            // A flush that fails cannot be repeated, so it waits until deletions have made room.
            let byteCount = unsafe families.reduce(0) { unsafe $0 + Int(property("rocksdb.cur-size-all-mem-tables", of: $1)) }
            guard RocksDBDirectory.freeByteCount(at: path) > byteCount else { return }
            try flush(mayStallWrites: true)
        } catch {
            // RocksDB has logged the cause. If we quoted a shortage, the server would restart itself and drop the memtables.
            throw KeyValueStoreError(
                .ioError,
                "something has deleted, replaced or truncated a log in \(path), and its writes could not be saved. "
                    + "Copy the objects out before you stop the server")
        }
        // RocksDB would do so later, and a start after a crash in between would miss them.
        unsafe crocksdb_file_system_drop_lost_logs(fileSystem)
    }

    /// Writes all memtables to files. Without a write-ahead log that is one change of the manifest, whatever is written meanwhile.
    ///
    /// No other call may make RocksDB flush beside writes then. For a checkpoint or a compaction of a range, RocksDB before 8.1 picks
    /// the families that are not empty, lets writes go on, and flushes only those: a later commit is torn (facebook/rocksdb#11148).
    /// This call names all families, and RocksDB looks at them while writes wait.
    func flush(mayStallWrites: Bool = false) throws(KeyValueStoreError) {
        let all: [OpaquePointer?] = unsafe families
        try unsafe checkingRocksDB(path: path) { unsafe crocksdb_flush(handle, all, all.count, mayStallWrites, $0) }
    }

    /// Copies the committed state to `target`, which must not exist while its parent must.
    func createCheckpoint(at target: String, mayStallWrites: Bool = false) throws(KeyValueStoreError) {
        // RocksDB flushes first if its log has this size. Without a log it must not, and the files of any moment are one state.
        let logByteCountForFlush: UInt64 = usesWriteAheadLog ? 0 : .max
        if !mayStallWrites { try awaitRoomInLevelZero() }
        if !usesWriteAheadLog, access == .all { try flush(mayStallWrites: mayStallWrites) }
        let checkpoint = try unsafe checkingRocksDB(path: path) { unsafe rocksdb_checkpoint_object_create(handle, $0) }
        defer { unsafe rocksdb_checkpoint_object_destroy(checkpoint) }
        try unsafe checkingRocksDB(path: target) {
            unsafe rocksdb_checkpoint_create(checkpoint, target, logByteCountForFlush, $0)
        }
    }

    /// With 19 tables in level 0, RocksDB lets a flush wait for a compaction. On a full disk that may be put off for ever, and a server that
    /// is told to stop would wait with it.
    private func awaitRoomInLevelZero() throws(KeyValueStoreError) {
        let (tableCountMax, deadline) = (16, ContinuousClock.now + .seconds(20))
        let indices = unsafe families.indices
        while indices.contains(where: { files(ofFamily: $0).tables.count(where: { $0.level == 0 }) > tableCountMax }) {
            guard !isClosed else { throw .storeIsClosed }
            guard ContinuousClock.now < deadline else {
                throw KeyValueStoreError(
                    .noSpace,
                    "the store at \(path) is behind with compacting its files, because of heavy writing or a lack of disk space"
                )
            }
            usleep(100_000)
        }
    }
}
