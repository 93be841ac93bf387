package import Backup
import Engines
import FileAccess
import Glibc
import NIOCore
import S3Requests
import Synchronization

/// A snapshot whose header has been read. The rest can be read once, through `opened` or with `copy`.
package struct SnapshotInput: Sendable {
    /// Keeps what is read for the header, since a pipe cannot be rewound.
    private final class Beginning: Sendable {
        let bytes = Mutex<[UInt8]?>([])
    }

    package let name: String
    package let opened: OpenedBackup
    private let beginning: [UInt8]
    private let feed: BackupFeed
    private let hasKnownLength: Bool

    /// - Throws: `TransferError`, `BackupError`.
    package init(_ location: SnapshotLocation, s3: S3Options, meter: TransferMeter? = nil) async throws {
        let name = location == .standard ? "standard input" : "\(location)"
        let (source, byteCount) = try await Self.open(location, name, s3)
        let kept = Beginning()
        let feed: BackupFeed = {
            guard let bytes = try await source() else { return nil }
            kept.bytes.withLock { $0?.append(contentsOf: bytes) }
            meter?.count(bytes.count)
            return bytes
        }
        let opened: OpenedBackup
        if case .file(let path) = location, byteCount != nil {
            opened = try OpenedBackup(opening: path, fileSystem: POSIXFileSystem())
        } else {
            opened = try await OpenedBackup(reading: name, from: feed)
        }
        let expected = opened.header.fileByteCount
        if let byteCount, byteCount < expected {
            throw BackupError.cutShort(path: name, byteCount: byteCount, expected: expected)
        }
        meter?.expect(expected)
        (self.name, self.opened) = (name, opened)
        self.feed = feed
        hasKnownLength = byteCount != nil
        beginning = kept.bytes.withLock { $0.take() } ?? []
    }

    /// Opens what a restore needs, and refuses a wrong pair.
    package static func pair(
        _ text: String, base: String?, s3: S3Options, meter: TransferMeter
    ) async throws -> (file: SnapshotInput, base: SnapshotInput?) {
        if text == "-", base == "-" { throw TransferError.twoPipes }
        let file = try await SnapshotInput(SnapshotLocation(text), s3: s3, meter: meter)
        var full: SnapshotInput?
        if let base { full = try await SnapshotInput(SnapshotLocation(base), s3: s3, meter: meter) }
        try file.opened.requirePair(with: full?.opened)
        return (file, full)
    }

    /// For a differential snapshot, which is useless if its base broke off. A pipe shows that only at its end.
    package func readAsBase(verifying: Bool) async throws -> BackupBase {
        let base = try BackupBase(of: opened)
        if hasKnownLength, !verifying { return base }
        var check = BackupStreamCheck(name: name)
        try await copy { try check.update($0) }
        return base
    }

    /// Passes on the last bytes only if the input has exactly the length that its header gives.
    package func copy(to write: ([UInt8]) async throws -> Void) async throws {
        let expected = opened.header.fileByteCount
        var (held, count) = (beginning, UInt64(beginning.count))
        while count <= expected, let bytes = try await feed() {
            if bytes.isEmpty { continue }
            if count < expected { try await write(held) }
            (held, count) = (bytes, count + UInt64(bytes.count))
        }
        if count < expected { throw BackupError.cutShort(path: name, byteCount: count, expected: expected) }
        if count > expected { throw BackupError.damaged(path: name, reason: "it has trailing bytes") }
        try await write(held)
    }

    private static func open(
        _ location: SnapshotLocation, _ name: String, _ s3: S3Options
    ) async throws -> (BackupFeed, byteCount: UInt64?) {
        let descriptor: Descriptor
        switch location {
        case .standard:
            if isatty(STDIN_FILENO) == 1 { throw TransferError(.usage, "Standard input is a terminal, not a snapshot.") }
            descriptor = Descriptor(STDIN_FILENO, name: name)
        case .file(let path):
            do { descriptor = try await Descriptor.reading(path) } catch { throw TransferError(.unreadable, "\(error)") }
        case .object(let bucket, let key):
            if key.isEmpty || key.hasSuffix("/") {
                throw TransferError(.usage, "\(name) is a prefix. Add the name of one snapshot; `aws s3 ls` lists them.")
            }
            let file = try await s3.file(bucket: bucket, key: key)
            do {
                let (stream, byteCount) = try await file.download()
                let feed: BackupFeed = { try await stream.next().map { Array(buffer: $0) } }
                return (feed, byteCount)
            } catch { throw file.unreadable(name, error) }
        }
        let feed: BackupFeed = { try await descriptor.read() }
        return (feed, descriptor.byteCount)
    }
}
