/// Comparison of header names and the like: ASCII letters without regard to case.
@usableFromInline
package enum ASCIICase {
    @inlinable @inline(__always)
    package static func equal(_ left: String, _ right: String) -> Bool {
        // Most pairs differ in length, which a string knows.
        left.utf8.count == right.utf8.count && starts(left, with: right)
    }

    /// Whether `text` begins with the other one. - Precondition: it is no shorter.
    @inlinable
    static func starts(_ text: String, with prefix: String) -> Bool {
        let (text, prefix) = (text.utf8.span, prefix.utf8.span)
        guard prefix.count >= 8 else {
            for position in prefix.indices where lower(text[position]) != lower(prefix[position]) { return false }
            return true
        }
        // Eight at a time; the last word overlaps the one before it.
        var next = 0
        while next < prefix.count {
            let start = min(next, prefix.count - 8)
            // The spans check their bounds, and any eight bytes are a number.
            let left = unsafe text.bytes.unsafeLoadUnaligned(fromByteOffset: start, as: UInt64.self)
            let right = unsafe prefix.bytes.unsafeLoadUnaligned(fromByteOffset: start, as: UInt64.self)
            guard left == right || lower(word: left) == lower(word: right) else { return false }
            next += 8
        }
        return true
    }

    /// Each of eight bytes.
    @inlinable @inline(__always)
    package static func lower(word: UInt64) -> UInt64 {
        // Added to 7 bits, 0x3F carries into the eighth from "A" on, and 0x25 behind "Z".
        let low = word & 0x7F7F_7F7F_7F7F_7F7F
        let capitals = (low &+ 0x3F3F_3F3F_3F3F_3F3F) & ~(low &+ 0x2525_2525_2525_2525) & ~word & 0x8080_8080_8080_8080
        return word | capitals >> 2
    }

    @inlinable @inline(__always)
    package static func hasPrefix(_ text: String, _ prefix: String) -> Bool {
        text.utf8.count >= prefix.utf8.count && starts(text, with: prefix)
    }

    @inlinable @inline(__always)
    package static func lower(_ byte: UInt8) -> UInt8 {
        (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains(byte) ? byte | 0x20 : byte
    }
}
