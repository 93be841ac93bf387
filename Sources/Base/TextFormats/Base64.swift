/// Base64 with padding (RFC 4648, section 4): the form of `Content-MD5` and of checksums.
@usableFromInline
package enum Base64 {
    @usableFromInline static let alphabet = Base64Alphabet(endingWith: "+/")

    package static func encode(_ bytes: [UInt8]) -> String { alphabet.encode(bytes, isPadded: true) }

    /// Returns `nil` for anything that `encode` would not write: a foreign character, wrong padding, or bits beyond the last byte.
    @inlinable
    package static func decode(_ text: some BidirectionalCollection<UInt8>) -> [UInt8]? {
        guard text.count.isMultiple(of: 4) else { return nil }
        var digits = text[...]
        for _ in 0..<2 where digits.last == UInt8(ascii: "=") { digits.removeLast() }
        return alphabet.decode(digits)
    }
}

/// Base64 with the URL-safe alphabet and without padding (RFC 4648, section 5).
package enum Base64URL {
    package static let alphabet = Base64Alphabet(endingWith: "-_")

    package static func encode(_ bytes: [UInt8]) -> String { alphabet.encode(bytes, isPadded: false) }

    /// Returns `nil` for anything that `encode` would not write: a foreign character, an impossible length, or bits left over.
    package static func decode(_ text: ArraySlice<UInt8>) -> [UInt8]? { alphabet.decode(text) }
}

/// The 64 digits of a Base64 variant, and the conversion between them and bytes.
@usableFromInline
package struct Base64Alphabet: Sendable {
    package let digits: [UInt8]
    /// The position of each byte in `digits`, or 64 for a byte that is not a digit.
    @usableFromInline package let values: [UInt8]

    init(endingWith last: String) {
        let digits = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789\(last)".utf8)
        self.digits = digits
        values = (0...UInt8.max).map { UInt8(digits.firstIndex(of: $0) ?? digits.count) }
    }

    func encode(_ bytes: [UInt8], isPadded: Bool) -> String {
        String(asciiByteCountMax: (bytes.count + 2) / 3 * 4) { text in
            var bits: UInt32 = 0
            var bitCount = 0
            for byte in bytes {
                bits = bits << 8 | UInt32(byte)
                bitCount += 8
                while bitCount >= 6 {
                    bitCount -= 6
                    text.append(digits[Int(bits &>> bitCount & 63)])
                }
            }
            if bitCount > 0 { text.append(digits[Int(bits &<< (6 - bitCount) & 63)]) }
            while isPadded, !text.count.isMultiple(of: 4) { text.append(UInt8(ascii: "=")) }
        }
    }

    /// Decodes digits without padding.
    @inlinable
    func decode(_ text: some Collection<UInt8>) -> [UInt8]? {
        guard text.count % 4 != 1 else { return nil }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(text.count * 3 / 4)
        var bits: UInt32 = 0
        var bitCount = 0
        for character in text {
            let value = values[Int(character)]
            guard value < 64 else { return nil }
            bits = bits << 6 | UInt32(value)
            bitCount += 6
            if bitCount >= 8 {
                bitCount -= 8
                bytes.append(UInt8(truncatingIfNeeded: bits >> UInt32(bitCount)))
            }
        }
        guard bits & (1 << UInt32(bitCount) - 1) == 0 else { return nil }
        return bytes
    }
}
