/// A value of RFC 8259. Objects keep the order of their members.
package enum JSONValue: Sendable {
    case object([(key: String, value: JSONValue)])
    case array([JSONValue])
    case text(String)
    /// As it was written.
    case number(String)
    case flag(Bool)
    case null
}

/// Why bytes are no JSON, or none that is read here.
package enum MalformedJSON: Error, Equatable, Sendable, CustomStringConvertible {
    /// - byte: where it ends to be JSON. The first byte is 1.
    case syntax(byte: Int)
    case duplicateField(String)

    package var description: String {
        switch self {
        case .syntax(let byte): "Syntax error (byte \(byte))"
        case .duplicateField(let name): "Duplicate field \(name)"
        }
    }
}

/// Reads JSON strictly. A key that stands twice in an object is refused, because readers differ in which one wins: who reviews
/// a policy might see another `Effect` than who enforces it.
package struct JSONReader {
    package enum Dialect: Sendable {
        case strict
        /// As S3 documents the policies of forms: a comma may follow the last element of a list, and `\$` and `\v` are escapes, too.
        case form
    }

    /// A policy needs six levels. Each is a call of `value`.
    private static let depthMax = 8

    private let input: [UInt8]
    private let dialect: Dialect
    private var position = 0

    package static func read(_ input: [UInt8], dialect: Dialect = .strict) throws(MalformedJSON) -> JSONValue {
        var reader = JSONReader(input: input, dialect: dialect)
        let value = try reader.value(depth: 0)
        reader.skipBlanks()
        guard reader.position == input.count else { throw reader.syntaxError }
        return value
    }

    private var syntaxError: MalformedJSON { .syntax(byte: position + 1) }

    private var next: UInt8? { position < input.count ? input[position] : nil }

    private mutating func skipBlanks() {
        while let byte = next, byte == 0x20 || byte == 0x0A || byte == 0x0D || byte == 0x09 { position += 1 }
    }

    private mutating func skip(_ character: Unicode.Scalar) -> Bool {
        guard next == UInt8(ascii: character) else { return false }
        position += 1
        return true
    }

    private mutating func skip(word: String) -> Bool {
        guard input[position...].starts(with: word.utf8) else { return false }
        position += word.utf8.count
        return true
    }

    private mutating func value(depth: Int) throws(MalformedJSON) -> JSONValue {
        guard depth < Self.depthMax else { throw syntaxError }
        skipBlanks()
        switch next {
        case UInt8(ascii: "{"): return .object(try object(depth: depth))
        case UInt8(ascii: "["): return .array(try array(depth: depth))
        case UInt8(ascii: "\""): return .text(try text())
        default:
            if skip(word: "true") { return .flag(true) }
            if skip(word: "false") { return .flag(false) }
            if skip(word: "null") { return .null }
            return .number(try number())
        }
    }

    private mutating func object(depth: Int) throws(MalformedJSON) -> [(key: String, value: JSONValue)] {
        var members: [(key: String, value: JSONValue)] = []
        position += 1
        skipBlanks()
        if skip("}") { return members }
        repeat {
            skipBlanks()
            guard next == UInt8(ascii: "\"") else { throw syntaxError }
            let key = try text()
            skipBlanks()
            guard skip(":") else { throw syntaxError }
            members.append((key, try value(depth: depth + 1)))
            skipBlanks()
        } while skip(",")
        guard skip("}") else { throw syntaxError }
        var keys = Set<String>(minimumCapacity: members.count)
        for (key, _) in members where !keys.insert(key).inserted { throw .duplicateField(key) }
        return members
    }

    private mutating func array(depth: Int) throws(MalformedJSON) -> [JSONValue] {
        var elements: [JSONValue] = []
        position += 1
        skipBlanks()
        if skip("]") { return elements }
        while true {
            elements.append(try value(depth: depth + 1))
            skipBlanks()
            if skip("]") { return elements }
            guard skip(",") else { throw syntaxError }
            guard dialect == .form else { continue }
            skipBlanks()
            if skip("]") { return elements }
        }
    }

    private mutating func number() throws(MalformedJSON) -> String {
        let start = position
        _ = skip("-")
        if !skip("0") { try digits() }
        if skip(".") { try digits() }
        if skip("e") || skip("E") {
            if !skip("-") { _ = skip("+") }
            try digits()
        }
        return String(decoding: input[start..<position], as: UTF8.self)
    }

    private mutating func digits() throws(MalformedJSON) {
        guard isAtDigit else { throw syntaxError }
        while isAtDigit { position += 1 }
    }

    private var isAtDigit: Bool { next.map { $0 >= UInt8(ascii: "0") && $0 <= UInt8(ascii: "9") } ?? false }

    private mutating func text() throws(MalformedJSON) -> String {
        position += 1
        var start = position
        // Up to the last escape, if there is one.
        var bytes: [UInt8] = []
        while let byte = next, byte >= 0x20 {
            position += 1
            switch byte {
            case UInt8(ascii: "\""):
                if bytes.isEmpty { return try text(input.span.extracting(start..<position - 1)) }
                bytes += input[start..<position - 1]
                return try text(bytes.span)
            case UInt8(ascii: "\\"):
                bytes += input[start..<position - 1]
                try bytes.append(contentsOf: "\(escaped())".utf8)
                start = position
            default: break
            }
        }
        throw syntaxError
    }

    private func text(_ bytes: Span<UInt8>) throws(MalformedJSON) -> String {
        do { return String(copying: try UTF8Span(validating: bytes)) } catch { throw syntaxError }
    }

    private mutating func escaped() throws(MalformedJSON) -> Unicode.Scalar {
        guard let byte = next else { throw syntaxError }
        position += 1
        switch byte {
        case UInt8(ascii: "\""), UInt8(ascii: "\\"), UInt8(ascii: "/"): return Unicode.Scalar(byte)
        case UInt8(ascii: "b"): return "\u{8}"
        case UInt8(ascii: "f"): return "\u{C}"
        case UInt8(ascii: "n"): return "\n"
        case UInt8(ascii: "r"): return "\r"
        case UInt8(ascii: "t"): return "\t"
        case UInt8(ascii: "$") where dialect == .form: return "$"
        case UInt8(ascii: "v") where dialect == .form: return "\u{B}"
        case UInt8(ascii: "u"):
            let first = try codeUnit()
            if let scalar = Unicode.Scalar(first) { return scalar }
            // The first half of a pair of surrogates.
            guard first < 0xDC00, skip(word: "\\u") else { throw syntaxError }
            let second = try codeUnit()
            guard second >= 0xDC00, second < 0xE000,
                let scalar = Unicode.Scalar(0x10000 + (first - 0xD800) << 10 + (second - 0xDC00))
            else { throw syntaxError }
            return scalar
        default: throw syntaxError
        }
    }

    private mutating func codeUnit() throws(MalformedJSON) -> UInt32 {
        var unit: UInt32 = 0
        for _ in 0..<4 {
            guard let byte = next, let digit = Character(Unicode.Scalar(byte)).hexDigitValue else { throw syntaxError }
            unit = unit << 4 | UInt32(digit)
            position += 1
        }
        return unit
    }
}
