// The version of RocksDB that is being compiled against.
#pragma once

#if !__has_include(<rocksdb/version.h>)
#error "RocksDB is missing. Install librocksdb-dev, or set RUSTFS_ROCKSDB_PREFIX (docs/reference/build.md)."
#endif
#include <rocksdb/version.h>

#define ROCKSDB_IS_BEFORE(major, minor) (ROCKSDB_MAJOR < (major) || (ROCKSDB_MAJOR == (major) && ROCKSDB_MINOR < (minor)))

#if ROCKSDB_IS_BEFORE(7, 8) || !ROCKSDB_IS_BEFORE(11, 0)
#error "RocksDB 7.8 to 10 is required. Set RUSTFS_ROCKSDB_PREFIX to such a version (docs/reference/build.md)."
#endif

#define CROCKSDB_VERSION (ROCKSDB_MAJOR * 10000 + ROCKSDB_MINOR * 100 + ROCKSDB_PATCH)
#if CROCKSDB_VERSION >= 80100 && CROCKSDB_VERSION < 80607
#error "RocksDB 8.1.0 to 8.6.6 may lose records in a compaction. Set RUSTFS_ROCKSDB_PREFIX to another version (docs/reference/build.md)."
#elif CROCKSDB_VERSION >= 90400 && CROCKSDB_VERSION < 90704
#error "RocksDB 9.4.0 to 9.7.3 keep deleted files open. Set RUSTFS_ROCKSDB_PREFIX to another version (docs/reference/build.md)."
#endif
