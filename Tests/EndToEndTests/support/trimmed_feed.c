// Writes a store as the change feed does, but with tiny tables and levels, so that deleted ranges soon span tables. Without
// `crocksdb_allow_range_deletions`, RocksDB 7.8 cannot open what later versions make of this. script/check-rocksdb runs it.
#include <CRocksDBControl.h>
#include <rocksdb/c.h>
#include <stdio.h>
#include <stdlib.h>

int main(int count, char **arguments) {
    if (count != 2) return 64;
    rocksdb_block_based_table_options_t *tables = rocksdb_block_based_options_create();
    rocksdb_block_based_options_set_format_version(tables, 5);
    rocksdb_options_t *options = rocksdb_options_create();
    rocksdb_options_set_block_based_table_factory(options, tables);
    rocksdb_options_set_create_if_missing(options, 1);
    rocksdb_options_set_target_file_size_base(options, 32 << 10);
    rocksdb_options_set_max_bytes_for_level_base(options, 64 << 10);
    rocksdb_options_set_level_compaction_dynamic_level_bytes(options, 1);
    crocksdb_allow_range_deletions(options);

    char *error = NULL, key[16], value[500];
    rocksdb_t *store = rocksdb_open(options, arguments[1], &error);
    const rocksdb_snapshot_t *snapshot = NULL;
    for (int round = 0, position = 0; round < 160 && !error; round++) {
        rocksdb_writebatch_t *batch = rocksdb_writebatch_create();
        for (int record = 0; record < 60; record++) {
            for (size_t at = 0; at < sizeof value; at++) value[at] = rand();
            rocksdb_writebatch_put(batch, key, sprintf(key, "%08d", position++), value, sizeof value);
        }
        if (position > 1500) rocksdb_writebatch_delete_range(batch, "0", 1, key, sprintf(key, "%08d", position - 1500));
        rocksdb_write(store, rocksdb_writeoptions_create(), batch, &error);
        // A snapshot keeps deleted records, and so makes compactions split the ranges.
        if (round % 23 == 0) {
            if (snapshot) rocksdb_release_snapshot(store, snapshot);
            snapshot = rocksdb_create_snapshot(store);
        }
        rocksdb_flush(store, rocksdb_flushoptions_create(), &error);
    }
    if (error) {
        fprintf(stderr, "%s\n", error);
        return 1;
    }
    rocksdb_release_snapshot(store, snapshot);
    rocksdb_close(store);
}
