import CRocksDB
import CRocksDBExtensions
import Glibc

/// RocksDB's option objects for one store. They outlive the open call because statistics read the cache.
///
/// `@safe`: RocksDB's C interface asks only that an option object lives while it is changed and while a database is opened with it.
@safe struct RocksDBNativeOptions: ~Copyable {
    let database: OpaquePointer
    /// One per column family, in the order of the families given.
    let families: [OpaquePointer]
    let blockCache: OpaquePointer
    /// Holds the files of a store in memory.
    private let memory: OpaquePointer?
    /// Nil for a store in memory.
    let fileSystem: OpaquePointer?

    init(_ options: RocksDBOptions, path: String, families: [ColumnFamily], access: RocksDBAccess) {
        RocksDBExit.willOpenDatabase()
        let blockCache = unsafe Self.makeCache(byteCount: options.blockCacheBytes)
        let database = unsafe rocksdb_options_create().unsafelyUnwrapped
        unsafe self.blockCache = blockCache
        unsafe self.database = database
        unsafe memory = options.isInMemory ? rocksdb_create_mem_env() : nil
        if let memory = unsafe memory { unsafe rocksdb_options_set_env(database, memory) }
        unsafe Self.configureDatabase(database, options)
        unsafe fileSystem = options.isInMemory ? nil : crocksdb_file_system_create(database, path)
        unsafe Self.configureOpenFiles(database, options, access: access)
        unsafe Self.configureTables(database, options, blockCache: blockCache)
        unsafe self.families = families.map { family in
            let copy = unsafe rocksdb_options_create_copy(database).unsafelyUnwrapped
            if family.holdsLargeValues {
                unsafe Self.configureLargeValues(copy, options, blockCache: blockCache)
            } else if !family.deletesRanges {
                // A cursor or a compaction holds a block of every table in level 0, so no block may be huge.
                unsafe Self.configureBlobs(copy, from: 4 << 20, blockCache: blockCache)
                unsafe rocksdb_options_set_blob_compression_type(copy, CInt(rocksdb_lz4_compression))
                // One blob per file, so no file is partly garbage. Earlier releases cannot move blobs in these families,
                // and after a downgrade their reclaimer would keep trying.
                unsafe rocksdb_options_set_blob_file_size(copy, 1)
            }
            if family.deletesRanges { unsafe crocksdb_allow_range_deletions(copy) }
            if family.hintPrefixByteCount > 0 {
                let scattered = family.scatteredKeyByteCounts
                unsafe crocksdb_use_insert_hints(copy, family.hintPrefixByteCount, scattered.lowerBound, scattered.upperBound)
            }
            return unsafe copy
        }
    }

    deinit {
        unsafe families.forEach { unsafe rocksdb_options_destroy($0) }
        unsafe rocksdb_options_destroy(database)
        unsafe rocksdb_cache_destroy(blockCache)
        if let memory = unsafe memory { unsafe rocksdb_env_destroy(memory) }
        unsafe crocksdb_file_system_destroy(fileSystem)
        RocksDBExit.didCloseDatabase()
    }

    /// A block must fit into one shard of the cache, and an unpartitioned filter can have several megabytes.
    /// With RocksDB's default of 64 shards, every lookup would read such a filter from the file again.
    private static func makeCache(byteCount: Int) -> OpaquePointer {
        let shardByteCountMin = 32 << 20
        let settings = unsafe rocksdb_lru_cache_options_create()
        defer { unsafe rocksdb_lru_cache_options_destroy(settings) }
        unsafe rocksdb_lru_cache_options_set_capacity(settings, byteCount)
        let shardBitCount = (1...6).count { byteCount >> $0 >= shardByteCountMin }
        unsafe rocksdb_lru_cache_options_set_num_shard_bits(settings, CInt(shardBitCount))
        return unsafe rocksdb_cache_create_lru_opts(settings).unsafelyUnwrapped
    }

