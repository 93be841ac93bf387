import TextFormats

/// The headers of a response, kept as the lines that are sent: hardly any response is looked at again.
///
/// `Connection`, `Content-Length`, `Date` and `Transfer-Encoding` are the server's to say. They are not added.
package struct HTTPResponseHeaders: Sendable, Equatable {
    /// For each a name, ": ", a value and CRLF. Names and values have no control characters but tabs.
    private(set) var lines: [UInt8] = []

    /// What most responses need.
    private static let initialCapacity = 736

    package init() {}

    package var isEmpty: Bool { lines.isEmpty }

    /// A text that came from a request may hold a line's end, which would split the response: control characters become spaces.
    package mutating func add(name: String, value: String) {
        guard !Self.isServers(name) else { return }
        append(byteCountMax: name.utf8.count + value.utf8.count + 4) { line in
            line.append(fieldText: name)
            line.append(": ")
            line.append(fieldText: value)
            line.append("\r\n")
        }
    }

    /// Adds a value that needs no string: a number, a date. Nothing is checked: it must have no control characters, and the
    /// name must not be one of the server's.
    /// - Parameter byteCountMax: of the value. To write more is a bug, and traps.
    package mutating func add(name: StaticString, byteCountMax: Int, write: (inout OutputSpan<UInt8>) -> Void) {
        append(byteCountMax: name.utf8CodeUnitCount + byteCountMax + 4) { line in
            line.append(name)
            line.append(": ")
            write(&line)
            line.append("\r\n")
        }
    }

    package mutating func add(contentsOf other: HTTPResponseHeaders) { lines += other.lines }

    @inline(__always)
    private mutating func append(byteCountMax: Int, write: (inout OutputSpan<UInt8>) -> Void) {
        if lines.isEmpty { lines.reserveCapacity(Self.initialCapacity) }
        lines.append(addingCapacity: byteCountMax, initializingWith: write)
    }

    private static func isServers(_ name: String) -> Bool {
        switch name.utf8.count {
        case 4: name.equalsIgnoringCase("date")
        case 10: name.equalsIgnoringCase("connection")
        case 14: name.equalsIgnoringCase("content-length")
        case 17: name.equalsIgnoringCase("transfer-encoding")
        default: false
        }
    }
}

/// Names are compared without regard to case.
extension HTTPResponseHeaders: Sequence, ExpressibleByDictionaryLiteral {
    package init(_ fields: [(String, String)]) {
        for (name, value) in fields { add(name: name, value: value) }
    }

    package init(dictionaryLiteral fields: (String, String)...) { self.init(fields) }

    package func makeIterator() -> IndexingIterator<[(name: String, value: String)]> {
        fields.map { line in
            let name = line.prefix { $0 != UInt8(ascii: ":") }
            let value = line.dropFirst(name.count + 2).dropLast()
            return (String(decoding: name, as: UTF8.self), String(decoding: value, as: UTF8.self))
        }.makeIterator()
    }

    /// Each with its CR, and without its LF.
    private var fields: [ArraySlice<UInt8>] { lines.split(separator: UInt8(ascii: "\n")) }

    private static func has(_ field: ArraySlice<UInt8>, name: String) -> Bool {
        let own = field.prefix { $0 != UInt8(ascii: ":") }
        return own.count == name.utf8.count && String(decoding: own, as: UTF8.self).lowercased() == name.lowercased()
    }

    package subscript(name: String) -> [String] { zip(fields, self).filter { Self.has($0.0, name: name) }.map(\.1.value) }

    package func first(name: String) -> String? {
        let nameByteCount = name.utf8.count
        var start = 0
        while start < lines.count, let end = lines.span.firstLineFeed(from: start) {
            let colon = start + nameByteCount
            if colon + 2 < end, lines[colon] == UInt8(ascii: ":"),
                lines[start..<colon].elementsEqual(name.utf8, by: { ASCIICase.lower($0) == ASCIICase.lower($1) })
            {
                return String(decoding: lines[colon + 2..<end - 1], as: UTF8.self)
            }
            start = end + 1
        }
        return nil
    }

    package func contains(name: String) -> Bool { first(name: name) != nil }

    package mutating func remove(name: String) {
        guard contains(name: name) else { return }
        lines = fields.filter { !Self.has($0, name: name) }.flatMap { $0 + [UInt8(ascii: "\n")] }
    }

    package mutating func replaceOrAdd(name: String, value: String) {
        remove(name: name)
        add(name: name, value: value)
    }
}
