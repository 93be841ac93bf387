#include "CInflate.h"

#include <zlib.h>

bool cinflate(const uint8_t *input, uint32_t input_count, uint8_t *output, uint32_t output_count) {
    z_stream stream = {.next_in = (Bytef *)input, .avail_in = input_count, .next_out = output, .avail_out = output_count};
    if (inflateInit2(&stream, -MAX_WBITS) != Z_OK) return false;
    bool is_complete = inflate(&stream, Z_FINISH) == Z_STREAM_END && stream.avail_out == 0;
    inflateEnd(&stream);
    return is_complete;
}
