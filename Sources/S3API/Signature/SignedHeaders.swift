package import NIOHTTP1

/// The headers that a signature covers, found in one walk over those of the request.
package struct SignedHeaders: Sendable {
    /// As the signature names them, in its order.
    package let names: [String]
    /// For each name its value in canonical form: trimmed, runs of spaces as one, repeated headers joined by commas. Empty where
    /// the header is missing.
    package private(set) var values: [String]
    /// Headers that must be signed as they are, and are not: they are not named, or stand there in a form that another request with the
    /// same signature can have, so that operations might read another value than the signer wrote.
    package private(set) var unsigned: [String] = []

    package init(names: [String], in headers: HTTPHeaders) {
        self.names = names
        values = Array(repeating: "", count: names.count)
        let positions = Dictionary(zip(names, names.indices), uniquingKeysWith: { first, _ in first })
        var found = Array(repeating: false, count: names.count)
        for (name, value) in headers {
            let name = name.lowercased()
            if let position = positions[name] {
                if Self.mustCover(name), found[position] || !(Self.isCanonical(value) || Self.isText(name)) {
                    unsigned.append(name)
                }
                if found[position] { values[position] += "," }
                values[position] += Self.trimmed(value)
                found[position] = true
            } else if Self.mustCover(name) {
                unsigned.append(name)
            }
        }
    }

    /// Whether a header of that name changes what a request means, so that only the signer may add one: S3's and our own.
    static func mustCover(_ name: String) -> Bool {
        ASCIICase.hasPrefix(name, "x-amz-") || ASCIICase.hasPrefix(name, S3Consistency.prefix)
    }

    static let userMetadataPrefix = "x-amz-meta-"

    /// The value is a person's text, in which blanks mean nothing to the service.
    private static func isText(_ name: String) -> Bool { name.hasPrefix(userMetadataPrefix) }

    private static func trimmed(_ value: String) -> String {
        if isCanonical(value) { return value }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(value.utf8.count)
        var pendingSpace = false
        for byte in value.utf8 {
            if byte == UInt8(ascii: " ") || byte == UInt8(ascii: "\t") {
                pendingSpace = !bytes.isEmpty
                continue
            }
            if pendingSpace { bytes.append(UInt8(ascii: " ")) }
            pendingSpace = false
            bytes.append(byte)
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    /// Most values are.
    static func isCanonical(_ value: String) -> Bool {
        let value = value.utf8.span
        // As if a space stood before the first byte: there must be none at the start either.
        var previous = UInt8(ascii: " ")
        for position in value.indices {
            let byte = value[position]
            if byte == UInt8(ascii: "\t") || (byte == UInt8(ascii: " ") && previous == UInt8(ascii: " ")) { return false }
            previous = byte
        }
        return value.isEmpty || previous != UInt8(ascii: " ")
    }
}

/// Comparison of header names and the like: ASCII letters without regard to case.
package enum ASCIICase {
    @inline(__always)
    package static func equal(_ left: String, _ right: String) -> Bool {
        // Most pairs differ in length, which a string knows.
        left.utf8.count == right.utf8.count && equalLetters(left, right)
    }

    private static func equalLetters(_ left: String, _ right: String) -> Bool {
        let (left, right) = (left.utf8.span, right.utf8.span)
        for position in left.indices where left[position] != right[position] && lower(left[position]) != lower(right[position])
        { return false }
        return true
    }

    /// - Parameter prefix: in lower case.
    package static func hasPrefix(_ text: String, _ prefix: String) -> Bool {
        let (text, prefix) = (text.utf8.span, prefix.utf8.span)
        guard text.count >= prefix.count else { return false }
        for position in prefix.indices where lower(text[position]) != prefix[position] { return false }
        return true
    }

    @inline(__always)
    static func lower(_ byte: UInt8) -> UInt8 {
        (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains(byte) ? byte | 0x20 : byte
    }
}
