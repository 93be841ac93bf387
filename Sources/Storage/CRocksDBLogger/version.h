// The version of RocksDB that is being compiled against.
#pragma once

#if !__has_include(<rocksdb/version.h>)
#error "RocksDB is missing. Install librocksdb-dev, or set RUSTFS_ROCKSDB_PREFIX (docs/operations/build.md)."
#endif
#include <rocksdb/version.h>

#define ROCKSDB_IS_BEFORE(major, minor) (ROCKSDB_MAJOR < (major) || (ROCKSDB_MAJOR == (major) && ROCKSDB_MINOR < (minor)))

#if ROCKSDB_IS_BEFORE(7, 8) || !ROCKSDB_IS_BEFORE(11, 0)
#error "RocksDB 7.8 to 10 is required. Set RUSTFS_ROCKSDB_PREFIX to such a version (docs/operations/build.md)."
#endif
