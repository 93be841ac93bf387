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
    /// The most that the end of a message takes.
    private static let endByteCountMax = 40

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
        bytes.appendFields(byteCountMax: 6) { $0.appendHead(field: 1, length: byteCount) }
        bytes.writeImmutableBuffer(fields)
        if let content { bytes.writeImmutableBuffer(content) }
    }

    /// Finishes a message that has all changes up to that position, and begins the next.
    package mutating func finish(at end: CommitPosition, history: UInt64) -> ByteBuffer {
        bytes.appendFields(byteCountMax: Self.endByteCountMax) { response in
            response.append(field: 2) { position in
                position.append(field: 1, number: history)
                position.append(field: 2, number: end.index)
                position.append(field: 3, number: UInt64(end.offset))
            }
            response.append(field: 3, number: end.endsEntry ? 0 : 1)
        }
        return exchange(&bytes, with: ByteBuffer())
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
