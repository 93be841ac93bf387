// What the store needs of RocksDB's C++ interface because the C interface of 7.8 lacks it.
#ifndef CROCKSDBCONTROL_H
#define CROCKSDBCONTROL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

// As in rocksdb/c.h. So are errors: `*error` gets a message, which the caller frees.
typedef struct rocksdb_t rocksdb_t;
typedef struct rocksdb_iterator_t rocksdb_iterator_t;
typedef struct rocksdb_options_t rocksdb_options_t;
typedef struct rocksdb_column_family_handle_t rocksdb_column_family_handle_t;
typedef struct rocksdb_writebatch_t rocksdb_writebatch_t;
typedef struct rocksdb_readoptions_t rocksdb_readoptions_t;

// Whether the linked RocksDB is older than this version.
bool crocksdb_is_before(int major, int minor);

// Read options with the defaults of RocksDB 7.8.
rocksdb_readoptions_t *crocksdb_readoptions_create(void);

// An empty batch that holds this many bytes without growing.
rocksdb_writebatch_t *crocksdb_writebatch_create(size_t byte_count);

// Makes every failure to write the log, a memtable or the manifest final: the database refuses writes until it is opened again. A
// compaction that fails for lack of space or of descriptors has changed nothing, and is tried again instead.
void crocksdb_make_write_errors_final(rocksdb_options_t *options);

typedef struct crocksdb_file_system crocksdb_file_system;

// Gives the options our file system for the store in `directory`. It records in the file SYNCED how much of each log and manifest
// is durable, and fails writes to a manifest that is lost. It must outlive the database, and the options must have their logger.
crocksdb_file_system *crocksdb_file_system_create(rocksdb_options_t *options, const char *directory);
// Whether a log has been deleted, replaced or truncated, so that only a flush makes its commits durable. A lost manifest is an error.
bool crocksdb_file_system_has_lost_log(crocksdb_file_system *file_system, char **error);
// Deletes what is left of such logs. All families must have been flushed since the last write.
void crocksdb_file_system_drop_lost_logs(crocksdb_file_system *file_system);
// Writes SYNCED again, in case it has been deleted or replaced.
void crocksdb_file_system_save_lengths(crocksdb_file_system *file_system);
void crocksdb_file_system_destroy(crocksdb_file_system *file_system);

// Makes memtables compare keys faster. The options must keep the default comparator.
void crocksdb_use_bytewise_memtables(rocksdb_options_t *options);

// Makes memtables keep an insert hint for each key prefix, except for keys whose length is in `except_from ..< except_to`.
void crocksdb_use_insert_hints(rocksdb_options_t *options, size_t prefix_length, size_t except_from, size_t except_to);

// Keeps a family that deletes ranges readable by RocksDB 7.8. The options must already have their size for tables.
void crocksdb_allow_range_deletions(rocksdb_options_t *options);

// Lets `crocksdb_partition_new_tables` control a database that is opened with these options, or with copies of them for its families.
// The options must already have their block-based table factory.
void crocksdb_allow_partitions(rocksdb_options_t *options);

// Sets whether tables that are written from now on have partitioned filters and indexes. Both kinds can always be read.
void crocksdb_partition_new_tables(rocksdb_options_t *options, bool is_on);

// Writes the memtables of these families to files and waits for that. Under `atomic_flush` it is one change of the manifest.
// Unless `may_stall_writes` is set, it first waits until the flush would not hold up other writes.
void crocksdb_flush(
    rocksdb_t *database, rocksdb_column_family_handle_t *const *families, size_t count, bool may_stall_writes, char **error);

// Compactions with more input than this are put off. `UINT64_MAX`: none is.
void crocksdb_limit_compactions(rocksdb_t *database, uint64_t byte_count);

// Sets `blob_garbage_collection_age_cutoff` of an open family.
void crocksdb_set_blob_age_cutoff(rocksdb_t *database, rocksdb_column_family_handle_t *family, double share, char **error);

// Merges these tables, and those that they overlap down to `level`, into new tables of that level, on the caller's thread. It flushes
// nothing. Returns false, without an error, if another compaction has taken one of the tables.
bool crocksdb_compact_tables(
    rocksdb_t *database, rocksdb_column_family_handle_t *family, const uint64_t *numbers, size_t count, int level,
    uint64_t table_byte_count, char **error);

// Fails if a table that the manifest names is missing or has another size. Before 10.5 this does nothing, because RocksDB checks that
// when it opens a store. Other errors, unless they may pass, are left for the opening to report.
void crocksdb_check_table_sizes(const rocksdb_options_t *options, const char *path, char **error);

// Whether opening this table file fails with an error that contains `text`.
bool crocksdb_table_fails_with(const char *path, const char *text);

// Counts the deletions and the hidden records that iterators skip on this thread between the two calls.
void crocksdb_begin_counting_skips(void);
size_t crocksdb_end_counting_skips(void);

// The record under an iterator, valid until it moves.
typedef struct {
    const char *key;
    size_t key_count;
    const char *value;
    size_t value_count;
} crocksdb_record;

// Returns false if the iterator is on no record. After a long value, it also lets the processor load the start of the next record.
bool crocksdb_iter_record(const rocksdb_iterator_t *iterator, crocksdb_record *record);

// The key at which an iterator exceeded `max_skippable_internal_keys`, or null if it did not. The caller frees it.
const char *crocksdb_iter_gave_up_at(rocksdb_iterator_t *iterator, size_t *count);

// The keys strictly between two others. A null key means that there is no bound on that side.
typedef struct {
    const char *after;
    size_t after_count;
    const char *before;
    size_t before_count;
} crocksdb_gap;

// Finds the gap between live records that contains `key` or ends at it, and returns how many entries an iterator skips there. It
// stops after `count_max` entries in each direction. The caller frees both keys, even after an error.
size_t crocksdb_measure_gap(
    rocksdb_t *database, rocksdb_column_family_handle_t *family, const char *key, size_t key_count, size_t count_max,
    crocksdb_gap *gap, char **error);

typedef struct {
    uint64_t number;
    uint64_t byte_count;
    // With the deletions. Both are 0 until RocksDB has read the table's properties.
    uint64_t entry_count;
    uint64_t deletion_count;
    uint64_t newest_sequence;
    // The oldest blob file that it refers to; 0: none.
    uint64_t oldest_blob_file;
    // The places of its first and last key among those of all tables of the family.
    size_t first_key;
    size_t last_key;
    int level;
    bool overlaps_gap;
} crocksdb_table;

typedef struct {
    uint64_t number;
    uint64_t blob_count;
    uint64_t byte_count;
    uint64_t garbage_byte_count;
} crocksdb_blob_file;

typedef struct {
    crocksdb_table *tables;
    size_t table_count;
    // The oldest first.
    crocksdb_blob_file *blob_files;
    size_t blob_file_count;
    int level_count;
} crocksdb_files;

// The files that a family has now. The caller passes the result to `crocksdb_files_destroy`.
crocksdb_files crocksdb_files_create(rocksdb_t *database, rocksdb_column_family_handle_t *family, crocksdb_gap gap);
void crocksdb_files_destroy(crocksdb_files files);

#ifdef __cplusplus
}
#endif

#endif
