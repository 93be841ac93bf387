import CChecksum

/// A hash of the xxHash family with seed 0: S3's `x-amz-checksum-xxhash64`, `-xxhash3` and `-xxhash128`.
package struct XXHash: Sendable {
    package enum Variant: Sendable {
        case xxh64
        /// XXH3 with 64 bits.
        case xxh3
        /// XXH3 with 128 bits.
        case xxh128

        fileprivate var code: Int32 {
            switch self {
            case .xxh64: CCHECKSUM_XXH64
            case .xxh3: CCHECKSUM_XXH3_64
            case .xxh128: CCHECKSUM_XXH3_128
            }
        }
    }

    private let variant: Variant
    /// The library's state. It is in an array so that a copy of the hash goes on by itself.
    private var state: [UInt8]

    package init(_ variant: Variant) {
        var state = [UInt8](repeating: 0, count: cchecksum_xxhash_state_size())
        unsafe cchecksum_xxhash_start(variant.code, &state)
        self.variant = variant
        self.state = state
    }

    package mutating func update(_ bytes: UnsafeRawBufferPointer) {
        unsafe cchecksum_xxhash_update(variant.code, &state, bytes.baseAddress, bytes.count)
    }

    /// The hash of the bytes so far in its canonical form, which is big-endian: 8 bytes, or 16.
    package var digest: [UInt8] {
        let hash = unsafe cchecksum_xxhash_finish(variant.code, state)
        let words = variant == .xxh128 ? [hash.high, hash.low] : [hash.low]
        return words.flatMap { word in stride(from: 56, through: 0, by: -8).map { UInt8(truncatingIfNeeded: word >> $0) } }
    }

    package static func digest(_ variant: Variant, of bytes: [UInt8]) -> [UInt8] {
        var hash = XXHash(variant)
        unsafe bytes.withUnsafeBytes { unsafe hash.update($0) }
        return hash.digest
    }
}
