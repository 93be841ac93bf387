/// The escapes of `encoding-type=url` in listings: those of Java's `URLEncoder` with the slash left alone, which is what AWS
/// writes. Letters, digits, `-`, `_`, `.`, `*` and `/` stay, a space is `+`, all else is `%XX` in upper case.
package enum URLEscape {
    package static func encode(_ bytes: [UInt8]) -> String {
        var text: [UInt8] = []
        for byte in bytes {
            if stays(byte) {
                text.append(byte)
            } else if byte == UInt8(ascii: " ") {
                text.append(UInt8(ascii: "+"))
            } else {
                let digits = Hexadecimal.uppercaseDigits(of: byte)
                text += [UInt8(ascii: "%"), digits.0, digits.1]
            }
        }
        return String(decoding: text, as: UTF8.self)
    }

    @inline(__always)
    private static func stays(_ byte: UInt8) -> Bool {
        switch byte {
        // The digits follow "-", "." and "/".
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "-")...UInt8(ascii: "9"),
            UInt8(ascii: "A")...UInt8(ascii: "Z"),
            UInt8(ascii: "_"), UInt8(ascii: "*"):
            true
        default: false
        }
    }

    /// No byte of it has an escape, here or in XML.
    package static func isPlain(_ text: Span<UInt8>) -> Bool {
        for index in text.indices where !stays(text[index]) { return false }
        return true
    }
}

/// The escapes of a URL's path or query (RFC 3986, section 2), which Signature Version 4 calls `UriEncode`. The characters
/// `A–Z a–z 0–9 - . _ ~` stay, as do the slashes of a path. Every other byte becomes `%XX` in upper case.
@usableFromInline
package enum PathEscape {
    package static func encode(_ bytes: [UInt8], keepingSlashes: Bool = true) -> String {
        var text: [UInt8] = []
        append(bytes, keepingSlashes: keepingSlashes, to: &text)
        return String(decoding: text, as: UTF8.self)
    }

    @inlinable
    package static func isUnreserved(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
            UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-"), UInt8(ascii: "."), UInt8(ascii: "_"),
            UInt8(ascii: "~"):
            true
        default: false
        }
    }

    @inlinable
    package static func append(_ raw: some Sequence<UInt8>, keepingSlashes: Bool, to bytes: inout [UInt8]) {
        for byte in raw {
            switch byte {
            case _ where isUnreserved(byte):
                bytes.append(byte)
            case UInt8(ascii: "/") where keepingSlashes:
                bytes.append(byte)
            default:
                let digits = Hexadecimal.uppercaseDigits(of: byte)
                bytes.append(UInt8(ascii: "%"))
                bytes.append(digits.0)
                bytes.append(digits.1)
            }
        }
    }
}
