import Authorization
import GRPCServer
import MetadataState
import NIOCore
import SharedOperations
import SwiftProtobuf

/// A stretch of the change feed, encoded once for all whom it is told.
struct EncodedChanges: Sendable {
    /// A class: each watcher looks at each change, and should copy none.
    private final class Change: Sendable {
        let listed: ListedChange
        /// Its end in `bytes`; its beginning is that of the one before.
        let end: Int

        init(listed: ListedChange, end: Int) { (self.listed, self.end) = (listed, end) }

        var withoutTags: ListedChange {
            var listed = listed
            listed.record.tags = []
            return listed
        }

        func follows(_ position: CommitPosition?) -> Bool { position.map { $0 < listed.position } ?? true }
    }

    /// What a watcher is told of a change.
    enum Sight {
        case nothing, withoutTags, whole
    }

    let history: UInt64
    let end: CommitPosition
    let isLast: Bool
    private var changes: [Change] = []
    /// Messages with one change each: those of several, one behind the other, are a message with all of them.
    private var bytes = ByteBuffer()

    init(_ page: ListChangesPage) throws(GRPCStatus) {
        (history, end, isLast) = (page.history, page.end, page.isLast)
        changes.reserveCapacity(page.changes.count)
        for var change in page.changes {
            // `byteCount` would not count them.
            change.record.formerRules = nil
            bytes.writeBytes(try encode(change))
            changes.append(Change(listed: change, end: bytes.writerIndex))
        }
    }

    private func encode(_ change: ListedChange) throws(GRPCStatus) -> [UInt8] {
        try Self.encode(.with { $0.changes = [RPCChange(change, history: history)] })
    }

    private static func encode(_ message: RPCWatchResponse) throws(GRPCStatus) -> [UInt8] {
        do { return try message.serializedBytes() } catch { throw GRPCStatus.unencodable(error) }
    }

    var byteCount: Int { bytes.readableBytes }

    /// Only where the stretch ends, for a watcher that is about to wait.
    var withoutChanges: EncodedChanges {
        var empty = self
        (empty.changes, empty.bytes) = ([], ByteBuffer())
        return empty
    }

    /// Adds those behind a position that a watcher is to see to an unfinished message.
    /// - Returns: their number.
    func append(
        to message: inout ByteBuffer, after position: CommitPosition?, _ sight: (ChangeRecord) throws(GRPCStatus) -> Sight
    ) throws(GRPCStatus) -> Int {
        var count = 0
        // Whole changes that follow one another are copied together.
        var run = 0..<0
        func endRun(at end: Int) {
            if !run.isEmpty { message.writeBytes(bytes.readableBytesView[run]) }
            run = end..<end
        }
        for change in changes {
            switch change.follows(position) ? try sight(change.listed.record) : .nothing {
            case .nothing:
                endRun(at: change.end)
                continue
            case .whole: run = run.lowerBound..<change.end
            case .withoutTags:
                endRun(at: change.end)
                message.writeBytes(try encode(change.withoutTags))
            }
            count += 1
        }
        endRun(at: run.upperBound)
        return count
    }

    /// Finishes a message that has all changes up to that position, and leaves the buffer empty.
    func finish(_ message: inout ByteBuffer, at end: CommitPosition) throws(GRPCStatus) -> GRPCEncodedMessage {
        message.writeBytes(try Self.encode(.with { $0.end(at: end, history: history) }))
        return GRPCEncodedMessage(encoded: exchange(&message, with: ByteBuffer()))
    }

    /// The changes that `append` would add, for a watcher that encodes them itself.
    func visible(
        after position: CommitPosition?, _ sight: (ChangeRecord) throws(GRPCStatus) -> Sight
    ) throws(GRPCStatus) -> [ListedChange] {
        var visible: [ListedChange] = []
        for change in changes where change.follows(position) {
            switch try sight(change.listed.record) {
            case .nothing: break
            case .whole: visible.append(change.listed)
            case .withoutTags: visible.append(change.withoutTags)
            }
        }
        return visible
    }
}

extension RPCWatchResponse {
    mutating func end(at end: CommitPosition, history: UInt64) {
        position = RPCPosition(history: history, end)
        midTransaction = !end.endsEntry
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
