// MD5, alone or in one loop with a second MD5 and with SHA-256. Each step of MD5 waits for the one before it, which leaves most of
// the processor idle. Independent work between the steps is therefore almost free.
#include "CChecksum.h"
#include "md5_steps.h"
#include "polynomial.h"

#if defined(__x86_64__)
#include "sha256_vectors.h"
#endif

#define UNROLLED _Pragma("clang loop unroll(full)")

enum { BLOCK = 64 };

// One hash, and the bytes that it has yet to take.
typedef struct {
    cchecksum_block_hash *hash;
    const uint8_t *next;
    size_t count;
} input;

// Takes so many blocks from each input. Those of the MD5s come first.
typedef void kernel(const input *inputs, size_t block_count);

// The compiler unrolls a loop of this size too late to keep its arrays in registers.
#define GROUP(number, ...) { const unsigned group = number; __VA_ARGS__ }
#define FOUR_GROUPS(n, ...) GROUP(n, __VA_ARGS__) GROUP(n + 1, __VA_ARGS__) GROUP(n + 2, __VA_ARGS__) GROUP(n + 3, __VA_ARGS__)
#define EACH_GROUP(...) FOUR_GROUPS(0, __VA_ARGS__) FOUR_GROUPS(4, __VA_ARGS__) FOUR_GROUPS(8, __VA_ARGS__) FOUR_GROUPS(12, __VA_ARGS__)

// A macro, because only the kernels with SHA-256 may be compiled for its instructions. `BESIDE` runs after each `group` of four steps.
#define MD5_BLOCK(md5_count, words, next, BESIDE)                                                       \
    do {                                                                                                \
        uint32_t working[2][4];                                                                         \
        UNROLLED for (int n = 0; n < md5_count; n++) memcpy(working[n], words[n], 16);                  \
        EACH_GROUP(                                                                                     \
            UNROLLED for (unsigned step = 0; step < 4; step++) {                                        \
                UNROLLED for (int n = 0; n < md5_count; n++) {                                          \
                    md5_step(working[n], 4 * group + step, next[n]);                                    \
                    /* Otherwise the compiler may sort the steps by hash, and undo the interleaving. */ \
                    __asm__ volatile("" : "+r"(working[n][1]));                                         \
                }                                                                                       \
            }                                                                                           \
            BESIDE)                                                                                     \
        UNROLLED for (int n = 0; n < md5_count; n++)                                                    \
            UNROLLED for (int k = 0; k < 4; k++) words[n][k] += working[n][k];                          \
    } while (0)

__attribute__((always_inline)) static inline void plain(const input *inputs, size_t block_count, const int md5_count) {
    uint32_t *words[2];
    const uint8_t *next[2];
    UNROLLED for (int n = 0; n < md5_count; n++) words[n] = inputs[n].hash->words, next[n] = inputs[n].next;
    for (; block_count > 0; block_count--) {
        MD5_BLOCK(md5_count, words, next, {});
        UNROLLED for (int n = 0; n < md5_count; n++) next[n] += BLOCK;
    }
}

static void one_md5(const input *inputs, size_t block_count) { plain(inputs, block_count, 1); }
static void two_md5(const input *inputs, size_t block_count) { plain(inputs, block_count, 2); }

#if defined(SHA256_TARGET)

SHA256_TARGET __attribute__((always_inline)) static inline void stitched(
    const input *inputs, size_t block_count, const int md5_count, const int sha_count) {
    uint32_t *words[2];
    const uint8_t *next[4];
    sha256_registers sha[2], before[2];
    UNROLLED for (int n = 0; n < md5_count + sha_count; n++) next[n] = inputs[n].next;
    UNROLLED for (int n = 0; n < md5_count; n++) words[n] = inputs[n].hash->words;
    UNROLLED for (int n = 0; n < sha_count; n++) sha256_load(&sha[n], inputs[md5_count + n].hash->words);
    for (; block_count > 0; block_count--) {
        UNROLLED for (int n = 0; n < sha_count; n++) before[n].abef = sha[n].abef, before[n].cdgh = sha[n].cdgh;
        MD5_BLOCK(md5_count, words, next, {
            UNROLLED for (int n = 0; n < sha_count; n++) {
                sha256_four_rounds(&sha[n], group, next[md5_count + n]);
                __asm__ volatile("" : "+x"(sha[n].abef));
            }
        });
        UNROLLED for (int n = 0; n < sha_count; n++) {
            sha[n].abef = _mm_add_epi32(sha[n].abef, before[n].abef);
            sha[n].cdgh = _mm_add_epi32(sha[n].cdgh, before[n].cdgh);
        }
        UNROLLED for (int n = 0; n < md5_count + sha_count; n++) next[n] += BLOCK;
    }
    UNROLLED for (int n = 0; n < sha_count; n++) sha256_store(&sha[n], inputs[md5_count + n].hash->words);
}

