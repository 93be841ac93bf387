// Replaces RocksDB's CRC-32C, which covers blobs, the write-ahead log and the manifest. Debian builds it without the processor's
// instruction. These are all the functions that util/crc32c.cc exports, so the linker never takes that file from the static library.
// They are weak so that a program still links, with RocksDB's code, if another version needs more from that file.
#include <cstddef>
#include <cstdint>
#include <string>

// From CChecksum, whose header is for C.
extern "C" uint32_t cchecksum_crc32c(uint32_t crc, const void *bytes, size_t count);
extern "C" uint32_t cchecksum_crc32c_combine(uint32_t first, uint32_t second, uint64_t second_byte_count);

namespace rocksdb::crc32c {

[[gnu::weak]] uint32_t Extend(uint32_t crc, const char *bytes, size_t count) { return cchecksum_crc32c(crc, bytes, count); }

[[gnu::weak]] uint32_t Crc32cCombine(uint32_t first, uint32_t second, size_t second_byte_count) {
    return cchecksum_crc32c_combine(first, second, second_byte_count);
}

// RocksDB only logs this text.
[[gnu::weak]] std::string IsFastCrc32Supported() { return "Provided by CChecksum"; }

}  // namespace rocksdb::crc32c
