/// Text as editors and shells save it: UTF-8, UTF-16 or UTF-32, with or without a byte order mark.
package enum SavedText {
    /// Why bytes are no text, to be read after the name of their file.
    package struct Undecodable: Error, Equatable, Sendable, CustomStringConvertible {
        /// Nil: it is not known.
        package var place: TextPlace?

        package var description: String { "is not UTF-8 text\(place.map { " (\($0))" } ?? ""); save it as UTF-8" }
    }

    private static let utf8Mark: [UInt8] = [0xEF, 0xBB, 0xBF]

    /// The text, without its byte order mark.
    package static func decode(_ bytes: [UInt8]) throws(Undecodable) -> String {
        guard let (width, isBigEndian) = wideEncoding(of: bytes) else {
            let content = Array(bytes.dropFirst(bytes.starts(with: utf8Mark) ? utf8Mark.count : 0))
            if let text = String(validating: content, as: UTF8.self) { return text }
            let validCount = zip(content, String(decoding: content, as: UTF8.self).utf8).prefix { $0 == $1 }.count
            throw Undecodable(place: TextPlace(offset: validCount, in: content))
        }
        guard bytes.count.isMultiple(of: width) else { throw Undecodable() }
        let units = stride(from: 0, to: bytes.count, by: width).map { start in
            (0..<width).reduce(UInt32(0)) { $0 << 8 | UInt32(bytes[start + (isBigEndian ? $1 : width - 1 - $1)]) }
        }
        let content = units.dropFirst(units.first == 0xFEFF ? 1 : 0)
        let text =
            width == 2
            ? String(validating: content.map { UInt16($0) }, as: UTF16.self) : String(validating: content, as: UTF32.self)
        guard let text else { throw Undecodable() }
        return text
    }

    /// What an editor does not show at the beginning of a file that must be plain UTF-8; nil: there is nothing of that kind.
    package static func hiddenBeginning(of bytes: [UInt8]) -> String? {
        if let (width, _) = wideEncoding(of: bytes) { return "it is UTF-\(width * 8); save it as UTF-8" }
        if bytes.starts(with: utf8Mark) { return "it begins with a byte order mark; save it as UTF-8 without BOM" }
        guard let first = bytes.first, [0x09, 0x0A, 0x0D, 0x20].contains(first) else { return nil }
        return "it begins with white space"
    }

    /// By the byte order mark, or else by the zero bytes of a first character that is ASCII (YAML 1.2, section 5.2). Nil: UTF-8.
    private static func wideEncoding(of bytes: [UInt8]) -> (width: Int, isBigEndian: Bool)? {
        guard bytes.count >= 2 else { return nil }
        if bytes.count >= 4 {
            switch (bytes[0], bytes[1], bytes[2], bytes[3]) {
            case (0, 0, 0xFE, 0xFF), (0, 0, 0, 1...): return (4, true)
            case (0xFF, 0xFE, 0, 0), (1..., 0, 0, 0): return (4, false)
            default: break
            }
        }
        switch (bytes[0], bytes[1]) {
        case (0xFE, 0xFF), (0, 1...): return (2, true)
        case (0xFF, 0xFE), (1..., 0): return (2, false)
        default: return nil
        }
    }
}

/// A place in a text, as an editor shows it. Both numbers begin at 1.
package struct TextPlace: Equatable, Sendable, CustomStringConvertible {
    package var line: Int
    /// In characters, not bytes.
    package var column: Int

    /// - Parameter offset: how many bytes of the UTF-8 text come before the place.
    package init(offset: Int, in text: [UInt8]) {
        (line, column) = (1, 1)
        var previous: UInt8 = 0
        for byte in text.prefix(offset) {
            if byte == 0x0D || byte == 0x0A && previous != 0x0D {
                (line, column) = (line + 1, 1)
            } else if byte != 0x0A, byte & 0xC0 != 0x80 {
                column += 1
            }
            previous = byte
        }
    }

    package var description: String { "line \(line), column \(column)" }
}

extension String {
    /// Without the white space around it. Byte order marks and spaces of no width count: they come along when files are joined or
    /// text is pasted.
    package var withoutSurroundingSpace: String {
        var scalars = withoutLeadingSpace.unicodeScalars
        while scalars.last?.isSpace == true { scalars.removeLast() }
        return String(scalars)
    }

    package var withoutLeadingSpace: String { String(unicodeScalars.drop(while: \.isSpace)) }
}

extension Unicode.Scalar {
    fileprivate var isSpace: Bool { properties.isWhitespace || self == "\u{FEFF}" || self == "\u{200B}" }
}
