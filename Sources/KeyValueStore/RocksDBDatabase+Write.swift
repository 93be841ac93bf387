import CRocksDB

extension RocksDBDatabase {
    /// Commits the writes atomically. The caller excludes other writers.
    /// - Throws: `.incomplete` if writes are stalled and `mayWait` is false. Nothing is written then.
    func write(_ overlay: TransactionOverlay, synced: Bool, mayWait: Bool) throws(KeyValueStoreError) {
        let batch = unsafe rocksdb_writebatch_create()
        defer { unsafe rocksdb_writebatch_destroy(batch) }
        for range in overlay.deletedRanges {
            let family = unsafe families[range.family.index]
            unsafe range.lowerBound.withCBytes { start, startCount in
                unsafe range.upperBound.withCBytes { end, endCount in
                    unsafe rocksdb_writebatch_delete_range_cf(batch, family, start, startCount, end, endCount)
                }
            }
        }
        unsafe overlay.forEach { index, key, value in
            let family = unsafe families[index]
            unsafe key.withCBytes { keyStart, keyCount in
                if let value = unsafe value {
                    unsafe value.withCBytes { unsafe rocksdb_writebatch_put_cf(batch, family, keyStart, keyCount, $0, $1) }
                } else {
                    unsafe rocksdb_writebatch_delete_cf(batch, family, keyStart, keyCount)
                }
            }
        }
        try unsafe write(batch, synced: synced, mayWait: mayWait)
        if synced && !usesWriteAheadLog { try flush() }
    }

    private func write(_ batch: OpaquePointer?, synced: Bool, mayWait: Bool = true) throws(KeyValueStoreError) {
        Self.disablePerformanceCounters()
        let options = unsafe rocksdb_writeoptions_create()
        defer { unsafe rocksdb_writeoptions_destroy(options) }
        unsafe rocksdb_writeoptions_disable_WAL(options, usesWriteAheadLog ? 0 : 1)
        unsafe rocksdb_writeoptions_set_no_slowdown(options, mayWait ? 0 : 1)
        unsafe rocksdb_writeoptions_set_sync(options, usesWriteAheadLog && synced ? 1 : 0)
        try unsafe checkingRocksDB(path: path) { unsafe rocksdb_write(handle, options, batch, $0) }
    }

    /// Writes all memtables to files. The caller excludes writers.
    func flush() throws(KeyValueStoreError) {
        // With a log, the order in which the families reach their files does not matter: a crash replays the rest.
        if usesWriteAheadLog { try flushFamilies() } else { try flushAtomically() }
    }

    private func flushFamilies() throws(KeyValueStoreError) {
        let options = unsafe rocksdb_flushoptions_create()
        defer { unsafe rocksdb_flushoptions_destroy(options) }
        unsafe rocksdb_flushoptions_set_wait(options, 1)
        for index in unsafe families.indices {
            let family = unsafe families[index]
            try unsafe checkingRocksDB(path: path) { unsafe rocksdb_flush_cf(handle, options, family, $0) }
        }
    }

    /// Writes all families' memtables to files as one change of the manifest.
    ///
    /// RocksDB 7.8's C interface flushes one family only. A manual compaction over all keys of any family, under
    /// `atomic_flush`, first flushes all of them together; the default family is empty, so the compaction itself does
    /// nothing. That call reports no failure: empty memtables are the proof of success.
    private func flushAtomically() throws(KeyValueStoreError) {
        let options = unsafe rocksdb_compactoptions_create()
        defer { unsafe rocksdb_compactoptions_destroy(options) }
        // Not exclusive: else it would wait for compactions that are running.
        unsafe rocksdb_compactoptions_set_exclusive_manual_compaction(options, 0)
        unsafe rocksdb_compact_range_cf_opt(handle, defaultFamily, options, nil, 0, nil, 0)
        let unflushed = unsafe families.reduce(UInt64(0)) { count, family in
            unsafe count + property("rocksdb.num-entries-active-mem-table", of: family)
                + property("rocksdb.num-entries-imm-mem-tables", of: family)
        }
        guard unflushed > 0 else { return }
        // A write, even an empty one, is answered with the background error that stopped the flush.
        let empty = unsafe rocksdb_writebatch_create()
        defer { unsafe rocksdb_writebatch_destroy(empty) }
        try unsafe write(empty, synced: false)
        throw KeyValueStoreError(.ioError, "RocksDB did not flush \(unflushed) records of the store at \(path)")
    }

    /// Copies the committed state to `target`, which must not exist while its parent must.
    func createCheckpoint(at target: String) throws(KeyValueStoreError) {
        let checkpoint = try unsafe checkingRocksDB(path: path) { unsafe rocksdb_checkpoint_object_create(handle, $0) }
        defer { unsafe rocksdb_checkpoint_object_destroy(checkpoint) }
        // A log size of 0: flush first, so that the checkpoint needs no log.
        try unsafe checkingRocksDB(path: target) { unsafe rocksdb_checkpoint_create(checkpoint, target, 0, $0) }
    }
}
