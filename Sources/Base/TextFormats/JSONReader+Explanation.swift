extension JSONReader {
    /// For the person who wrote `input`: where it stops being JSON, and what the mistake is if it is a common one.
    ///
    /// - Parameter byte: of `MalformedJSON.syntax`.
    package static func explainSyntaxError(atByte byte: Int, of input: [UInt8]) -> String {
        let offset = min(byte - 1, input.count)
        let place = TextPlace(offset: offset, in: input)
        return mistake(at: offset, of: input).map { "\(place): \($0)" } ?? "\(place)"
    }

    private static func mistake(at offset: Int, of input: [UInt8]) -> String? {
        if String(validating: input, as: UTF8.self) == nil { return "the text is not UTF-8" }
        guard let found = String(decoding: input[offset...].prefix(4), as: UTF8.self).unicodeScalars.first else {
            return "the text ends unexpectedly"
        }
        // Within a string, the reader has gone past the letter of a wrong escape.
        if offset >= 2, input[offset - 2] == UInt8(ascii: "\\"), !"\"\\".utf8.contains(input[offset - 1]) {
            return "a backslash must be written twice"
        }
        let previous = input[..<offset].last { $0 > 0x20 }.map { Unicode.Scalar($0) }
        switch (previous, found) {
        case (",", "]"), (",", "}"): return "remove the comma before '\(found)'"
        case (_, "/"), (_, "#"): return "JSON has no comments"
        case (_, "'"), (_, "\u{2018}"..."\u{201E}"): return "JSON needs straight double quotes"
        case (_, "\n"), (_, "\r"): return "a closing quote is missing"
        case ("\"", "\""), ("]", "\""), ("}", "\""), ("}", "{"): return "a comma or a colon is missing before it"
        case (_, "\u{A0}"): return "a no-break space"
        default: return nil
        }
    }
}
