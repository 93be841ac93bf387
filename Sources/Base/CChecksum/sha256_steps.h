// The rounds of SHA-256 (FIPS 180-4, section 6.2.2) by the SHA instructions of x86-64, four at a time.
#ifndef CCHECKSUM_SHA256_STEPS_H
#define CCHECKSUM_SHA256_STEPS_H

#include <immintrin.h>
#include <stdint.h>

#define SHA256_TARGET __attribute__((target("sha,sse4.1")))

static const uint32_t sha256_roots[64] = {
    0x428a2f98, 0x71374491, 0xb5c0fbcf, 0xe9b5dba5, 0x3956c25b, 0x59f111f1, 0x923f82a4, 0xab1c5ed5,
    0xd807aa98, 0x12835b01, 0x243185be, 0x550c7dc3, 0x72be5d74, 0x80deb1fe, 0x9bdc06a7, 0xc19bf174,
    0xe49b69c1, 0xefbe4786, 0x0fc19dc6, 0x240ca1cc, 0x2de92c6f, 0x4a7484aa, 0x5cb0a9dc, 0x76f988da,
    0x983e5152, 0xa831c66d, 0xb00327c8, 0xbf597fc7, 0xc6e00bf3, 0xd5a79147, 0x06ca6351, 0x14292967,
    0x27b70a85, 0x2e1b2138, 0x4d2c6dfc, 0x53380d13, 0x650a7354, 0x766a0abb, 0x81c2c92e, 0x92722c85,
    0xa2bfe8a1, 0xa81a664b, 0xc24b8b70, 0xc76c51a3, 0xd192e819, 0xd6990624, 0xf40e3585, 0x106aa070,
    0x19a4c116, 0x1e376c08, 0x2748774c, 0x34b0bcb5, 0x391c0cb3, 0x4ed8aa4a, 0x5b9cca4f, 0x682e6ff3,
    0x748f82ee, 0x78a5636f, 0x84c87814, 0x8cc70208, 0x90befffa, 0xa4506ceb, 0xbef9a3f7, 0xc67178f2,
};

__attribute__((target("ssse3"), always_inline)) static inline __m128i sha256_read_words(const uint8_t *bytes) {
    const __m128i big_endian = _mm_setr_epi8(3, 2, 1, 0, 7, 6, 5, 4, 11, 10, 9, 8, 15, 14, 13, 12);
    return _mm_shuffle_epi8(_mm_loadu_si128((const __m128i *)bytes), big_endian);
}

typedef struct {
    // The working variables, in the order that the instructions want.
    __m128i abef, cdgh;
    // The last sixteen words of the message schedule.
    __m128i schedule[4];
} sha256_registers;

SHA256_TARGET __attribute__((always_inline)) static inline void sha256_load(sha256_registers *r, const uint32_t h[8]) {
    r->abef = _mm_setr_epi32((int)h[5], (int)h[4], (int)h[1], (int)h[0]);
    r->cdgh = _mm_setr_epi32((int)h[7], (int)h[6], (int)h[3], (int)h[2]);
}

SHA256_TARGET __attribute__((always_inline)) static inline void sha256_store(const sha256_registers *r, uint32_t h[8]) {
    const __m128i abef = _mm_shuffle_epi32(r->abef, 0x1b), cdgh = _mm_shuffle_epi32(r->cdgh, 0x1b);
    _mm_storeu_si128((__m128i *)h, _mm_unpacklo_epi64(abef, cdgh));
    _mm_storeu_si128((__m128i *)(h + 4), _mm_unpackhi_epi64(abef, cdgh));
}

SHA256_TARGET __attribute__((always_inline)) static inline void sha256_four_rounds(
    sha256_registers *r, unsigned group, const uint8_t *block) {
    __m128i words;
    if (group < 4) {
        words = sha256_read_words(block + 16 * group);
    } else {
        const __m128i newest = r->schedule[(group - 1) % 4], seven_back = _mm_alignr_epi8(newest, r->schedule[(group - 2) % 4], 4);
        words = _mm_sha256msg1_epu32(r->schedule[group % 4], r->schedule[(group - 3) % 4]);
        words = _mm_sha256msg2_epu32(_mm_add_epi32(words, seven_back), newest);
    }
    r->schedule[group % 4] = words;
    words = _mm_add_epi32(words, _mm_loadu_si128((const __m128i *)(sha256_roots + 4 * group)));
    r->cdgh = _mm_sha256rnds2_epu32(r->cdgh, r->abef, words);
    r->abef = _mm_sha256rnds2_epu32(r->abef, r->cdgh, _mm_unpackhi_epi64(words, words));
}

#endif
