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

    /// The numbers in metadata.proto.
    private enum Field {
        static var objects: UInt8 { 1 }
        static var commonPrefixes: UInt8 { 2 }
        // Of `Entry`.
        static var key: UInt8 { 1 }
        static var etag: UInt8 { 2 }
        static var size: UInt8 { 3 }
        static var modified: UInt8 { 4 }
        static var revision: UInt8 { 5 }
        static var lease: UInt8 { 6 }
        static var content: UInt8 { 7 }
        // Of `Content`.
        static var data: UInt8 { 1 }
        static var external: UInt8 { 2 }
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
            case .data(let range): appendEntry(Field.data, bodyBytes.span.extracting(range))
            case .description(let range): appendEntry(Field.external, bodyBytes.span.extracting(range))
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

    private mutating func appendEntry(_ field: UInt8, _ body: Span<UInt8>) {
        let byteCount = WireFormat.fieldByteCount(length: body.count)
        appendEntry(contentByteCount: byteCount)
        bytes.append(addingCapacity: byteCount) { $0.append(field: field, bytes: body) }
    }

    /// Appends the next entry up to the bytes of its content, which must follow.
    private mutating func appendEntry(contentByteCount: Int?) {
        let (objects, stamp) = (page.objects, page.stamps[next])
        let (key, fields) = (objects.key(at: next), objects.fields(at: next))
        let etagByteCount = fields.etag.unquotedByteCount
        var byteCount = WireFormat.fieldByteCount(length: key.count) + WireFormat.fieldByteCount(length: etagByteCount)
        byteCount += WireFormat.fieldByteCount(fields.size) + WireFormat.fieldByteCount(fields.lastModifiedMilliseconds)
        byteCount += WireFormat.fieldByteCount(stamp.revision) + WireFormat.fieldByteCount(stamp.lease)
        if let contentByteCount { byteCount += WireFormat.fieldByteCount(length: contentByteCount) }
        bytes.append(addingCapacity: WireFormat.fieldByteCount(length: byteCount)) { entry in
            entry.appendHead(field: Field.objects, length: byteCount)
            entry.append(field: Field.key, bytes: key)
            entry.appendHead(field: Field.etag, length: etagByteCount)
            fields.etag.writeUnquoted(to: &entry)
            entry.append(field: Field.size, number: fields.size)
            entry.append(field: Field.modified, number: fields.lastModifiedMilliseconds)
            entry.append(field: Field.revision, number: stamp.revision)
            entry.append(field: Field.lease, number: stamp.lease)
            if let contentByteCount { entry.appendHead(field: Field.content, length: contentByteCount) }
        }
        self.contentByteCount += contentByteCount ?? 0
        next += 1
    }

    /// Keys, prefixes and delimiters are UTF-8, so a common prefix is too.
    private mutating func appendFolders(count: Int) {
        for folder in folders.prefix(count) {
            bytes.append(addingCapacity: WireFormat.fieldByteCount(length: folder.count)) {
                $0.append(field: Field.commonPrefixes, bytes: folder.span)
            }
        }
        folders.removeFirst(count)
    }
}

extension EntityTag {
    fileprivate var unquotedByteCount: Int { (isLong ? 64 : 32) + (partCount == 0 ? 0 : 1 + String(partCount).utf8.count) }
}
