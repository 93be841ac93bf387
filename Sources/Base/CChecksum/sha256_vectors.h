// The rounds of SHA-256 for processors that have AVX-512 but not the SHA instructions. Its rotations and three-way logic need about half
// the instructions of the plain rounds, and leave the general registers to MD5. Each of two hashes has a lane of the working variables.
#ifndef CCHECKSUM_SHA256_VECTORS_H
#define CCHECKSUM_SHA256_VECTORS_H

#include "sha256_steps.h"

#define VECTORS_TARGET __attribute__((target("avx512f,avx512vl,bmi,bmi2")))
#define VECTORS_INLINE VECTORS_TARGET __attribute__((always_inline)) static inline

#define XOR3(a, b, c) _mm_ternarylogic_epi32(a, b, c, 0x96)
#define BIG_SIGMA(x, i, j, k) XOR3(_mm_ror_epi32(x, i), _mm_ror_epi32(x, j), _mm_ror_epi32(x, k))
#define SMALL_SIGMA(x, i, j, k) XOR3(_mm_ror_epi32(x, i), _mm_ror_epi32(x, j), _mm_srli_epi32(x, k))

// Four more words of one hash's schedule, of which `last` has the last sixteen. Returns them with their constants added.
VECTORS_INLINE __m128i sha256_next_words(__m128i last[4], unsigned group, const uint8_t *block) {
    __m128i words;
    if (group < 4) {
        words = sha256_read_words(block + 16 * group);
    } else {
        const __m128i oldest = last[group % 4], newest = last[(group - 1) % 4];
        const __m128i fifteen_back = _mm_alignr_epi8(last[(group - 3) % 4], oldest, 4);
        words = _mm_add_epi32(oldest, _mm_alignr_epi8(newest, last[(group - 2) % 4], 4));
        words = _mm_add_epi32(words, SMALL_SIGMA(fifteen_back, 7, 18, 3));
        // The second two words depend on the first two.
        const __m128i before = _mm_srli_si128(newest, 8);
        words = _mm_add_epi32(words, SMALL_SIGMA(before, 17, 19, 10));
        const __m128i first_two = _mm_slli_si128(words, 8);
        words = _mm_add_epi32(words, SMALL_SIGMA(first_two, 17, 19, 10));
    }
    last[group % 4] = words;
    return _mm_add_epi32(words, _mm_loadu_si128((const __m128i *)(sha256_roots + 4 * group)));
}

// The eight variables move up by one place in each round.
VECTORS_INLINE void sha256_vector_round(__m128i v[8], __m128i word) {
    const __m128i choice = _mm_ternarylogic_epi32(v[4], v[5], v[6], 0xca), majority = _mm_ternarylogic_epi32(v[0], v[1], v[2], 0xe8);
    const __m128i first = _mm_add_epi32(_mm_add_epi32(_mm_add_epi32(v[7], word), choice), BIG_SIGMA(v[4], 6, 11, 25));
    const __m128i second = _mm_add_epi32(BIG_SIGMA(v[0], 2, 13, 22), majority);
    v[7] = v[6], v[6] = v[5], v[5] = v[4], v[4] = _mm_add_epi32(v[3], first);
    v[3] = v[2], v[2] = v[1], v[1] = v[0], v[0] = _mm_add_epi32(first, second);
}

#endif
