// The part of RocksDB's C interface that Swift calls. If this included <rocksdb/c.h>, every module above KeyValueStore would need
// RocksDB's include path, even those of the library's users. CRocksDBExtensions/version.cpp checks it against the real header.
#include <stddef.h>
#include <stdint.h>

typedef struct rocksdb_block_based_table_options_t rocksdb_block_based_table_options_t;
typedef struct rocksdb_cache_t rocksdb_cache_t;
typedef struct rocksdb_checkpoint_t rocksdb_checkpoint_t;
typedef struct rocksdb_column_family_handle_t rocksdb_column_family_handle_t;
typedef struct rocksdb_env_t rocksdb_env_t;
typedef struct rocksdb_filterpolicy_t rocksdb_filterpolicy_t;
typedef struct rocksdb_iterator_t rocksdb_iterator_t;
typedef struct rocksdb_lru_cache_options_t rocksdb_lru_cache_options_t;
typedef struct rocksdb_options_t rocksdb_options_t;
typedef struct rocksdb_pinnableslice_t rocksdb_pinnableslice_t;
typedef struct rocksdb_readoptions_t rocksdb_readoptions_t;
typedef struct rocksdb_snapshot_t rocksdb_snapshot_t;
typedef struct rocksdb_t rocksdb_t;
typedef struct rocksdb_writebatch_t rocksdb_writebatch_t;
typedef struct rocksdb_writeoptions_t rocksdb_writeoptions_t;

rocksdb_block_based_table_options_t *rocksdb_block_based_options_create(void);
void rocksdb_block_based_options_destroy(rocksdb_block_based_table_options_t *);
void rocksdb_block_based_options_set_block_cache(rocksdb_block_based_table_options_t *, rocksdb_cache_t *);
void rocksdb_block_based_options_set_block_size(rocksdb_block_based_table_options_t *, size_t);
void rocksdb_block_based_options_set_cache_index_and_filter_blocks(rocksdb_block_based_table_options_t *, unsigned char);
void rocksdb_block_based_options_set_cache_index_and_filter_blocks_with_high_priority(
    rocksdb_block_based_table_options_t *, unsigned char);
void rocksdb_block_based_options_set_data_block_index_type(rocksdb_block_based_table_options_t *, int);
void rocksdb_block_based_options_set_filter_policy(rocksdb_block_based_table_options_t *, rocksdb_filterpolicy_t *);
void rocksdb_block_based_options_set_format_version(rocksdb_block_based_table_options_t *, int);
void rocksdb_block_based_options_set_pin_l0_filter_and_index_blocks_in_cache(
    rocksdb_block_based_table_options_t *, unsigned char);
void rocksdb_block_based_options_set_pin_top_level_index_and_filter(rocksdb_block_based_table_options_t *, unsigned char);
void rocksdb_cache_destroy(rocksdb_cache_t *);
void rocksdb_cancel_all_background_work(rocksdb_t *, unsigned char);
void rocksdb_checkpoint_create(rocksdb_checkpoint_t *, const char *, uint64_t, char **);
rocksdb_checkpoint_t *rocksdb_checkpoint_object_create(rocksdb_t *, char **);
void rocksdb_checkpoint_object_destroy(rocksdb_checkpoint_t *);
void rocksdb_close(rocksdb_t *);
void rocksdb_column_family_handle_destroy(rocksdb_column_family_handle_t *);
rocksdb_iterator_t *rocksdb_create_iterator_cf(rocksdb_t *, const rocksdb_readoptions_t *, rocksdb_column_family_handle_t *);
rocksdb_env_t *rocksdb_create_mem_env(void);
const rocksdb_snapshot_t *rocksdb_create_snapshot(rocksdb_t *);
void rocksdb_env_destroy(rocksdb_env_t *);
rocksdb_filterpolicy_t *rocksdb_filterpolicy_create_bloom_full(double);
void rocksdb_free(void *);
uint64_t rocksdb_get_latest_sequence_number(rocksdb_t *);
rocksdb_pinnableslice_t *rocksdb_get_pinned_cf(
    rocksdb_t *, const rocksdb_readoptions_t *, rocksdb_column_family_handle_t *, const char *, size_t, char **);
