/// Hexadecimal digits and bytes.
@usableFromInline
package enum Hexadecimal {
    /// The digits of a byte, high and low.
    @inlinable @inline(__always)
    package static func lowercaseDigits(of byte: UInt8) -> (UInt8, UInt8) {
        (digit(byte >> 4, letters: UInt8(ascii: "a")), digit(byte & 15, letters: UInt8(ascii: "a")))
    }

    @inlinable @inline(__always)
    package static func uppercaseDigits(of byte: UInt8) -> (UInt8, UInt8) {
        (digit(byte >> 4, letters: UInt8(ascii: "A")), digit(byte & 15, letters: UInt8(ascii: "A")))
    }

    @inlinable @inline(__always)
    static func digit(_ value: UInt8, letters: UInt8) -> UInt8 {
        value < 10 ? UInt8(ascii: "0") + value : letters + value - 10
    }

    /// The value of a digit of either case; `nil` for any other byte.
    @inlinable @inline(__always)
    package static func value(of digit: UInt8) -> UInt8? {
        switch digit {
        case UInt8(ascii: "0")...UInt8(ascii: "9"): digit - UInt8(ascii: "0")
        case UInt8(ascii: "a")...UInt8(ascii: "f"): digit - UInt8(ascii: "a") + 10
        case UInt8(ascii: "A")...UInt8(ascii: "F"): digit - UInt8(ascii: "A") + 10
        default: nil
        }
    }

    /// Lower-case digits of the bytes, appended.
    @inlinable
    package static func append(_ bytes: some Sequence<UInt8>, to text: inout [UInt8]) {
        for byte in bytes {
            let digits = lowercaseDigits(of: byte)
            text.append(digits.0)
            text.append(digits.1)
        }
    }

    @inlinable
    package static func encode(_ bytes: some Sequence<UInt8>) -> [UInt8] {
        var text: [UInt8] = []
        text.reserveCapacity(64)
        append(bytes, to: &text)
        return text
    }

    /// The bytes that an even number of digits stand for; `nil` for anything else.
    package static func decode(_ text: Span<UInt8>) -> [UInt8]? {
        guard text.count.isMultiple(of: 2) else { return nil }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(text.count / 2)
        bytes.append(addingCapacity: text.count / 2) { bytes in
            for index in 0..<text.count / 2 {
                guard let high = value(of: text[2 * index]), let low = value(of: text[2 * index + 1]) else { return }
                bytes.append(high << 4 | low)
            }
        }
        return bytes.count == text.count / 2 ? bytes : nil
    }
}
