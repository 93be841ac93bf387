package import GRPCServer
package import MetadataState
package import NIOCore
import SharedOperations
import SwiftProtobuf

/// Turns a page into messages of `ListObjectsResponse`. It writes the wire format itself, because the generated types would make
/// two strings and a `Data` for each object, and then go over them twice.
package struct EncodedListing {
    package enum Stop {
        /// The caller must pass the next object's content to `appendNext`.
        case needsContent(SmallObject, key: [UInt8])
        /// The caller must `take` the message, and go on.
        case full
        /// The message has the rest of the page.
        case complete
    }

    /// The first byte of each field: its number, and 2 if a length follows.
    private enum Tag {
        static var objects: UInt8 { 1 << 3 | 2 }
        static var commonPrefixes: UInt8 { 2 << 3 | 2 }
        // Of `Entry`.
        static var key: UInt8 { 1 << 3 | 2 }
        static var etag: UInt8 { 2 << 3 | 2 }
        static var size: UInt8 { 3 << 3 }
        static var modified: UInt8 { 4 << 3 }
        static var revision: UInt8 { 5 << 3 }
        static var lease: UInt8 { 6 << 3 }
        static var content: UInt8 { 7 << 3 | 2 }
        // Of `Content`.
        static var data: UInt8 { 1 << 3 | 2 }
        static var external: UInt8 { 2 << 3 | 2 }
    }

    /// An entry without its key and its body, unless its numbers or its ETag are unusually long.
    private static var usualEntryByteCount: Int { 72 }

    private let page: ListObjectsPage
    private let showsBodies: Bool
    private let fullByteCount: Int
    /// The first object and the common prefixes that are in no message yet.
    private var next = 0
    private var folders: ArraySlice<[UInt8]>
    private var bytes: [UInt8] = []
    private var contentByteCount = 0

    /// - Parameter page: with stamps.
    /// - Parameter fullByteCount: a message ends once its bodies have this size.
    package init(_ page: ListObjectsPage, showsBodies: Bool, fullByteCount: Int) {
        (self.page, self.showsBodies, self.fullByteCount) = (page, showsBodies, fullByteCount)
        folders = page.commonPrefixes[...]
        let bodyByteCount = showsBodies ? min(page.bodyBytes.count, fullByteCount) : 0
        bytes.reserveCapacity(page.objects.keyByteCount + page.objects.count * Self.usualEntryByteCount + bodyByteCount)
    }

    package mutating func fill() -> Stop {
        let (count, bodyBytes) = (page.objects.count, page.bodyBytes)
        while next < count {
            if contentByteCount >= fullByteCount {
                // A client may resume after the greatest name of any message.
                let key = page.objects[next].key.bytes
                appendFolders(count: folders.prefix { $0.lexicographicallyPrecedes(key) }.count)
                return .full
            }
            switch showsBodies ? page.bodies[next] : .tooLarge {
            case .tooLarge: appendEntry(contentByteCount: nil)
            case .data(let range): appendEntry(Tag.data, bodyBytes.span.extracting(range))
            case .description(let range): appendEntry(Tag.external, bodyBytes.span.extracting(range))
            case .content(let index): return .needsContent(page.contents[index], key: page.objects[next].key.bytes)
            }
        }
        appendFolders(count: folders.count)
        return .complete
    }

    package mutating func appendNext(with content: RPCContent?) throws(GRPCStatus) {
        guard let content else { return appendEntry(contentByteCount: nil) }
        let encoded: [UInt8]
        do { encoded = try content.serializedBytes() } catch { throw GRPCStatus.unencodable(error) }
        appendEntry(contentByteCount: encoded.count)
        bytes.append(copying: encoded.span)
    }

    /// The message so far. The next one begins empty.
    package mutating func take() -> ByteBuffer {
        defer {
            bytes.removeAll(keepingCapacity: true)
            contentByteCount = 0
        }
        return ByteBuffer(bytes: bytes)
    }

    private mutating func appendEntry(_ tag: UInt8, _ body: Span<UInt8>) {
        let byteCount = Self.fieldByteCount(length: body.count)
        appendEntry(contentByteCount: byteCount)
        bytes.append(addingCapacity: byteCount) { $0.appendField(tag, body) }
    }

    /// Appends the next entry up to the bytes of its content, which must follow.
    private mutating func appendEntry(contentByteCount: Int?) {
        let (objects, stamp) = (page.objects, page.stamps[next])
        let (key, fields) = (objects.key(at: next), objects.fields(at: next))
        let etagByteCount = fields.etag.unquotedByteCount
        var byteCount = Self.fieldByteCount(length: key.count) + Self.fieldByteCount(length: etagByteCount)
        byteCount += Self.fieldByteCount(fields.size) + Self.fieldByteCount(fields.lastModifiedMilliseconds)
        byteCount += Self.fieldByteCount(stamp.revision) + Self.fieldByteCount(stamp.lease)
        if let contentByteCount { byteCount += Self.fieldByteCount(length: contentByteCount) }
        bytes.append(addingCapacity: Self.fieldByteCount(length: byteCount)) { entry in
            entry.appendHead(Tag.objects, UInt64(byteCount))
            entry.appendField(Tag.key, key)
            entry.appendHead(Tag.etag, UInt64(etagByteCount))
            fields.etag.writeUnquoted(to: &entry)
            entry.appendField(Tag.size, fields.size)
            entry.appendField(Tag.modified, fields.lastModifiedMilliseconds)
            entry.appendField(Tag.revision, stamp.revision)
            entry.appendField(Tag.lease, stamp.lease)
            if let contentByteCount { entry.appendHead(Tag.content, UInt64(contentByteCount)) }
        }
        self.contentByteCount += contentByteCount ?? 0
        next += 1
    }

    /// Keys, prefixes and delimiters are UTF-8, so a common prefix is too.
    private mutating func appendFolders(count: Int) {
        for folder in folders.prefix(count) {
            bytes.append(addingCapacity: Self.fieldByteCount(length: folder.count)) {
                $0.appendField(Tag.commonPrefixes, folder.span)
            }
        }
        folders.removeFirst(count)
    }

    private static func fieldByteCount(length: Int) -> Int { 1 + varintByteCount(UInt64(length)) + length }

    private static func fieldByteCount(_ number: UInt64) -> Int { number == 0 ? 0 : 1 + varintByteCount(number) }

    private static func varintByteCount(_ number: UInt64) -> Int { (70 - (number | 1).leadingZeroBitCount) / 7 }
}

extension EntityTag {
    fileprivate var unquotedByteCount: Int { (isLong ? 64 : 32) + (partCount == 0 ? 0 : 1 + String(partCount).utf8.count) }
}

extension OutputSpan<UInt8> {
    /// A tag and a varint.
    @inline(__always)
    fileprivate mutating func appendHead(_ tag: UInt8, _ number: UInt64) {
        append(tag)
        var rest = number
        while rest >= 0x80 {
            append(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        append(UInt8(truncatingIfNeeded: rest))
    }

    /// Proto3 leaves out a number that is 0.
    @inline(__always)
    fileprivate mutating func appendField(_ tag: UInt8, _ number: UInt64) {
        if number != 0 { appendHead(tag, number) }
    }

    @inline(__always)
    fileprivate mutating func appendField(_ tag: UInt8, _ bytes: Span<UInt8>) {
        appendHead(tag, UInt64(bytes.count))
        append(copying: bytes)
    }
}
