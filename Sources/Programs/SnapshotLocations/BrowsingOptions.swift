import ArgumentParser
package import Backup
import Engines
import FileAccess
import Foundation
import NIOCore
import S3Requests
import Synchronization

/// Where `snapshot list` and `snapshot extract` find a backup.
package struct BrowsingOptions: ParsableArguments, Sendable {
    private static let pieceByteCount: UInt64 = 128 << 10

    @Option(
        name: [.customLong("from"), .customLong("path")],
        help: ArgumentHelp("The snapshot: a file or s3://bucket/key.", valueName: "location"))
    var source: String

    @Option(help: ArgumentHelp("The full snapshot that a differential one builds on.", valueName: "location"))
    var base: String?

    @Option(
        help: ArgumentHelp("Unpack the metadata here. Default: $TMPDIR or /tmp, or else next to the file.", valueName: "dir"))
    var tempDir: String?

    @OptionGroup var s3: S3Options

    package init() {}

    /// - Throws: `TransferError`, `BackupError`, or what `body` throws.
    package func browse<Value>(_ body: (BrowsedBackup) async throws -> Value) async throws -> Value {
        let location = try SnapshotLocation(source)
        let file = try await open(location)
        var full: RangedBackup?
        if let base { full = try await open(try SnapshotLocation(base)) }
        var usual = [ProcessInfo.processInfo.environment["TMPDIR"] ?? "/tmp"]
        if case .file(let path) = location { usual.append(URL(fileURLWithPath: path).deletingLastPathComponent().path) }
        return try await BrowsedBackup.browse(file, base: full, unpackingIn: tempDir.map { [$0] } ?? usual, body)
    }

    private func open(_ location: SnapshotLocation) async throws -> RangedBackup {
        let noPipe = TransferError(.usage, "This command reads only parts of a snapshot, so it needs a file or S3, not a pipe.")
        switch location {
        case .standard: throw noPipe
        case .file(let path):
            var status = stat()
            if unsafe stat(path, &status) == 0, ![S_IFREG, S_IFDIR].contains(status.st_mode & S_IFMT) { throw noPipe }
            let file: any File
            let byteCount: UInt64
            do {
                byteCount = try OpenedBackup(opening: path, fileSystem: POSIXFileSystem()).header.fileByteCount
                file = try POSIXFileSystem().open(path, .read)
            } catch let error as BackupError where error.isOfFile { throw error } catch {
                throw TransferError(.unreadable, "\(error)")
            }
            return try await RangedBackup(path, byteCount: byteCount) { Self.feed($0, of: file) }
        case .object(let bucket, let key):
            if key.isEmpty || key.hasSuffix("/") {
                throw TransferError(.usage, "\(location) is a prefix. Add the name of one snapshot; `aws s3 ls` lists them.")
            }
            let file = try await s3.file(bucket: bucket, key: key)
            let byteCount: UInt64
            do { byteCount = try await file.byteCount() } catch { throw file.unreadable("\(location)", error) }
            return try await RangedBackup("\(location)", byteCount: byteCount) { range in
                let stream = try await file.download(range)
                return { try await stream.next().map { Array(buffer: $0) } }
            }
        }
    }

    private static func feed(_ range: Range<UInt64>, of file: any File) -> BackupFeed {
        let position = Atomic(range.lowerBound)
        return {
            let offset = position.load(ordering: .relaxed)
            let count = Int(min(range.upperBound - offset, pieceByteCount))
            let bytes = try await Descriptor.blocking { try file.readBytes(at: offset, byteCount: count) }
            position.add(UInt64(bytes.count), ordering: .relaxed)
            return bytes.isEmpty ? nil : bytes
        }
    }
}
