/// Why a document is refused.
package enum XMLRefusal: Error, Equatable {
    /// It is not well-formed.
    case malformed
    /// It may be, but has what `XMLReader` does not take.
    case unsupported
}

/// Reads XML 1.0 in UTF-8 as far as documents of S3's requests use it: elements, text, CDATA sections, comments, references to
/// characters and to the five entities that need no declaration. Attributes are checked and forgotten: none says anything here.
///
/// Well-formed and refused all the same are: processing instructions, document types, other encodings, names that are not of
/// ASCII or that have more than one prefix, and whatever is beyond the bounds below. Text is bounded by the document's length:
/// nothing that is written here stands for more than itself.
///
/// Each byte is looked at a bounded number of times, and nothing calls itself, so that no document costs more than its length.
package struct XMLReader {
    /// S3's deepest request document has four levels.
    package static let depthMax = 16
    /// Above what 10,000 parts with all their elements need.
    package static let elementCountMax = 100_000
    /// Of one element.
    package static let attributeCountMax = 32
    package static let attributeByteCountMax = 4096
    package static let nameByteCountMax = 256

    private struct OpenElement {
        /// With the prefix, as the end tag must repeat it.
        var name: ArraySlice<UInt8>
        var text: [UInt8] = []
        var children: [XMLElement] = []

        consuming func closed() -> XMLElement {
            let prefixEnd = name.firstIndex(of: UInt8(ascii: ":")).map { $0 + 1 } ?? name.startIndex
            return XMLElement(
                name: String(decoding: name[prefixEnd...], as: UTF8.self), text: String(decoding: text, as: UTF8.self),
                children: children)
        }
    }

    private let bytes: [UInt8]
    private var position = 0
    /// Outermost first; empty before and after the root element.
    private var open: [OpenElement] = []
    private var root: XMLElement?
    private var elementCount = 0

    /// - Returns: the root element.
    package static func read(_ bytes: [UInt8]) throws(XMLRefusal) -> XMLElement {
        guard hasOnlyCharacters(bytes) else { throw .malformed }
        var reader = XMLReader(bytes: bytes)
        _ = reader.take("\u{FEFF}")
        try reader.readDeclaration()
        while reader.position < bytes.count { try reader.readNext() }
        guard let root = reader.root, reader.open.isEmpty else { throw .malformed }
        return root
    }

    private init(bytes: [UInt8]) {
        self.bytes = bytes
    }

    /// Whether the bytes are UTF-8 of characters that XML has: no control characters but tab and line ends, no U+FFFE, no U+FFFF.
    private static func hasOnlyCharacters(_ bytes: [UInt8]) -> Bool {
        do { _ = try UTF8Span(validating: bytes.span) } catch { return false }
        for (position, byte) in bytes.enumerated() {
            switch byte {
            case 0..<0x20: if !isBlank(byte) { return false }
            // They are EF BF BE and EF BF BF. In UTF-8 two bytes follow an EF.
            case 0xEF: if bytes[position + 1] == 0xBF, bytes[position + 2] >= 0xBE { return false }
            default: break
            }
        }
        return true
    }

    // MARK: Markup

    /// Reads whatever begins here.
    private mutating func readNext() throws(XMLRefusal) {
        guard bytes[position] == UInt8(ascii: "<") else { return try readText() }
        if take("</") {
            try readEndTag()
        } else if take("<!--") {
            // Two hyphens end a comment, and nothing else has them.
            try skip(past: "--")
            guard take(">") else { throw .malformed }
        } else if take("<![CDATA[") {
            guard !open.isEmpty else { throw .malformed }
            let start = position
            try skip(past: "]]>")
            appendText(bytes[start..<(position - 3)])
        } else if take("<!DOCTYPE") || take("<?") {
            throw .unsupported
        } else {
            position += 1
            try readStartTag()
        }
    }

    private mutating func readStartTag() throws(XMLRefusal) {
        guard root == nil else { throw .malformed }
        let name = try readName()
        elementCount += 1
        guard open.count < Self.depthMax, elementCount <= Self.elementCountMax else { throw .unsupported }
        open.append(OpenElement(name: name))
        var attributeNames: [ArraySlice<UInt8>] = []
        while true {
            let isApart = skipBlanks()
            if take(">") { return }
            if take("/>") { return close() }
            guard isApart else { throw .malformed }
            let name = try readAttribute().name
            // At most as many comparisons as the bound allows.
            guard !attributeNames.contains(name) else { throw .malformed }
            attributeNames.append(name)
            guard attributeNames.count <= Self.attributeCountMax else { throw .unsupported }
        }
    }

    private mutating func readEndTag() throws(XMLRefusal) {
        let name = try readName()
        skipBlanks()
        guard let element = open.last, element.name == name, take(">") else { throw .malformed }
        close()
    }

    private mutating func close() {
        guard let element = open.popLast()?.closed() else { return }
        if open.isEmpty {
            root = element
        } else {
            open[open.count - 1].children.append(element)
        }
    }

    /// The XML declaration, if there is one: version, encoding and whether the document stands alone, in this order.
    private mutating func readDeclaration() throws(XMLRefusal) {
        guard bytes[position...].starts(with: "<?xml".utf8), position + 5 < bytes.count, Self.isBlank(bytes[position + 5])
        else {
            return
        }
        position += 5
        var expected = ["version", "encoding", "standalone"][...]
        while true {
            let isApart = skipBlanks()
            if take("?>") { break }
            guard isApart else { throw .malformed }
            let attribute = try readAttribute()
            let name = String(decoding: attribute.name, as: UTF8.self)
            let value = String(decoding: attribute.value, as: UTF8.self)
            guard let place = expected.firstIndex(of: name), name == "version" || expected.first != "version" else {
                throw .malformed
            }
            expected = expected[(place + 1)...]
            let isKnown =
                switch name {
                case "version": value == "1.0"
                case "encoding":
                    value.lowercased() == "utf-8" || value.lowercased() == "us-ascii" && bytes.allSatisfy { $0 < 0x80 }
                default: value == "yes" || value == "no"
                }
            guard isKnown else { throw .unsupported }
        }
        guard expected.first != "version" else { throw .malformed }
    }

    /// `name="value"`; the value as it is written.
    private mutating func readAttribute() throws(XMLRefusal) -> (name: ArraySlice<UInt8>, value: ArraySlice<UInt8>) {
        let name = try readName()
        skipBlanks()
        guard take("=") else { throw .malformed }
        skipBlanks()
        guard position < bytes.count, case let quote = bytes[position],
            quote == UInt8(ascii: "\"") || quote == UInt8(ascii: "'")
        else { throw .malformed }
        position += 1
        let start = position
        while position < bytes.count, bytes[position] != quote {
            guard position - start < Self.attributeByteCountMax else { throw .unsupported }
            switch bytes[position] {
            case UInt8(ascii: "<"): throw .malformed
            case UInt8(ascii: "&"): _ = try readReference()
            default: position += 1
            }
        }
        let value = bytes[start..<position]
        guard position < bytes.count else { throw .malformed }
        position += 1
        return (name, value)
    }

    /// A name with a prefix or without.
    private mutating func readName() throws(XMLRefusal) -> ArraySlice<UInt8> {
        let start = position
        var partStart = start
        while position < bytes.count {
            switch bytes[position] {
            case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"), UInt8(ascii: "_"): break
            case UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-"), UInt8(ascii: "."):
                guard position > partStart else { throw position > start ? .unsupported : .malformed }
            case UInt8(ascii: ":"):
                guard position > partStart, partStart == start else { throw .unsupported }
                partStart = position + 1
            case 0x80...: throw .unsupported
            default:
                guard position > start else { throw .malformed }
                guard position > partStart, position - start <= Self.nameByteCountMax else { throw .unsupported }
                return bytes[start..<position]
            }
            position += 1
        }
        throw .malformed
    }

    // MARK: Text

    private mutating func readText() throws(XMLRefusal) {
        if open.isEmpty {
            guard skipBlanks() else { throw .malformed }
            return
        }
        switch bytes[position] {
        case UInt8(ascii: "&"): open[open.count - 1].text.append(contentsOf: String(try readReference()).utf8)
        case UInt8(ascii: "]") where bytes[position...].starts(with: "]]>".utf8): throw .malformed
        default:
            let rest = bytes[(position + 1)...]
            let end = rest.firstIndex { $0 == UInt8(ascii: "<") || $0 == UInt8(ascii: "&") || $0 == UInt8(ascii: "]") }
            let run = bytes[position..<(end ?? bytes.count)]
            position = run.endIndex
            appendText(run)
        }
    }

    /// Appends text as it is written, with each line end as a line feed.
    private mutating func appendText(_ run: ArraySlice<UInt8>) {
        guard run.contains(UInt8(ascii: "\r")) else { return open[open.count - 1].text.append(contentsOf: run) }
        for (position, byte) in zip(run.indices, run) {
            if byte != UInt8(ascii: "\r") {
                open[open.count - 1].text.append(byte)
            } else if position + 1 == run.endIndex || run[position + 1] != UInt8(ascii: "\n") {
                open[open.count - 1].text.append(UInt8(ascii: "\n"))
            }
        }
    }

    private mutating func readReference() throws(XMLRefusal) -> Unicode.Scalar {
        for (text, character) in Self.entities where take(text) { return character }
        guard take("&#") else { throw .malformed }
        let radix: UInt32 = take("x") ? 16 : 10
        var number: UInt32?
        while position < bytes.count, let digit = Hexadecimal.value(of: bytes[position]), digit < radix {
            number = (number ?? 0) * radix + UInt32(digit)
            guard let number, number <= 0x10FFFF else { throw .malformed }
            position += 1
        }
        guard let number, let character = Unicode.Scalar(number), take(";") else { throw .malformed }
        switch number {
        case 0x9, 0xA, 0xD, 0x20...0xFFFD, 0x10000...: return character
        default: throw .malformed
        }
    }

    private static let entities: [(String, Unicode.Scalar)] = [
        ("&amp;", "&"), ("&lt;", "<"), ("&gt;", ">"), ("&quot;", "\""), ("&apos;", "'"),
    ]

    // MARK: Lexical

    /// Goes on behind `text` if it stands here.
    private mutating func take(_ text: String) -> Bool {
        guard bytes[position...].starts(with: text.utf8) else { return false }
        position += text.utf8.count
        return true
    }

    /// Goes on behind the next `end`.
    private mutating func skip(past end: String) throws(XMLRefusal) {
        while position < bytes.count {
            if take(end) { return }
            position += 1
        }
        throw .malformed
    }

    /// - Returns: whether there were any.
    @discardableResult
    private mutating func skipBlanks() -> Bool {
        let start = position
        while position < bytes.count, Self.isBlank(bytes[position]) { position += 1 }
        return position > start
    }

    private static func isBlank(_ byte: UInt8) -> Bool {
        byte == UInt8(ascii: " ") || byte == UInt8(ascii: "\t") || byte == UInt8(ascii: "\n") || byte == UInt8(ascii: "\r")
    }
}
