// CRC-32/ISO-HDLC and CRC-64/NVME: folded by carry-less multiplication where the processor has it, else by tables.
#include "CChecksum.h"
#include "folding.h"
#include "slicing.h"

typedef struct {
    uint64_t polynomial;
    unsigned width;
    crc_slices slices;
    folding_constants constants;
} folded_crc;

static folded_crc iso_hdlc = {.polynomial = 0xedb88320u, .width = 32};
static folded_crc nvme = {.polynomial = 0x9a6c9329ac4bc9b5ull, .width = 64};

static void build_one(folded_crc *crc) {
    build_slices(&crc->slices, crc->polynomial);
    crc->constants = make_folding_constants(crc->polynomial, crc->width);
}

__attribute__((constructor)) static void build(void) {
    build_one(&iso_hdlc);
    build_one(&nvme);
}

static uint64_t by_folding(const folded_crc *crc, uint64_t state, const uint8_t *next, size_t count) {
#if defined(FOLDING_TARGET)
    if (count >= FOLDING_MINIMUM_BYTES && cchecksum_processor.multiplication) {
        uint8_t folded[FOLDED_BYTES];
        size_t taken = fold(state, next, count, &crc->constants, folded);
        state = by_slices(&crc->slices, 0, folded, FOLDED_BYTES);
        next += taken;
        count -= taken;
    }
#endif
    return by_slices(&crc->slices, state, next, count);
}

uint32_t cchecksum_crc32(uint32_t crc, const void *bytes, size_t count) {
    return ~(uint32_t)by_folding(&iso_hdlc, (uint32_t)~crc, bytes, count);
}

uint32_t cchecksum_crc32_portable(uint32_t crc, const void *bytes, size_t count) {
    return ~(uint32_t)by_slices(&iso_hdlc.slices, (uint32_t)~crc, bytes, count);
}

uint32_t cchecksum_crc32_combine(uint32_t first, uint32_t second, uint64_t second_byte_count) {
    return (uint32_t)combine(first, second, second_byte_count, iso_hdlc.polynomial, iso_hdlc.width);
}

uint64_t cchecksum_crc64nvme(uint64_t crc, const void *bytes, size_t count) {
    return ~by_folding(&nvme, ~crc, bytes, count);
}

uint64_t cchecksum_crc64nvme_portable(uint64_t crc, const void *bytes, size_t count) {
    return ~by_slices(&nvme.slices, ~crc, bytes, count);
}

uint64_t cchecksum_crc64nvme_combine(uint64_t first, uint64_t second, uint64_t second_byte_count) {
    return combine(first, second, second_byte_count, nvme.polynomial, nvme.width);
}
