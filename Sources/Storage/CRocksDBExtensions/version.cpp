// What Swift needs to know about the version of RocksDB. It asks at run time, so that only this target depends on the version.
#include "version.h"

#include "CRocksDBControl.h"

#include <rocksdb/c.h>

// A declaration that differs from RocksDB's is a compile error.
extern "C" {
#include "../CRocksDB/shim.h"
}

static_assert(rocksdb_block_based_table_data_block_index_type_binary_search_and_hash == 1);
static_assert(rocksdb_disable == 1);
static_assert(rocksdb_lz4_compression == 4);
static_assert(rocksdb_tolerate_corrupted_tail_records_recovery == 0);

// script/package reads the version from the program's .comment section.
#define TEXT(value) #value
#define IDENT(major, minor, patch) ".ident \"RocksDB " TEXT(major) "." TEXT(minor) "." TEXT(patch) "\""
asm(IDENT(ROCKSDB_MAJOR, ROCKSDB_MINOR, ROCKSDB_PATCH));

bool crocksdb_is_before(int major, int minor) { return ROCKSDB_IS_BEFORE(major, minor); }

rocksdb_readoptions_t *crocksdb_readoptions_create() {
    const auto options = rocksdb_readoptions_create();
#if !ROCKSDB_IS_BEFORE(8, 10)
    // This feature is meant for forward scans within fixed bounds. Our cursors turn around and change their bounds.
    rocksdb_readoptions_set_auto_readahead_size(options, false);
#endif
    return options;
}
