import Synchronization

/// A backup of which any range can be read, without the bytes before it.
package struct RangedBackup: Sendable {
    /// Begins to read a range that is not empty.
    package typealias Opening = @Sendable (Range<UInt64>) async throws -> BackupFeed

    /// Takes the bytes of one range in pieces of the caller's sizes.
    struct Stream: Sendable {
        fileprivate let name: String
        fileprivate let feed: BackupFeed
        fileprivate var unread: ArraySlice<UInt8> = []

        mutating func take(_ byteCount: Int) async throws(BackupError) -> [UInt8] {
            var bytes: [UInt8] = []
            bytes.reserveCapacity(byteCount)
            while true {
                let piece = unread.prefix(byteCount - bytes.count)
                bytes += piece
                unread.removeFirst(piece.count)
                if bytes.count == byteCount { return bytes }
                guard let next = try await RangedBackup.transferring(name, feed) else {
                    throw .transfer(reason: "\(name) has become shorter while it was being read")
                }
                unread = next[...]
            }
        }
    }

    /// Only its header has been read.
    package let opened: OpenedBackup
    private let opening: Opening

    package var name: String { opened.path }
    package var header: BackupHeader { opened.header }

    /// - Throws: as `OpenedBackup.init(reading:from:)`, and `.cutShort`.
    package init(_ name: String, byteCount: UInt64, opening: @escaping Opening) async throws(BackupError) {
        // The size of the header is not known yet, so each piece is as large as all before it.
        let end = Mutex<UInt64>(0)
        opened = try await OpenedBackup(reading: name) {
            let range = end.withLock { end in
                let start = end
                end = min(byteCount, max(4096, 2 * start))
                return start..<end
            }
            if range.isEmpty { return nil }
            var stream = Stream(name: name, feed: try await opening(range))
            return try await stream.take(range.count)
        }
        self.opening = opening
        let expected = opened.header.fileByteCount
        if byteCount < expected { throw .cutShort(path: name, byteCount: byteCount, expected: expected) }
        if byteCount > expected { throw .damaged(path: name, reason: "it has \(byteCount - expected) trailing bytes") }
    }

    func stream(_ range: Range<UInt64>) async throws(BackupError) -> Stream {
        guard range.upperBound <= header.fileByteCount else {
            throw .damaged(path: name, reason: "its sections extend past the end of the file")
        }
        return Stream(name: name, feed: try await Self.transferring(name) { try await opening(range) })
    }

    private static func transferring<Value>(_ name: String, _ work: () async throws -> Value) async throws(BackupError) -> Value
    {
        if Task.isCancelled { throw .stopped }
        do { return try await work() } catch {
            throw Task.isCancelled ? .stopped : .transfer(reason: "\(name) could not be read: \(error)")
        }
    }
}
