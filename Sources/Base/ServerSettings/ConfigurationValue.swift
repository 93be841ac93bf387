import Addresses
import TextFormats

/// A value with the place it came from, so that a check over several keys can still name one.
struct Located<Value: Sendable>: Sendable {
    var value: Value
    var key: String
    var origin: ConfigurationOrigin

    /// Something gave the value; it is not the default.
    var isGiven: Bool { origin != .builtIn }
}

/// A scalar as it was written.
struct RawScalar {
    var text: String
    /// Written without quotes (or in the environment, or as a flag): it may be a number or a truth value.
    var isPlain: Bool

    /// Plain and empty, `~` or `null`: the key stands there without a value.
    var isNull: Bool { isPlain && (text.isEmpty || text == "~" || text.lowercased() == "null") }

    /// The booleans of YAML 1.2, and the words that YAML 1.1 has besides; nil: it is none.
    var truth: Bool? {
        guard isPlain else { return nil }
        switch text.lowercased() {
        case "true", "yes", "on": return true
        case "false", "no", "off": return false
        default: return nil
        }
    }
}

/// One kind of value: what it is called in documentation, and how its text is read.
struct ValueType<Value: Sendable> {
    /// As `docs/reference/configuration.md` has it.
    var name: String
    var parse: (RawScalar) throws(ValueProblem) -> Value
    /// How the default is written in the documentation.
    var write: (Value) -> String
    /// A map is taken, too, and read as its JSON.
    var takesMap = false

    /// White space around a value is dropped, unless the value is valid with it, as a path is. It comes of a block in YAML, or of a
    /// file of variables with the line ends of Windows.
    func parseIgnoringSpace(_ raw: RawScalar) throws(ValueProblem) -> Value {
        let trimmed = raw.text.withoutSurroundingSpace
        if trimmed != raw.text, let value = try? parse(raw) { return value }
        return try parse(RawScalar(text: trimmed, isPlain: raw.isPlain))
    }
}

extension ValueType where Value: CustomStringConvertible {
    /// A type whose defaults are documented by their description.
    init(_ name: String, parse: @escaping (RawScalar) throws(ValueProblem) -> Value) {
        self.init(name: name, parse: parse, write: { $0.description })
    }

    /// An address or a URL. Messages repeat what was written.
    static func address(_ name: String, parse: @escaping (String) throws(AddressProblem) -> Value) -> Self {
        Self(name) { (raw) throws(ValueProblem) in
            do throws(AddressProblem) { return try parse(raw.text) } catch {
                throw ValueProblem("is '\(raw.text)', which \(error)")
            }
        }
    }
}

extension ValueType<Int> {
    /// A whole number within a range, its unit in the key's name.
    static func integer(_ range: ClosedRange<Int>) -> Self {
        Self("integer \(range.lowerBound)–\(range.upperBound)") { (raw) throws(ValueProblem) in
            guard raw.isPlain else {
                throw ValueProblem("is the text \"\(raw.text)\"; it must be a whole number (without quotes)")
            }
            // YAML 1.2, section 10.3.2.
            let radix = raw.text.hasPrefix("0x") ? 16 : raw.text.hasPrefix("0o") ? 8 : 10
            let digits = raw.text.dropFirst(radix == 10 ? 0 : 2).filter { $0 != "_" }
            let unsigned = digits.dropFirst(radix == 10 && (digits.hasPrefix("-") || digits.hasPrefix("+")) ? 1 : 0)
            guard !unsigned.isEmpty, unsigned.allSatisfy({ $0.isASCII && ($0.hexDigitValue ?? radix) < radix }) else {
                throw ValueProblem("is '\(raw.text)'; it must be a whole number")
            }
            guard let value = Int(digits, radix: radix), range.contains(value) else {
                throw ValueProblem("is \(raw.text); it must be between \(range.lowerBound) and \(range.upperBound)")
            }
            return value
        }
    }

    /// A number of `unit`s, written plainly or as a `WrittenDuration`.
    static func duration(_ range: ClosedRange<Int>, in unit: WrittenDuration.Unit) -> Self {
        let number = integer(Int.min...Int.max)
        return Self("duration, \(range.lowerBound)–\(range.upperBound) \(unit.symbol)") { (raw) throws(ValueProblem) in
            let count: Int?
            if let total = WrittenDuration.milliseconds(raw.text) {
                count = unit.count(inMilliseconds: total)
            } else if let plain = try? number.parse(raw) {
                count = plain
            } else {
                throw ValueProblem(
                    "is '\(raw.text)'; it must be \(WrittenDuration.form), or a number of \(unit.rawValue) without quotes")
            }
            guard let count else { throw ValueProblem("is \(raw.text); it must be a whole number of \(unit.rawValue)") }
            guard range.contains(count) else {
                throw ValueProblem(
                    "is \(raw.text); it must be between \(range.lowerBound) and \(range.upperBound) \(unit.rawValue)")
            }
            return count
        }
    }
}

