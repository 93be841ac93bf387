package import NIOCore
import TextFormats

/// What is written in place of one byte: up to eight, as one word, so that an escape costs no more than an ordinary byte.
private struct Escape {
    static let byteCountMax = MemoryLayout<UInt64>.size

    /// The first byte is the lowest.
    private var word: UInt64 = 0
    private var byteCount = 0

    init(_ bytes: some Sequence<UInt8>) {
        for byte in bytes {
            precondition(byteCount < Self.byteCountMax, "an escape fits a word")
            word |= UInt64(byte) << (8 * byteCount)
            byteCount += 1
        }
    }

    /// It takes room for `byteCountMax` bytes, and gives back what it did not need.
    func write(to output: inout OutputRawSpan) {
        // Unsafe for types with padding. A number has none.
        unsafe output.append(word.littleEndian, as: UInt64.self)
        output.removeLast(Self.byteCountMax - byteCount)
    }
}

extension ByteBuffer {
    /// Appends `text` with the escape that stands at the index of each byte.
    ///
    /// It takes as much room as there is, and only then more: how long a text becomes shows when it is written.
    /// - Parameter noncharacters: in place of U+FFFE and U+FFFF.
    fileprivate mutating func write(
        _ text: Span<UInt8>, escapes: [Escape], noncharacters: (Escape, Escape)? = nil
    ) {
        var index = 0
        while index < text.count {
            writeWithOutputRawSpan(minimumWritableBytes: text.count - index + Escape.byteCountMax) { output in
                while index < text.count, output.freeCapacity >= Escape.byteCountMax {
                    let byte = text[index]
                    // U+FFFE is EF BF BE, U+FFFF is EF BF BF.
                    if byte == 0xEF, let noncharacters, index + 2 < text.count, text[index + 1] == 0xBF, text[index + 2] >= 0xBE
                    {
                        (text[index + 2] == 0xBE ? noncharacters.0 : noncharacters.1).write(to: &output)
                        index += 3
                    } else {
                        escapes[Int(byte)].write(to: &output)
                        index += 1
                    }
                }
            }
        }
    }
}

/// Escapes character data of XML.
package enum XMLEscape {
    /// A carriage return would be read back as a line feed, so that it goes as a reference. The other control characters (and
    /// U+FFFE, U+FFFF) have no form at all in XML 1.0; like AWS we write the reference, which lenient parsers understand. Who
    /// lists such keys with a strict parser asks for `encoding-type=url`, as the SDKs do.
    private static let escapes: [Escape] = (0...UInt8.max).map { byte in
        switch byte {
        case UInt8(ascii: "\""): Escape("&quot;".utf8)
        case 0..<0x20: Escape("&#x\(String(byte, radix: 16));".utf8)
        default: markup(byte)
        }
    }
    private static let noncharacters = (Escape("&#xfffe;".utf8), Escape("&#xffff;".utf8))

    /// - Parameter text: valid UTF-8.
    package static func write(_ text: Span<UInt8>, to buffer: inout ByteBuffer) {
        buffer.write(text, escapes: escapes, noncharacters: noncharacters)
    }

    /// For documents that every parser must read: what XML 1.0 cannot hold, not even as a reference, is replaced.
    private static let strictEscapes: [Escape] = (0...UInt8.max).map { byte in
        switch byte {
        case UInt8(ascii: "\r"): Escape("&#13;".utf8)
        case UInt8(ascii: "\t"), UInt8(ascii: "\n"): Escape([byte])
        case 0..<0x20: replacement
        default: markup(byte)
        }
    }
    private static let replacement = Escape("\u{fffd}".utf8)

    /// - Parameter text: valid UTF-8.
    package static func writeStrictly(_ text: Span<UInt8>, to buffer: inout ByteBuffer) {
        buffer.write(text, escapes: strictEscapes, noncharacters: (replacement, replacement))
    }

    private static func markup(_ byte: UInt8) -> Escape {
        switch byte {
        case UInt8(ascii: "&"): Escape("&amp;".utf8)
        case UInt8(ascii: "<"): Escape("&lt;".utf8)
        case UInt8(ascii: ">"): Escape("&gt;".utf8)
        default: Escape([byte])
        }
    }
}

extension URLEscape {
    private static let escapes: [Escape] = (0...UInt8.max).map { Escape(encode([$0]).utf8) }

    static func write(_ text: Span<UInt8>, to buffer: inout ByteBuffer) {
        buffer.write(text, escapes: escapes)
    }
}
