#ifndef CCHECKSUM_H
#define CCHECKSUM_H

#include <stddef.h>
#include <stdint.h>

// Every CRC here is in its published form (initial value and final exclusive-or applied), so that `crc` is the checksum of the
// bytes before: 0 for none. `bytes` may be null if `count` is 0. All functions are pure and may run on any thread.
//
// `_portable` is what runs on a processor without the instructions; it is exported so that tests hold the two together.
// `_combine` is the checksum of a concatenation, from the checksums of its two halves and the second one's length.

// CRC-32C (Castagnoli): the one of iSCSI (RFC 3720), of our own files, and of S3's x-amz-checksum-crc32c.
uint32_t cchecksum_crc32c(uint32_t crc, const void *bytes, size_t count);
uint32_t cchecksum_crc32c_portable(uint32_t crc, const void *bytes, size_t count);
uint32_t cchecksum_crc32c_combine(uint32_t first, uint32_t second, uint64_t second_byte_count);

// CRC-32/ISO-HDLC: the one of zlib and of S3's x-amz-checksum-crc32.
uint32_t cchecksum_crc32(uint32_t crc, const void *bytes, size_t count);
uint32_t cchecksum_crc32_portable(uint32_t crc, const void *bytes, size_t count);
uint32_t cchecksum_crc32_combine(uint32_t first, uint32_t second, uint64_t second_byte_count);

// CRC-64/NVME: the one of S3's x-amz-checksum-crc64nvme.
uint64_t cchecksum_crc64nvme(uint64_t crc, const void *bytes, size_t count);
uint64_t cchecksum_crc64nvme_portable(uint64_t crc, const void *bytes, size_t count);
uint64_t cchecksum_crc64nvme_combine(uint64_t first, uint64_t second, uint64_t second_byte_count);

// MD5 (RFC 1321), which can compute a SHA-256 of the same bytes in the same loop.
typedef struct {
    uint32_t words[8];
    uint64_t byte_count;
    // The last `byte_count % 64` bytes, which are not yet a whole block.
    uint8_t pending[64];
} cchecksum_block_hash;

typedef struct {
    cchecksum_block_hash md5, sha256;
    int has_sha256;
} cchecksum_md5_state;

void cchecksum_md5_start(cchecksum_md5_state *state);
// Starts a SHA-256 of the bytes from here on. Returns 0, and starts none, on a processor without the instructions.
int cchecksum_md5_start_sha256(cchecksum_md5_state *state);
void cchecksum_md5_update(cchecksum_md5_state *state, const void *bytes, size_t count);
// Gives each of two different states `count` bytes of its own.
void cchecksum_md5_update_two(
    cchecksum_md5_state *first, const void *first_bytes, cchecksum_md5_state *second, const void *second_bytes, size_t count);
// They write 16 and 32 bytes, and leave the state as it was.
void cchecksum_md5_finish(const cchecksum_md5_state *state, uint8_t *digest);
void cchecksum_md5_finish_sha256(const cchecksum_md5_state *state, uint8_t *digest);

// SipHash-2-4 with 128 bits of output (Aumasson and Bernstein, "SipHash: a fast short-input PRF").
typedef struct {
    uint64_t v0, v1, v2, v3;
    // The last `byte_count % 8` bytes that were not yet a whole word, low byte first.
    uint64_t pending;
    uint64_t byte_count;
} cchecksum_siphash128_state;

typedef struct {
    uint64_t low, high;
} cchecksum_hash128;

// The key's 16 bytes are k0 and k1, each little-endian, as the paper has it.
cchecksum_siphash128_state cchecksum_siphash128_start(uint64_t k0, uint64_t k1);
void cchecksum_siphash128_update(cchecksum_siphash128_state *state, const void *bytes, size_t count);
// Leaves the state as it was.
cchecksum_hash128 cchecksum_siphash128_finish(const cchecksum_siphash128_state *state);

// The xxHash family, with seed 0. `state` has `cchecksum_xxhash_state_size()` bytes of any alignment, and may be copied.
#define CCHECKSUM_XXH64 0
#define CCHECKSUM_XXH3_64 1
#define CCHECKSUM_XXH3_128 2

size_t cchecksum_xxhash_state_size(void);
void cchecksum_xxhash_start(int variant, void *state);
void cchecksum_xxhash_update(int variant, void *state, const void *bytes, size_t count);
// A hash of 64 bits is in `low`.
cchecksum_hash128 cchecksum_xxhash_finish(int variant, const void *state);

#endif
