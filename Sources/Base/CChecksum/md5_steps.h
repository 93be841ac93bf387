// The steps of MD5 (RFC 1321, section 3.4), for loops that are unrolled so that every index is a constant.
#ifndef CCHECKSUM_MD5_STEPS_H
#define CCHECKSUM_MD5_STEPS_H

#include <stdint.h>
#include <string.h>

static const uint32_t md5_sines[64] = {
    0xd76aa478, 0xe8c7b756, 0x242070db, 0xc1bdceee, 0xf57c0faf, 0x4787c62a, 0xa8304613, 0xfd469501,
    0x698098d8, 0x8b44f7af, 0xffff5bb1, 0x895cd7be, 0x6b901122, 0xfd987193, 0xa679438e, 0x49b40821,
    0xf61e2562, 0xc040b340, 0x265e5a51, 0xe9b6c7aa, 0xd62f105d, 0x02441453, 0xd8a1e681, 0xe7d3fbc8,
    0x21e1cde6, 0xc33707d6, 0xf4d50d87, 0x455a14ed, 0xa9e3e905, 0xfcefa3f8, 0x676f02d9, 0x8d2a4c8a,
    0xfffa3942, 0x8771f681, 0x6d9d6122, 0xfde5380c, 0xa4beea44, 0x4bdecfa9, 0xf6bb4b60, 0xbebfbc70,
    0x289b7ec6, 0xeaa127fa, 0xd4ef3085, 0x04881d05, 0xd9d4d039, 0xe6db99e5, 0x1fa27cf8, 0xc4ac5665,
    0xf4292244, 0x432aff97, 0xab9423a7, 0xfc93a039, 0x655b59c3, 0x8f0ccc92, 0xffeff47d, 0x85845dd1,
    0x6fa87e4f, 0xfe2ce6e0, 0xa3014314, 0x4e0811a1, 0xf7537e82, 0xbd3af235, 0x2ad7d2bb, 0xeb86d391,
};

// The four words move up by one place in each step, so `words[1]` is always the newest.
__attribute__((always_inline)) static inline void md5_step(uint32_t words[4], unsigned step, const uint8_t *block) {
    static const uint8_t first_word[4] = {0, 1, 5, 0}, stride[4] = {1, 5, 3, 7};
    static const uint8_t rotations[16] = {7, 12, 17, 22, 5, 9, 14, 20, 4, 11, 16, 23, 6, 10, 15, 21};
    const unsigned round = step / 16;
    const uint32_t b = words[1], c = words[2], d = words[3];
    uint32_t sum;
    memcpy(&sum, block + 4 * ((first_word[round] + stride[round] * step) % 16), sizeof sum);
#if defined(__BYTE_ORDER__) && __BYTE_ORDER__ == __ORDER_BIG_ENDIAN__
    sum = __builtin_bswap32(sum);
#endif
    sum += words[0] + md5_sines[step];
    // The two halves of the second round's function share no bit, so they can be added one by one.
    if (round == 1) sum += c & ~d;
    // Only `b` has to be waited for. This keeps the compiler from moving the other additions behind it.
    __asm__("" : "+r"(sum));
    switch (round) {
    case 0: sum += ((c ^ d) & b) ^ d; break;
    case 1: sum += b & d; break;
    case 2: sum += (c ^ d) ^ b; break;
    default: sum += (~d | b) ^ c; break;
    }
    words[0] = d;
    words[1] = b + __builtin_rotateleft32(sum, rotations[4 * round + step % 4]);
    words[2] = b;
    words[3] = c;
}

#endif
