#pragma once

#include <stdbool.h>
#include <stdint.h>

// Unpacks a raw DEFLATE stream (RFC 1951) with zlib. Fails unless the stream is complete and fills the output exactly.
bool cinflate(const uint8_t *input, uint32_t input_count, uint8_t *output, uint32_t output_count);
