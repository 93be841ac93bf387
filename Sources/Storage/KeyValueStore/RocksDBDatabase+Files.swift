import CRocksDB
import CRocksDBExtensions
import Synchronization

/// What `RocksDBReclaimer` asks of the database. Families are given by their index.
extension RocksDBDatabase {
    var newestSequence: UInt64 { unsafe rocksdb_get_latest_sequence_number(handle) }

    /// Measures the run that contains `key` or ends at it. A very long run is found in parts, so that closing never waits long.
    func deletedRun(at key: [UInt8], inFamily index: Int) throws(KeyValueStoreError) -> DeletedRun {
        if isClosed { throw .storeIsClosed }
        let entryCountMax = 1_000_000
        var gap = unsafe crocksdb_gap()
        var message: UnsafeMutablePointer<CChar>?
        let count = unsafe key.withCBytes {
            unsafe crocksdb_measure_gap(handle, families[index], $0, $1, entryCountMax, &gap, &message)
        }
        func take(_ start: UnsafePointer<CChar>?, _ count: Int) -> [UInt8]? {
            guard let start = unsafe start else { return nil }
            defer { unsafe rocksdb_free(UnsafeMutableRawPointer(mutating: start)) }
            return unsafe Array(UnsafeRawBufferPointer(start: start, count: count))
        }
        let run = unsafe DeletedRun(
            after: take(gap.after, gap.after_count), before: take(gap.before, gap.before_count), entryCount: count)
        if let message = unsafe message { throw unsafe takeReadError(message) }
        return run
    }

    func files(ofFamily index: Int, around run: DeletedRun = DeletedRun()) -> FamilyFiles {
        let family = unsafe families[index]
        func count(_ name: String) -> Int { Int(clamping: unsafe property(name, of: family)) }
        let settled = count("rocksdb.num-snapshots") == 0 ? Int.max : count("rocksdb.oldest-snapshot-sequence")
        let found = unsafe Array(run.after ?? []).withCBytes { after, afterCount in
            unsafe Array(run.before ?? []).withCBytes { before, beforeCount in
                let gap = unsafe crocksdb_gap(
                    after: run.after == nil ? nil : after, after_count: afterCount, before: run.before == nil ? nil : before,
                    before_count: beforeCount)
                return unsafe crocksdb_files_create(handle, family, gap)
            }
        }
        defer { unsafe crocksdb_files_destroy(found) }
        let tables: [crocksdb_table] = unsafe Array(UnsafeBufferPointer(start: found.tables, count: found.table_count))
        let blobFiles: [crocksdb_blob_file] = unsafe Array(
            UnsafeBufferPointer(start: found.blob_files, count: found.blob_file_count))
        var files = FamilyFiles()
        files.lastLevel = unsafe Int(found.level_count) - 1
        files.tables = tables.map { table in
            FamilyFiles.Table(
                number: table.number, level: Int(table.level), byteCount: Int(table.byte_count),
                keys: table.first_key...table.last_key, entryCount: Int(table.entry_count),
                deletionCount: Int(table.deletion_count), isSettled: table.newest_sequence <= settled,
                oldestBlobFile: table.oldest_blob_file == 0 ? nil : table.oldest_blob_file, overlapsRun: table.overlaps_gap)
        }
        files.blobFiles = blobFiles.map { file in
            FamilyFiles.BlobFile(
                number: file.number, blobCount: Int(file.blob_count), byteCount: Int(file.byte_count),
                garbageByteCount: Int(file.garbage_byte_count))
        }
        files.memtable = (
            count("rocksdb.cur-size-active-mem-table"), count("rocksdb.num-entries-active-mem-table"),
            count("rocksdb.num-deletes-active-mem-table")
        )
        return files
    }

    /// Compactions with more input are put off; nil: none is.
    func limitCompactions(to byteCount: Int?) {
        unsafe crocksdb_limit_compactions(handle, byteCount.map { UInt64(clamping: $0) } ?? .max)
    }

    /// Blocks until it is done. - Returns: false: one of RocksDB's own compactions was in the way.
    func compact(
        _ step: ReclaimPolicy.Step, ofFamily index: Int, tableByteCount: UInt64
    ) throws(KeyValueStoreError) -> Bool {
        try unsafe checkingRocksDB(path: path) { message in
            unsafe crocksdb_compact_tables(
                handle, families[index], step.tables, step.tables.count, CInt(step.level), tableByteCount, message)
        }
    }

    /// From now on compactions move live blobs out of this share of the family's blob files, the oldest.
    func moveBlobs(outOfOldest share: Double, ofFamily index: Int) throws(KeyValueStoreError) {
        // RocksDB holds up writes while it saves its options. With the lock taken, an event loop does not try one.
        try writer.withLock { _ throws(KeyValueStoreError) in
            if isClosed { throw .storeIsClosed }
            try unsafe checkingRocksDB(path: path) { message in
                unsafe crocksdb_set_blob_age_cutoff(handle, families[index], share, message)
            }
        }
    }
}
