import SharedOperations

/// A header's value with parameters: `form-data; name="file"; filename="cat.jpg"` (RFC 9110, section 5.6.6).
package struct ParameterizedValue: Sendable {
    /// In lower case.
    package private(set) var value: String
    private var names: [String] = []
    private var values: [String] = []

    /// The first parameter of that name.
    /// - Parameter name: in lower case.
    package subscript(name: String) -> String? { names.firstIndex(of: name).map { values[$0] } }

    /// - Returns: `nil` for what is not of that form, or not UTF-8.
    package init?(_ text: some Sequence<UInt8>) {
        var rest = Array(text)[...]
        value = ""
        guard let value = Self.word(&rest, before: ";") else { return nil }
        self.value = value
        while rest.popFirst() != nil {
            guard let name = Self.word(&rest, before: "=;") else { return nil }
            // A semicolon at the end, and two in a row, are harmless.
            if name.isEmpty, rest.first != UInt8(ascii: "=") { continue }
            guard rest.popFirst() == UInt8(ascii: "="), let value = Self.parameter(&rest) else { return nil }
            names.append(name)
            values.append(value)
        }
    }

    /// In lower case, without blanks around it.
    private static func word(_ rest: inout ArraySlice<UInt8>, before ends: String) -> String? {
        let text = rest.prefix { !ends.utf8.contains($0) }
        rest = rest[text.endIndex...]
        return String(validating: text, as: UTF8.self)?.trimmed.lowercased()
    }

    private static func parameter(_ rest: inout ArraySlice<UInt8>) -> String? {
        rest = rest.drop(while: isBlank)
        guard rest.first == UInt8(ascii: "\"") else {
            let text = rest.prefix { $0 != UInt8(ascii: ";") }
            rest = rest[text.endIndex...]
            return String(validating: text, as: UTF8.self).map { String($0.trimmed) }
        }
        rest.removeFirst()
        var text: [UInt8] = []
        while let byte = rest.popFirst() {
            if byte == UInt8(ascii: "\"") {
                rest = rest.drop(while: isBlank)
                guard rest.isEmpty || rest.first == UInt8(ascii: ";") else { return nil }
                return String(validating: text, as: UTF8.self)
            }
            // Browsers write a quote as `%22`, and a backslash as it is: it may be that of a path.
            let escapesQuote = byte == UInt8(ascii: "\\") && rest.first == UInt8(ascii: "\"")
            text.append(escapesQuote ? UInt8(ascii: "\"") : byte)
            if escapesQuote { rest.removeFirst() }
        }
        return nil
    }

    private static func isBlank(_ byte: UInt8) -> Bool { byte == UInt8(ascii: " ") || byte == UInt8(ascii: "\t") }
}
