import MetadataState

/// A listing with any delimiter, made of what every server can do.
///
/// Only `/` is left to the source. With another delimiter some servers refuse, and MinIO gives the same page again and again. So the source
/// lists plain keys, they are folded here, and the next request begins behind the last folder.
package struct SourceFolding {
    /// U+10FFFF, which sorts after every other character.
    private static let lastCharacter: [UInt8] = [0xF4, 0x8F, 0xBF, 0xBF]

    private let range: KeyRange

    package init(prefix: [UInt8], delimiter: [UInt8], startAfter: [UInt8]) {
        range = KeyRange(prefix: prefix, delimiter: delimiter, marker: startAfter)
    }

    /// The parameters for ListObjectsV2; nil: there can be nothing. They may ask for more than is wanted.
    package var query: [String: String?]? {
        var query: [String: String?] = [:]
        let prefix = Self.wholeCharacters(of: range.prefix)
        let isFoldedThere = range.delimiter == [UInt8(ascii: "/")] && prefix == range.prefix
        if !prefix.isEmpty { query["prefix"] = prefix.text }
        if isFoldedThere { query["delimiter"] = "/" }
        // MinIO refuses a start outside the prefix.
        guard !range.marker.isEmpty, range.marker.starts(with: range.prefix) else {
            return range.prefix.lexicographicallyPrecedes(range.marker) ? nil : query
        }
        var start = range.marker
        if !isFoldedThere, let folder = range.commonPrefix(of: start) { start = folder + Self.lastCharacter }
        start = Self.wholeCharacters(of: Array(start.prefix(ObjectKey.byteCountMax)))
        if !start.isEmpty { query["start-after"] = start.text }
        return query
    }

    /// What is wanted of a page. Servers differ in whether they list the folder again that the start is in.
    package func fold(_ page: SourcePage) -> (objects: [SourceVersion], folders: [[UInt8]]) {
        var (objects, folders) = ([SourceVersion](), Set<[UInt8]>())
        for version in page.versions where version.key.bytes.starts(with: range.prefix) {
            if let folder = range.commonPrefix(of: version.key.bytes) {
                folders.insert(folder)
            } else {
                objects.append(version)
            }
        }
        folders.formUnion(page.prefixes.filter { $0.starts(with: range.prefix) }.compactMap { range.commonPrefix(of: $0) })
        return (
            objects.filter { range.marker.lexicographicallyPrecedes($0.key.bytes) },
            folders.filter { range.marker.lexicographicallyPrecedes($0) }.sorted { $0.lexicographicallyPrecedes($1) }
        )
    }

    /// The longest beginning that is UTF-8, which is all that servers take.
    private static func wholeCharacters(of bytes: [UInt8]) -> [UInt8] {
        var (parser, rest, count) = (Unicode.UTF8.ForwardParser(), bytes.makeIterator(), 0)
        while case .valid(let character) = parser.parseScalar(from: &rest) { count += character.count }
        return Array(bytes.prefix(count))
    }
}