extension ValueType<String> {
    /// Text that is not empty and has no control characters.
    static func text(_ name: String = "text", check: @escaping (String) throws(ValueProblem) -> Void = { _ in }) -> Self {
        Self(name) { (raw) throws(ValueProblem) in
            guard !raw.text.isEmpty else { throw ValueProblem("is empty") }
            if let control = raw.text.unicodeScalars.first(where: { $0.value < 0x20 || $0.value == 0x7F }) {
                let name = control == "\n" || control == "\r" ? "a line break" : String(control).printable
                throw ValueProblem("contains a control character (\(name))")
            }
            try check(raw.text)
            return raw.text
        }
    }

    /// A path; a relative one is relative to the directory in which the server is started.
    static var path: Self { text("path") }

    /// Visible ASCII without the characters that delimit credentials in a request. Messages never repeat what was written.
    static func key(_ name: String, lengths: ClosedRange<Int>) -> Self {
        text("\(name), \(lengths.lowerBound)–\(lengths.upperBound) characters") { (text) throws(ValueProblem) in
            guard lengths.contains(text.utf8.count) else {
                throw ValueProblem(
                    "has \(text.utf8.count) characters; it must have \(lengths.lowerBound) to \(lengths.upperBound)")
            }
            let delimiters = name == "access key" ? Set("/,=\"".utf8) : []
            guard text.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F && !delimiters.contains($0) }) else {
                throw ValueProblem(
                    "must be visible ASCII characters\(delimiters.isEmpty ? "" : " other than / , = \"") (no spaces)")
            }
        }
    }
}

extension ValueType {
    /// The same type with one more step, which may refuse the value or change it.
    func then(_ step: @escaping (Value) throws(ValueProblem) -> Value) -> Self {
        var type = self
        type.parse = { (raw) throws(ValueProblem) in try step(try parse(raw)) }
        return type
    }

    /// The path of a file that is read at once.
    static func file(_ read: @escaping (String) throws(ValueProblem) -> Value) -> Self {
        Self(
            name: "path",
            parse: { (raw) throws(ValueProblem) in try read(try ValueType<String>.path.parse(raw)) },
            // There is no default.
            write: { _ in "" })
    }
}

extension ValueType<UInt64> {
    /// The id of a node: a positive number that fits a signed one, as other systems store ids.
    static var nodeID: Self {
        let integer = ValueType<Int>.integer(1...Int.max)
        return Self("integer from 1") { (raw) throws(ValueProblem) in UInt64(try integer.parse(raw)) }
    }
}

extension ValueType<NetworkAddress> {
    /// Where a server listens: port 0 asks for a free one, an empty host means every IPv4 address of the machine.
    static var listenAddress: Self {
        address("host:port") { (text) throws(AddressProblem) in try NetworkAddress(parsing: text, emptyHost: "0.0.0.0") }
    }

    /// Where another node is reached.
    static var peerAddress: Self { address("host:port", parse: NetworkAddress.init(ofPeer:)) }
}

extension ValueType<NetworkAddress?> {
    /// Where a server listens, if it does.
    static var optionalListenAddress: Self {
        let address = ValueType<NetworkAddress>.listenAddress
        return Self(
            name: "\(address.name) / off",
            parse: { (raw) throws(ValueProblem) in
                guard raw.text != "off", raw.truth != false else { return nil }
                guard raw.text.contains(":") else { throw ValueProblem("is '\(raw.text)'; it must be host:port or off") }
                return try address.parse(raw)
            },
            write: { $0.map(address.write) ?? "off" }
        )
    }
}

extension ValueType where Value: RawRepresentable<String> & CaseIterable {
    /// One of a few words.
    static func choice(_ type: Value.Type = Value.self) -> Self {
        let words = Value.allCases.map(\.rawValue)
        let list = words.joined(separator: ", ")
        return Self(
            name: words.joined(separator: " / "),
            parse: { (raw) throws(ValueProblem) in
                if let value = Value(rawValue: raw.text) { return value }
                let hint =
                    NameSuggestion.closest(to: raw.text.lowercased(), among: words).map { " Did you mean '\($0)'?" } ?? ""
                throw ValueProblem("is '\(raw.text)'; it must be one of \(list).\(hint)")
            },
            write: { $0.rawValue }
        )
    }
}