VECTORS_INLINE void vectored(const input *inputs, size_t block_count, const int md5_count, const int sha_count) {
    uint32_t *words[2], *const shas[2] = {inputs[md5_count].hash->words, inputs[md5_count + sha_count - 1].hash->words};
    const uint8_t *next[4];
    __m128i sums[4], variables[4], schedules[2][4];
    UNROLLED for (int n = 0; n < md5_count + sha_count; n++) next[n] = inputs[n].next;
    UNROLLED for (int n = 0; n < md5_count; n++) words[n] = inputs[n].hash->words;
    UNROLLED for (int k = 0; k < 4; k++) sums[k] = _mm_setr_epi32((int)shas[0][k + 4], (int)shas[1][k + 4], (int)shas[0][k], (int)shas[1][k]);
    for (; block_count > 0; block_count--) {
        MD5_BLOCK(md5_count, words, next, {
            __m128i four[2];
            uint32_t lanes[8];
            UNROLLED for (int n = 0; n < sha_count; n++) four[n] = sha256_next_words(schedules[n], group, next[md5_count + n]);
            _mm_storeu_si128((__m128i *)lanes, sha_count == 1 ? four[0] : _mm_unpacklo_epi32(four[0], four[1]));
            if (sha_count == 2) _mm_storeu_si128((__m128i *)(lanes + 4), _mm_unpackhi_epi32(four[0], four[1]));
            // Loading a word costs less than the shuffle that the compiler would put in its place.
            __asm__("" : "+m"(lanes));
            UNROLLED for (unsigned k = 0; k < 4; k++) {
                const __m128i word = sha_count == 1 ? _mm_loadu_si32(lanes + k) : _mm_loadu_si64(lanes + 2 * k);
                sha256_vector_round(variables, sums, 4 * group + k, word);
            }
            __asm__ volatile("" : "+v"(variables[0]));
        });
        sha256_vector_end(variables, sums);
        UNROLLED for (int n = 0; n < md5_count + sha_count; n++) next[n] += BLOCK;
    }
    UNROLLED for (int k = 0; k < 4; k++) {
        uint32_t lanes[4];
        _mm_storeu_si128((__m128i *)lanes, sums[k]);
        UNROLLED for (int n = 0; n < sha_count; n++) shas[n][k + 4] = lanes[n], shas[n][k] = lanes[2 + n];
    }
}

