// The rounds of SHA-256 for processors that have AVX-512 but not the SHA instructions. Its rotations and three-way logic need less than half
// the instructions of the plain rounds, and leave the general registers to MD5.
//
// A round makes a new `e` from the last four, and a new `a` from the last four, in nearly the same way. So one vector has both: the low
// half is the `e` of two hashes, and the high half their `a`. The high half runs two rounds behind. What each half needs from the other
// is then in the same earlier vector, and does not have to be waited for.
#ifndef CCHECKSUM_SHA256_VECTORS_H
#define CCHECKSUM_SHA256_VECTORS_H

#include "sha256_steps.h"

#define VECTORS_TARGET __attribute__((target("avx512f,avx512vl,bmi,bmi2")))
#define VECTORS_INLINE VECTORS_TARGET __attribute__((always_inline)) static inline

#define XOR3(a, b, c) _mm_ternarylogic_epi32(a, b, c, 0x96)
#define ROTATE(x, e, a) _mm_rorv_epi32(x, _mm_setr_epi32(e, e, a, a))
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

VECTORS_INLINE __m128i sha256_halves(__m128i e, __m128i a) { return _mm_blend_epi32(e, a, 0xc); }

// `v` has the last four vectors, the newest first. `word` is in the low half, and zero in the high one.
VECTORS_INLINE void sha256_vector_step(__m128i v[4], __m128i word) {
    __m128i sum = _mm_add_epi32(_mm_shuffle_epi32(v[1], 0x4e), word);
    sum = _mm_add_epi32(sum, _mm_sign_epi32(v[3], _mm_setr_epi32(1, 1, -1, -1)));
    // `e` chooses between f and g. The majority of a, b and c is the choice that a ^ c makes between b and c.
    const __m128i chooser = _mm_ternarylogic_epi32(v[0], v[2], _mm_setr_epi32(0, 0, -1, -1), 0x78);
    sum = _mm_add_epi32(sum, _mm_ternarylogic_epi32(chooser, v[1], v[2], 0xca));
    const __m128i sigma = XOR3(ROTATE(v[0], 6, 2), ROTATE(v[0], 11, 13), ROTATE(v[0], 25, 22));
    v[3] = v[2], v[2] = v[1], v[1] = v[0], v[0] = _mm_add_epi32(sum, sigma);
}

// `sums` is the state before the block: e and a, f and b, g and c, h and d.
VECTORS_INLINE void sha256_vector_round(__m128i v[4], const __m128i sums[4], unsigned round, __m128i word) {
    if (round == 0) v[0] = sha256_halves(sums[0], sums[2]), v[1] = sha256_halves(sums[1], sums[3]), v[2] = sums[2], v[3] = sums[3];
    sha256_vector_step(v, word);
    if (round < 2) v[0] = sha256_halves(v[0], sums[1 - round]);
}

// Lets the high half catch up, and adds the block's result to the state.
VECTORS_INLINE void sha256_vector_end(__m128i v[4], __m128i sums[4]) {
    const __m128i e[4] = {v[0], v[1], v[2], v[3]};
    for (int k = 0; k < 2; k++) sha256_vector_step(v, _mm_setzero_si128());
    for (int k = 0; k < 4; k++) sums[k] = _mm_add_epi32(sums[k], sha256_halves(e[k], v[k]));
}

#endif