void rocksdb_iter_destroy(rocksdb_iterator_t *);
void rocksdb_iter_get_error(const rocksdb_iterator_t *, char **);
void rocksdb_iter_next(rocksdb_iterator_t *);
void rocksdb_iter_prev(rocksdb_iterator_t *);
void rocksdb_iter_seek(rocksdb_iterator_t *, const char *, size_t);
void rocksdb_iter_seek_for_prev(rocksdb_iterator_t *, const char *, size_t);
void rocksdb_iter_seek_to_first(rocksdb_iterator_t *);
void rocksdb_iter_seek_to_last(rocksdb_iterator_t *);
rocksdb_lru_cache_options_t *rocksdb_lru_cache_options_create(void);
void rocksdb_lru_cache_options_destroy(rocksdb_lru_cache_options_t *);
void rocksdb_lru_cache_options_set_capacity(rocksdb_lru_cache_options_t *, size_t);
void rocksdb_lru_cache_options_set_num_shard_bits(rocksdb_lru_cache_options_t *, int);
rocksdb_t *rocksdb_open_column_families(
    const rocksdb_options_t *, const char *, int, const char *const *, const rocksdb_options_t *const *,
    rocksdb_column_family_handle_t **, char **);
rocksdb_t *rocksdb_open_for_read_only_column_families(
    const rocksdb_options_t *, const char *, int, const char *const *, const rocksdb_options_t *const *,
    rocksdb_column_family_handle_t **, unsigned char, char **);