// Two kernels for so many MD5s and SHA-256s, and one that chooses between them.
#define KERNEL(name, md5_count, sha_count)                                                                                 \
    SHA256_TARGET static void name##_stitched(const input *in, size_t count) { stitched(in, count, md5_count, sha_count); } \
    VECTORS_TARGET static void name##_vectored(const input *in, size_t count) { vectored(in, count, md5_count, sha_count); } \
    static void name(const input *in, size_t count) { (cchecksum_processor.sha256 ? name##_stitched : name##_vectored)(in, count); }

KERNEL(one_sha, 0, 1)
KERNEL(one_md5_one_sha, 1, 1)
KERNEL(two_md5_one_sha, 2, 1)
KERNEL(two_md5_two_sha, 2, 2)

// By the number of MD5s and of SHA-256s.
static kernel *const kernels[3][3] = {{0, one_sha}, {one_md5, one_md5_one_sha}, {two_md5, two_md5_one_sha, two_md5_two_sha}};
#else
static kernel *const kernels[3][3] = {{0}, {one_md5}, {two_md5}};
#endif

static inline void skip(input *in, size_t count) {
    in->hash->byte_count += count;
    in->next += count;
    in->count -= count;
}

// Completes the block that an earlier call has begun, as far as the input goes.
static inline void fill_pending(input *in, kernel *alone) {
    const size_t held = in->hash->byte_count % BLOCK;
    if (held == 0) return;
    const size_t taken = in->count < BLOCK - held ? in->count : BLOCK - held;
    memcpy(in->hash->pending + held, in->next, taken);
    skip(in, taken);
    if (held + taken == BLOCK) alone(&(input){in->hash, in->hash->pending, BLOCK}, 1);
}

// The hashes may stand at different places in their blocks, so each takes its first and its last bytes alone.
__attribute__((always_inline)) static inline void take(input *inputs, int md5_count, int sha_count) {
    size_t block_count = SIZE_MAX;
    for (int n = 0; n < md5_count + sha_count; n++) {
        fill_pending(&inputs[n], n < md5_count ? kernels[1][0] : kernels[0][1]);
        if (inputs[n].count / BLOCK < block_count) block_count = inputs[n].count / BLOCK;
    }
    if (block_count > 0) kernels[md5_count][sha_count](inputs, block_count);
    for (int n = 0; n < md5_count + sha_count; n++) {
        input *in = &inputs[n];
        skip(in, block_count * BLOCK);
        if (in->count >= BLOCK) (n < md5_count ? kernels[1][0] : kernels[0][1])(in, in->count / BLOCK);
        skip(in, in->count / BLOCK * BLOCK);
        if (in->count > 0) memcpy(in->hash->pending, in->next, in->count);
        skip(in, in->count);
    }
}

void cchecksum_md5_start(cchecksum_md5_state *state) {
    static const uint32_t first[4] = {0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476};
    memcpy(state->md5.words, first, sizeof first);
    state->md5.byte_count = 0;
    state->has_sha256 = 0;
}

int cchecksum_md5_start_sha256(cchecksum_md5_state *state) {
    static const uint32_t first[8] = {
        0x6a09e667, 0xbb67ae85, 0x3c6ef372, 0xa54ff53a, 0x510e527f, 0x9b05688c, 0x1f83d9ab, 0x5be0cd19,
    };
    memcpy(state->sha256.words, first, sizeof first);
    state->sha256.byte_count = 0;
    return state->has_sha256 = cchecksum_processor.sha256 || cchecksum_processor.avx512;
}

void cchecksum_md5_update(cchecksum_md5_state *state, const void *bytes, size_t count) {
    if (count == 0) return;
    input inputs[2] = {{&state->md5, bytes, count}, {&state->sha256, bytes, count}};
    if (state->has_sha256) take(inputs, 1, 1);
    else take(inputs, 1, 0);
}

void cchecksum_md5_update_two(
    cchecksum_md5_state *first, const void *first_bytes, cchecksum_md5_state *second, const void *second_bytes, size_t count) {
    if (count == 0) return;
    input inputs[4] = {{&first->md5, first_bytes, count}, {&second->md5, second_bytes, count}};
    int sha_count = 0;
    if (first->has_sha256) inputs[2 + sha_count++] = (input){&first->sha256, first_bytes, count};
    if (second->has_sha256) inputs[2 + sha_count++] = (input){&second->sha256, second_bytes, count};
    take(inputs, 2, sha_count);
}

// Both hashes pad alike. They differ in the byte order of the length and of the result.
__attribute__((always_inline)) static inline void finish(
    cchecksum_block_hash hash, kernel *alone, const int is_big_endian, uint8_t *digest, const unsigned digest_count) {
    uint8_t last[2 * BLOCK] = {0};
    const size_t held = hash.byte_count % BLOCK, count = held + 9 > BLOCK ? 2 * BLOCK : BLOCK;
    memcpy(last, hash.pending, held);
    last[held] = 0x80;
    for (unsigned k = 0; k < 8; k++) last[count - 8 + k] = (uint8_t)(8 * hash.byte_count >> 8 * (is_big_endian ? 7 - k : k));
    alone(&(input){&hash, last, count}, count / BLOCK);
    for (unsigned k = 0; k < digest_count; k++) digest[k] = (uint8_t)(hash.words[k / 4] >> 8 * (is_big_endian ? 3 - k % 4 : k % 4));
}

void cchecksum_md5_finish(const cchecksum_md5_state *state, uint8_t *digest) { finish(state->md5, kernels[1][0], 0, digest, 16); }

void cchecksum_md5_finish_sha256(const cchecksum_md5_state *state, uint8_t *digest) {
    if (!state->has_sha256) __builtin_trap();
    finish(state->sha256, kernels[0][1], 1, digest, 32);
}
