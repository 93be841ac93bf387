package import MetadataState
import TextFormats

/// The text forms of entity tags: 32 or 64 lower-case hexadecimal digits, with `-N` after a multipart upload.
extension EntityTag {
    /// 64 digits, a hyphen and five digits.
    package static let unquotedByteCountMax = 70
    package static let quotedByteCountMax = unquotedByteCountMax + 2

    /// In quotes, as headers show it.
    package var quoted: String { String(asciiByteCountMax: Self.quotedByteCountMax) { writeQuoted(to: &$0) } }

    package func writeQuoted(to text: inout OutputSpan<UInt8>) {
        text.append("\"")
        writeUnquoted(to: &text)
        text.append("\"")
    }

    /// As listings of other interfaces show it.
    package var unquoted: String { String(asciiByteCountMax: Self.unquotedByteCountMax) { writeUnquoted(to: &$0) } }

    package func writeUnquoted(to text: inout OutputSpan<UInt8>) {
        text.append(hexadecimal: high)
        text.append(hexadecimal: low)
        if isLong || partCount > 0 { writeRest(to: &text) }
    }

    @inline(never)
    private func writeRest(to text: inout OutputSpan<UInt8>) {
        if isLong {
            text.append(hexadecimal: tailHigh)
            text.append(hexadecimal: tailLow)
        }
        guard partCount > 0 else { return }
        text.append(UInt8(ascii: "-"))
        text.append(UInt64(partCount))
    }

    /// Reads exactly what `writeUnquoted` writes; `nil` for a tag that none of ours can equal.
    package init?(unquoted text: some StringProtocol) {
        let bytes = Array(text.utf8)
        let end = bytes.count >= 64 ? 64 : 32
        guard bytes.count >= end, !bytes[..<end].contains(where: { (UInt8(ascii: "A")...UInt8(ascii: "F")).contains($0) }),
            let digest = Hexadecimal.decode(bytes.span.extracting(first: end))
        else { return nil }
        var partCount: UInt16 = 0
        if bytes.count > end {
            let digits = bytes[(end + 1)...]
            guard bytes[end] == UInt8(ascii: "-"), let first = digits.first, first != UInt8(ascii: "0"),
                digits.allSatisfy({ (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }),
                let count = UInt16(String(decoding: digits, as: UTF8.self))
            else { return nil }
            partCount = count
        }
        self = end == 32 ? EntityTag(md5: digest, partCount: partCount) : EntityTag(digest: digest, partCount: partCount)
    }
}

extension ETagMatch {
    /// One tag as clients give it, in quotes or (as many do) without.
    package init(text: some StringProtocol) {
        var tag = Substring(text)
        if tag.count >= 2, tag.first == "\"", tag.last == "\"" { tag = tag.dropFirst().dropLast() }
        self = EntityTag(unquoted: tag).map { .tag($0) } ?? .foreign
    }

    /// The list of an `If-Match` or `If-None-Match` header (RFC 9110, section 13.1).
    ///
    /// - Parameter weak: whether a weak tag (`W/"…"`) compares by its value, as in `If-None-Match`; with the strong
    ///   comparison of `If-Match` it never matches.
    package static func list(_ values: [String], weak: Bool) -> [ETagMatch] {
        var matches: [ETagMatch] = []
        var (hasAny, hasForeign) = (false, false)
        for value in values {
            var rest = value[...]
            while !rest.isEmpty {
                let item = rest.prefix { $0 != "," }
                rest = rest[item.endIndex...].dropFirst()
                guard let match = ETagMatch(item: item.trimmed, weak: weak) else { continue }
                // These take two bytes to write and forty to keep, and repeating them changes nothing.
                if match == .any, exchange(&hasAny, with: true) { continue }
                if match == .foreign, exchange(&hasForeign, with: true) { continue }
                matches.append(match)
            }
        }
        return matches
    }

    private init?(item: Substring, weak: Bool) {
        if item.isEmpty { return nil }
        if item.hasPrefix("W/") {
            self = weak ? ETagMatch(text: item.dropFirst(2)) : .foreign
        } else {
            self = item == "*" ? .any : ETagMatch(text: item)
        }
    }

    /// Whether the condition names this tag.
    package func matches(_ etag: EntityTag) -> Bool {
        switch self {
        case .any: true
        case .tag(let tag): tag == etag
        case .foreign: false
        }
    }
}

extension StringProtocol {
    /// Without spaces and tabs at both ends (the optional whitespace of RFC 9110).
    package var trimmed: SubSequence {
        let isBlank: (Character) -> Bool = { $0 == " " || $0 == "\t" }
        guard let first = firstIndex(where: { !isBlank($0) }), let last = lastIndex(where: { !isBlank($0) }) else {
            return self[startIndex..<startIndex]
        }
        return self[first...last]
    }
}
