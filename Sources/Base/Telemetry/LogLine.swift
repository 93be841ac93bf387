/// How one message becomes one line.
package enum LogLineFormat: Sendable {
    /// `time=… level=… logger=… message="…" key=value …`
    case logfmt
    /// One JSON object, its metadata under `metadata`.
    case json
}

/// Builds the bytes of one line; whatever the values contain, the line stays one line and parses back.
struct LogLine {
    private(set) var bytes: [UInt8] = []
    private let format: LogLineFormat

    init(format: LogLineFormat) {
        self.format = format
        bytes.reserveCapacity(256)
        if format == .json { bytes.append(UInt8(ascii: "{")) }
    }

    /// Adds a field; `key` is made a plain word for logfmt, which knows no other.
    mutating func add(_ key: String, _ value: String) {
        switch format {
        case .logfmt:
            if !bytes.isEmpty { bytes.append(UInt8(ascii: " ")) }
            bytes += key.utf8.map {
                $0 > 0x20 && $0 != UInt8(ascii: "=") && $0 != UInt8(ascii: "\"") && $0 != 0x7F ? $0 : UInt8(ascii: "_")
            }
            bytes.append(UInt8(ascii: "="))
            if value.utf8.allSatisfy(Self.isBare) && !value.isEmpty { bytes += value.utf8 } else { appendQuoted(value) }
        case .json:
            addKey(key)
            appendQuoted(value)
        }
    }

    /// Adds a nested object to JSON. logfmt has no nesting, so there the fields follow the others.
    mutating func add(_ key: String, fields: [(String, String)]) {
        if format == .json {
            addKey(key)
            bytes.append(UInt8(ascii: "{"))
        }
        for (inner, value) in fields { add(inner, value) }
        if format == .json { bytes.append(UInt8(ascii: "}")) }
    }

    mutating func finish() -> [UInt8] {
        if format == .json { bytes.append(UInt8(ascii: "}")) }
        bytes.append(0x0A)
        return bytes
    }

    private mutating func addKey(_ key: String) {
        if bytes.last != UInt8(ascii: "{") { bytes.append(UInt8(ascii: ",")) }
        appendQuoted(key)
        bytes.append(UInt8(ascii: ":"))
    }

    private static func isBare(_ byte: UInt8) -> Bool {
        byte > 0x20 && byte < 0x7F && byte != UInt8(ascii: "\"") && byte != UInt8(ascii: "=") && byte != UInt8(ascii: "\\")
    }

    /// The string syntax of JSON (RFC 8259, section 7), which logfmt readers share. What a terminal could take for a command, or show in
    /// another place, is escaped, too: texts of strangers are logged.
    private mutating func appendQuoted(_ text: String) {
        bytes.append(UInt8(ascii: "\""))
        for scalar in text.unicodeScalars {
            switch scalar.value {
            case 0x22, 0x5C:
                bytes.append(UInt8(ascii: "\\"))
                bytes.append(UInt8(truncatingIfNeeded: scalar.value))
            case 0x0A: bytes += Array("\\n".utf8)
            case 0x0D: bytes += Array("\\r".utf8)
            case 0x09: bytes += Array("\\t".utf8)
            // Controls, separators of lines, and changes of the writing direction.
            case 0x00..<0x20, 0x7F..<0xA0, 0x2028...0x202E, 0x2066...0x2069:
                let digits = String(scalar.value, radix: 16)
                bytes += Array("\\u\(String(repeating: "0", count: 4 - digits.count))\(digits)".utf8)
            default: bytes += Array(String(scalar).utf8)
            }
        }
        bytes.append(UInt8(ascii: "\""))
    }
}
