#ifndef CCHECKSUM_SLICING_H
#define CCHECKSUM_SLICING_H

// A CRC of any width up to 64 by eight table look-ups for eight bytes, on every processor.

#include "polynomial.h"

typedef struct {
    // after[k][b]: the register after byte b and k zero bytes.
    uint64_t after[8][256];
} crc_slices;

static inline void build_slices(crc_slices *slices, uint64_t polynomial) {
    for (uint64_t byte = 0; byte < 256; byte++) {
        uint64_t value = byte;
        for (int bit = 0; bit < 8; bit++) value = multiply_by_x(value, polynomial);
        slices->after[0][byte] = value;
    }
    for (int slice = 1; slice < 8; slice++)
        for (int byte = 0; byte < 256; byte++) {
            uint64_t before = slices->after[slice - 1][byte];
            slices->after[slice][byte] = (before >> 8) ^ slices->after[0][before & 255];
        }
}

static inline uint64_t by_slices(const crc_slices *slices, uint64_t state, const uint8_t *next, size_t count) {
    for (; count >= 8; next += 8, count -= 8) {
        uint64_t word = load_little_endian_64(next) ^ state;
        state = 0;
        for (int position = 0; position < 8; position++) state ^= slices->after[7 - position][(word >> (8 * position)) & 255];
    }
    for (; count > 0; next++, count--) state = (state >> 8) ^ slices->after[0][(state ^ *next) & 255];
    return state;
}

#endif