rocksdb_options_t *rocksdb_options_create(void);
rocksdb_options_t *rocksdb_options_create_copy(rocksdb_options_t *);
void rocksdb_options_destroy(rocksdb_options_t *);
void rocksdb_options_set_atomic_flush(rocksdb_options_t *, unsigned char);
void rocksdb_options_set_avoid_unnecessary_blocking_io(rocksdb_options_t *, unsigned char);
void rocksdb_options_set_blob_cache(rocksdb_options_t *, rocksdb_cache_t *);
void rocksdb_options_set_blob_compression_type(rocksdb_options_t *, int);
void rocksdb_options_set_blob_file_size(rocksdb_options_t *, uint64_t);
void rocksdb_options_set_blob_gc_age_cutoff(rocksdb_options_t *, double);
void rocksdb_options_set_block_based_table_factory(rocksdb_options_t *, rocksdb_block_based_table_options_t *);
void rocksdb_options_set_bytes_per_sync(rocksdb_options_t *, uint64_t);
void rocksdb_options_set_compression(rocksdb_options_t *, int);
void rocksdb_options_set_create_if_missing(rocksdb_options_t *, unsigned char);
void rocksdb_options_set_create_missing_column_families(rocksdb_options_t *, unsigned char);
void rocksdb_options_set_db_write_buffer_size(rocksdb_options_t *, size_t);
void rocksdb_options_set_enable_blob_files(rocksdb_options_t *, unsigned char);
void rocksdb_options_set_enable_blob_gc(rocksdb_options_t *, unsigned char);
void rocksdb_options_set_env(rocksdb_options_t *, rocksdb_env_t *);
void rocksdb_options_set_level0_file_num_compaction_trigger(rocksdb_options_t *, int);
void rocksdb_options_set_level_compaction_dynamic_level_bytes(rocksdb_options_t *, unsigned char);
void rocksdb_options_set_max_background_jobs(rocksdb_options_t *, int);
void rocksdb_options_set_max_bytes_for_level_base(rocksdb_options_t *, uint64_t);
void rocksdb_options_set_max_file_opening_threads(rocksdb_options_t *, int);
void rocksdb_options_set_max_open_files(rocksdb_options_t *, int);
void rocksdb_options_set_max_total_wal_size(rocksdb_options_t *, uint64_t);
void rocksdb_options_set_memtable_prefix_bloom_size_ratio(rocksdb_options_t *, double);
void rocksdb_options_set_memtable_whole_key_filtering(rocksdb_options_t *, unsigned char);
void rocksdb_options_set_min_blob_size(rocksdb_options_t *, uint64_t);
void rocksdb_options_set_optimize_filters_for_hits(rocksdb_options_t *, int);
void rocksdb_options_set_paranoid_checks(rocksdb_options_t *, unsigned char);
void rocksdb_options_set_stats_dump_period_sec(rocksdb_options_t *, unsigned int);
void rocksdb_options_set_stats_persist_period_sec(rocksdb_options_t *, unsigned int);
void rocksdb_options_set_table_cache_numshardbits(rocksdb_options_t *, int);
void rocksdb_options_set_target_file_size_base(rocksdb_options_t *, uint64_t);
void rocksdb_options_set_wal_recovery_mode(rocksdb_options_t *, int);
void rocksdb_options_set_write_buffer_size(rocksdb_options_t *, size_t);
void rocksdb_pinnableslice_destroy(rocksdb_pinnableslice_t *);
const char *rocksdb_pinnableslice_value(const rocksdb_pinnableslice_t *, size_t *);
char *rocksdb_property_value_cf(rocksdb_t *, rocksdb_column_family_handle_t *, const char *);
void rocksdb_readoptions_destroy(rocksdb_readoptions_t *);
void rocksdb_readoptions_set_deadline(rocksdb_readoptions_t *, uint64_t);
void rocksdb_readoptions_set_ignore_range_deletions(rocksdb_readoptions_t *, unsigned char);
void rocksdb_readoptions_set_iterate_lower_bound(rocksdb_readoptions_t *, const char *, size_t);
void rocksdb_readoptions_set_iterate_upper_bound(rocksdb_readoptions_t *, const char *, size_t);
void rocksdb_readoptions_set_max_skippable_internal_keys(rocksdb_readoptions_t *, uint64_t);
void rocksdb_readoptions_set_read_tier(rocksdb_readoptions_t *, int);
void rocksdb_readoptions_set_snapshot(rocksdb_readoptions_t *, const rocksdb_snapshot_t *);
void rocksdb_release_snapshot(rocksdb_t *, const rocksdb_snapshot_t *);
void rocksdb_set_perf_level(int);
void rocksdb_write(rocksdb_t *, const rocksdb_writeoptions_t *, rocksdb_writebatch_t *, char **);
void rocksdb_writebatch_delete_cf(rocksdb_writebatch_t *, rocksdb_column_family_handle_t *, const char *, size_t);
void rocksdb_writebatch_delete_range_cf(
    rocksdb_writebatch_t *, rocksdb_column_family_handle_t *, const char *, size_t, const char *, size_t);
void rocksdb_writebatch_destroy(rocksdb_writebatch_t *);
void rocksdb_writebatch_put_cf(
    rocksdb_writebatch_t *, rocksdb_column_family_handle_t *, const char *, size_t, const char *, size_t);
rocksdb_writeoptions_t *rocksdb_writeoptions_create(void);
void rocksdb_writeoptions_destroy(rocksdb_writeoptions_t *);
void rocksdb_writeoptions_disable_WAL(rocksdb_writeoptions_t *, int);
void rocksdb_writeoptions_set_no_slowdown(rocksdb_writeoptions_t *, unsigned char);
void rocksdb_writeoptions_set_sync(rocksdb_writeoptions_t *, unsigned char);

// C++ cannot declare these twice: enumerators, and functions whose parameter became const in RocksDB 8.
#ifndef __cplusplus
enum {
    rocksdb_block_based_table_data_block_index_type_binary_search_and_hash = 1,
    rocksdb_disable = 1,
    rocksdb_lz4_compression = 4,
    rocksdb_tolerate_corrupted_tail_records_recovery = 0,
};
rocksdb_cache_t *rocksdb_cache_create_lru_opts(rocksdb_lru_cache_options_t *);
size_t rocksdb_cache_get_pinned_usage(rocksdb_cache_t *);
size_t rocksdb_cache_get_usage(rocksdb_cache_t *);
#endif
