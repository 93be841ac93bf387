import CChecksum

/// CRC-32/ISO-HDLC, that of zlib and Ethernet: S3's `x-amz-checksum-crc32`. `CRC32C` documents the functions.
package enum CRC32 {
    package static func checksum(_ bytes: UnsafeRawBufferPointer, seed: UInt32 = 0) -> UInt32 {
        unsafe cchecksum_crc32(seed, bytes.baseAddress, bytes.count)
    }

    package static func portableChecksum(_ bytes: UnsafeRawBufferPointer, seed: UInt32 = 0) -> UInt32 {
        unsafe cchecksum_crc32_portable(seed, bytes.baseAddress, bytes.count)
    }

    package static func combine(_ first: UInt32, _ second: UInt32, secondByteCount: UInt64) -> UInt32 {
        cchecksum_crc32_combine(first, second, secondByteCount)
    }
}
