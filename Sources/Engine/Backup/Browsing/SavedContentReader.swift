import BodyIdentity
import Engines
import FileAccess
package import MetadataState
package import NIOCore
import ObjectDataStore

/// Reads the stored bytes of one version from a backup. No byte is handed out before its block has matched its checksum, which
/// also covers the body's id and the block's number.
///
/// Reading from front to back takes two requests for each body. It serves one caller at a time.
package actor SavedContentReader: ObjectBodyReader {
    private struct Position {
        let body: StoredBody
        let place: BrowsedBackup.Place
        var checksums: [UInt32] = []
        var stream: RangedBackup.Stream?
        /// What was read last, and where in the body it is.
        var bytes = ByteBuffer()
        var range: Range<UInt64> = 0..<0
    }

    private static let blockByteCount = UInt64(BodyFormat.blockByteCount)
    private static let outsideByteCount = 8 * blockByteCount

    private let content: ObjectContent
    private let backup: BrowsedBackup
    private let outside: BrowsedBackup.OutsideReading
    private var position: Position?
    /// The cause of the last failure, which the protocol's error cannot carry.
    package private(set) var failure: (any Error)?

    package init(_ content: ObjectContent, in backup: BrowsedBackup, outside: @escaping BrowsedBackup.OutsideReading) {
        (self.content, self.backup, self.outside) = (content, backup, outside)
    }

    package nonisolated var inlineBytes: ByteBuffer? { content.inlineBytes }

    package func read(at offset: UInt64, maxByteCount: Int) async throws(EngineError) -> ByteBuffer {
        guard offset < content.byteCount else { return ByteBuffer() }
        let segment = content.segment(at: offset)
        let start = offset - segment.start
        var bytes: ByteBuffer
        switch segment.place {
        case .inline(let first):
            bytes = content.inline
            bytes.moveReaderIndex(forwardBy: first + Int(start))
        case .stored(let body):
            do { bytes = try await read(body, at: start) } catch {
                failure = error
                throw EngineError(.corruption, "\(error)")
            }
        }
        return bytes.readSlice(length: min(maxByteCount, bytes.readableBytes, Int(segment.length - start))) ?? ByteBuffer()
    }

    private func read(_ body: StoredBody, at offset: UInt64) async throws -> ByteBuffer {
        // After a failure, the next read begins anew.
        var position: Position
        if let last = self.position.take(), last.body == body {
            position = last
        } else {
            position = Position(body: body, place: try await backup.place(of: body))
        }
        if !position.range.contains(offset) { try await move(&position, to: offset - offset % Self.blockByteCount) }
        self.position = position
        position.bytes.moveReaderIndex(forwardBy: Int(offset - position.range.lowerBound))
        return position.bytes
    }

    private func move(_ position: inout Position, to start: UInt64) async throws {
        let body = position.body
        let bytes: [UInt8]
        switch position.place {
        case .nowhere(let reason): throw BackupError.transfer(reason: reason)
        case .outside(let copy): bytes = try await outside(copy, body, start..<min(body.length, start + Self.outsideByteCount))
        case .file(let file, let section):
            let first = section + UInt64(BackupFormat.bodyHeadByteCount)
            if position.checksums.isEmpty { position.checksums = try await Self.checksums(of: body, at: first, in: file) }
            if position.stream == nil || start != position.range.upperBound {
                position.stream = try await file.stream(first + start..<first + body.length)
            }
            bytes = try await position.stream?.take(Int(min(Self.blockByteCount, body.length - start))) ?? []
            let block = start / Self.blockByteCount
            guard BodyFormat.blockChecksums(bytes, id: body.id, firstBlock: block) == [position.checksums[Int(block)]] else {
                throw BackupError.damaged(path: file.name, reason: "the body \(body.id) fails its checksum in block \(block)")
            }
        }
        (position.bytes, position.range) = (ByteBuffer(bytes: bytes), start..<start + UInt64(bytes.count))
    }

    /// A damaged one fails its block, so the table's own checksum is not needed.
    private static func checksums(of body: StoredBody, at first: UInt64, in file: RangedBackup) async throws -> [UInt32] {
        let byteCount = BackupFormat.checksumByteCount * Int(BodyFormat.blockCount(length: body.length))
        var stream = try await file.stream(first + body.length..<first + body.length + UInt64(byteCount))
        let table = try await stream.take(byteCount)
        return stride(from: 0, to: byteCount, by: BackupFormat.checksumByteCount).map { table.uint32(at: $0) }
    }
}
