import Authorization
package import Engines
package import GRPCServer
package import MetadataState
package import NIOCore
import SharedOperations
import SwiftProtobuf

/// A `WatchResponse` that is put together from pieces which were encoded once for all watchers.
///
/// Encoded fields can simply follow one another (protobuf.dev/programming-guides/encoding), so only lengths and positions are
/// written here.
package struct WatchMessage {
    /// A field's number and wire type.
    private enum Tag {
        static let changes: UInt8 = 1 << 3 | 2, position: UInt8 = 2 << 3 | 2, midTransaction: UInt8 = 3 << 3
        // Of `Position`.
        static let history: UInt8 = 1 << 3, index: UInt8 = 2 << 3, offset: UInt8 = 3 << 3
    }

    /// The most that the end of a message takes.
    private static let endByteCountMax = 32

    private var bytes = ByteBuffer()

    package init() {}

    var byteCount: Int { bytes.readableBytes }

    /// - Parameter content: from `encode(_:)`.
    package mutating func append(_ change: FeedChange, history: UInt64, withTags: Bool, content: ByteBuffer?) throws(GRPCStatus)
    {
        func encode() throws(GRPCStatus) -> ByteBuffer {
            var message = RPCChange(change.listed, history: history)
            if !withTags { message.tags = [] }
            return try Self.encode(fields: message)
        }
        let fields = withTags ? try change.encoded(by: encode) : try encode()
        let byteCount = fields.readableBytes + (content?.readableBytes ?? 0)
        bytes.reserveCapacity(minimumWritableBytes: 6 + byteCount + Self.endByteCountMax)
        write(Tag.changes, UInt64(byteCount))
        bytes.writeImmutableBuffer(fields)
        if let content { bytes.writeImmutableBuffer(content) }
    }

    /// Finishes a message that has all changes up to that position, and begins the next.
    package mutating func finish(at end: CommitPosition, history: UInt64) -> ByteBuffer {
        write(Tag.position, 0)
        let start = bytes.writerIndex
        write(Tag.history, history)
        write(Tag.index, end.index)
        write(Tag.offset, UInt64(end.offset))
        bytes.setInteger(UInt8(bytes.writerIndex - start), at: start - 1)
        if !end.endsEntry { write(Tag.midTransaction, 1) }
        return exchange(&bytes, with: ByteBuffer())
    }

    /// A tag, and a number or a length as a varint.
    private mutating func write(_ tag: UInt8, _ number: UInt64) {
        bytes.writeInteger(tag)
        var rest = number
        while rest > 0x7F {
            bytes.writeInteger(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        bytes.writeInteger(UInt8(rest))
    }

    /// The field `content` of a change.
    package static func encode(_ content: RPCContent) throws(GRPCStatus) -> ByteBuffer {
        try encode(fields: .with { $0.content = content })
    }

    private static func encode(fields change: RPCChange) throws(GRPCStatus) -> ByteBuffer {
        do { return ByteBuffer(bytes: try change.serializedBytes() as [UInt8]) } catch { throw GRPCStatus.unencodable(error) }
    }
}

extension RPCChange {
    init(_ change: ListedChange, history: UInt64) {
        let record = change.record
        self.init()
        position = RPCPosition(history: history, change.position)
        kind = Kind(record.kind)
        timeMs = record.timestamp
        bucket = record.bucket
        key = String(decoding: record.key, as: UTF8.self)
        versionID = record.versionID?.text ?? ""
        if record.kind == .objectCreated { (size, etag) = (record.size, record.etag.unquoted) }
        tags = record.tags.map(RPCTag.init)
        actor = record.cause.actor
        revision = record.revision
        leaseEnded = record.cause.means == .lease
    }
}

extension RPCChange.Kind {
    init(_ kind: ChangeRecord.Kind) {
        self =
            switch kind {
            case .objectCreated: .objectCreated
            case .objectDeleted: .objectDeleted
            case .deleteMarkerCreated: .deleteMarkerCreated
            case .tagsChanged: .tagsChanged
            case .accessControlListChanged: .accessControlListChanged
            case .metadataChanged: .metadataChanged
            case .bucketCreated: .bucketCreated
            case .bucketDeleted: .bucketDeleted
            case .bucketChanged: .bucketChanged
            }
    }
}