    private static func configureDatabase(_ native: OpaquePointer, _ options: RocksDBOptions) {
        unsafe rocksdb_options_set_create_missing_column_families(native, 1)
        unsafe rocksdb_options_set_paranoid_checks(native, 1)
        // A torn last record is what a crash leaves and was never acknowledged. Anything else in the log must not be
        // guessed about: point-in-time recovery would silently drop acknowledged commits behind a damaged record.
        unsafe rocksdb_options_set_wal_recovery_mode(native, CInt(rocksdb_tolerate_corrupted_tail_records_recovery))
        unsafe rocksdb_options_set_max_total_wal_size(native, options.writeAheadLogBytesMax)
        unsafe rocksdb_options_set_atomic_flush(native, options.usesWriteAheadLog ? 0 : 1)
        unsafe rocksdb_options_set_write_buffer_size(native, options.writeBufferBytes)
        unsafe rocksdb_options_set_db_write_buffer_size(native, options.writeBuffersBytesMax)
        unsafe crocksdb_use_bytewise_memtables(native)
        // Most keys that a write looks up are new: the filter spares the search of the memtable.
        unsafe rocksdb_options_set_memtable_prefix_bloom_size_ratio(native, options.memtableBloomRatio)
        unsafe rocksdb_options_set_memtable_whole_key_filtering(native, 1)
        unsafe rocksdb_options_set_max_background_jobs(native, CInt(clamping: options.backgroundJobs))
        unsafe rocksdb_options_set_target_file_size_base(native, options.tableFileBytes)
        unsafe crocksdb_make_write_errors_final(native)
        // Readers on event loops release iterators and snapshots: deleting what those held is left to background threads.
        unsafe rocksdb_options_set_avoid_unnecessary_blocking_io(native, 1)
        unsafe rocksdb_options_set_bytes_per_sync(native, 1 << 20)
        unsafe rocksdb_options_set_level_compaction_dynamic_level_bytes(native, 1)
        // Each merge of level 0 rewrites the whole next level, so the two should be of similar size. Records compress well, and
        // four flushes of them take less space than one memtable.
        unsafe rocksdb_options_set_max_bytes_for_level_base(native, 32 << 20)
        unsafe rocksdb_options_set_compression(native, CInt(rocksdb_lz4_compression))
        unsafe RocksDBLog.install(options.log, in: native)
        unsafe rocksdb_options_set_stats_dump_period_sec(native, 0)
        unsafe rocksdb_options_set_stats_persist_period_sec(native, 0)
    }

    private static func configureOpenFiles(_ native: OpaquePointer, _ options: RocksDBOptions, access: RocksDBAccess) {
        let limit = sysconf(CInt(_SC_OPEN_MAX))
        let count = options.openFileCount(descriptorCountMax: limit > 0 ? limit : .max, isReadOnly: access == .reading)
        unsafe rocksdb_options_set_max_open_files(native, CInt(clamping: count))
        // With that limit, RocksDB opens at most 16 files at the start. By default it would start 15 threads per family for them.
        unsafe rocksdb_options_set_max_file_opening_threads(native, 1)
        // RocksDB rounds the number up for each shard of its cache of open files, of which it has 64 otherwise.
        if count < 512 { unsafe rocksdb_options_set_table_cache_numshardbits(native, 2) }
    }

    private static func configureTables(
        _ native: OpaquePointer, _ options: RocksDBOptions, blockCache: OpaquePointer
    ) {
        let tables = unsafe rocksdb_block_based_options_create()
        defer { unsafe rocksdb_block_based_options_destroy(tables) }
        unsafe rocksdb_block_based_options_set_block_cache(tables, blockCache)
        unsafe rocksdb_block_based_options_set_block_size(tables, options.blockBytes)
        unsafe rocksdb_block_based_options_set_cache_index_and_filter_blocks(tables, 1)
        unsafe rocksdb_block_based_options_set_cache_index_and_filter_blocks_with_high_priority(tables, 1)
        unsafe rocksdb_block_based_options_set_pin_l0_filter_and_index_blocks_in_cache(tables, 1)
        unsafe rocksdb_block_based_options_set_pin_top_level_index_and_filter(tables, 1)
        // Fixed, because RocksDB 7.8 reads no later format, and the check of table files before opening knows this footer.
        unsafe rocksdb_block_based_options_set_format_version(tables, 5)
        unsafe rocksdb_block_based_options_set_data_block_index_type(
            tables, CInt(rocksdb_block_based_table_data_block_index_type_binary_search_and_hash))
        // The table options take ownership of the filter policy.
        unsafe rocksdb_block_based_options_set_filter_policy(
            tables, rocksdb_filterpolicy_create_bloom_full(options.bloomBitsPerKey))
        unsafe rocksdb_options_set_block_based_table_factory(native, tables)
        unsafe crocksdb_allow_partitions(native)
    }

    private static func configureLargeValues(_ native: OpaquePointer, _ options: RocksDBOptions, blockCache: OpaquePointer) {
        // A large value is looked up only when another record refers to it, so a filter for the last level would reject nothing.
        unsafe rocksdb_options_set_optimize_filters_for_hits(native, 1)
        // Here a flush takes 2 to 32 MiB, depending on the values. Level 0 is merged when it reaches either limit.
        unsafe rocksdb_options_set_max_bytes_for_level_base(native, 128 << 20)
        unsafe rocksdb_options_set_level0_file_num_compaction_trigger(native, 8)
        unsafe configureBlobs(native, from: options.blobBytesMin, blockCache: blockCache)
    }

    private static func configureBlobs(_ native: OpaquePointer, from byteCount: UInt64, blockCache: OpaquePointer) {
        unsafe rocksdb_options_set_enable_blob_files(native, 1)
        unsafe rocksdb_options_set_min_blob_size(native, byteCount)
        unsafe rocksdb_options_set_blob_file_size(native, 64 << 20)
        unsafe rocksdb_options_set_enable_blob_gc(native, 1)
        // By default every compaction moves the blobs of the oldest quarter of the files, garbage or not. `RocksDBReclaimer` says when to.
        unsafe rocksdb_options_set_blob_gc_age_cutoff(native, 0)
        // Without a cache for them, a `.memory` read could never return a large value.
        unsafe rocksdb_options_set_blob_cache(native, blockCache)
    }
}
