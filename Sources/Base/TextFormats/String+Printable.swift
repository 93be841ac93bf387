// The escapes are those of JSON, so that a JSON document means the same afterwards. A backslash stays as it is: text may pass here twice.
extension String {
    /// For one line of a terminal. What would move the cursor, break the line, reorder it or be invisible is escaped: `\r`, `\u202E`.
    package var printable: String { escapingHidden(keepsLayout: false) }

    /// As `printable`, but tabs and the ends of lines stay.
    package var printableLines: String { escapingHidden(keepsLayout: true) }

    private func escapingHidden(keepsLayout: Bool) -> String {
        if utf8.allSatisfy({ (0x20..<0x7F).contains($0) || keepsLayout && $0 == 0x0A }) { return self }
        var result = ""
        for character in self {
            if keepsLayout, character == "\n" || character == "\r\n" || character == "\t" {
                result.append(character)
                continue
            }
            for scalar in character.unicodeScalars { result += scalar.isHidden ? scalar.jsonEscape : String(scalar) }
        }
        return result
    }
}

extension Unicode.Scalar {
    fileprivate var isHidden: Bool {
        switch properties.generalCategory {
        case .control, .lineSeparator, .paragraphSeparator: true
        // The joiners are a part of words in Persian and Indic scripts, and of emoji.
        case .format: !properties.isJoinControl
        default: false
        }
    }

    fileprivate var jsonEscape: String {
        switch self {
        case "\t": return "\\t"
        case "\n": return "\\n"
        case "\r": return "\\r"
        default: return utf16.map { "\\u" + String(0x10000 + Int($0), radix: 16, uppercase: true).dropFirst() }.joined()
        }
    }
}
