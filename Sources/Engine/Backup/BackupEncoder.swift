import BodyIdentity
import Checksum
import Engines
import FileAccess
import MetadataState
import NIOPosix
import ObjectDataStore
import Synchronization

/// Takes the pieces of a backup in order. The next piece waits until it returns. It must throw if its task is cancelled.
package typealias BackupSink = @Sendable ([UInt8]) async throws -> Void

/// Produces the sections of a backup in sequence and at a limited rate. It holds one chunk at a time.
final class BackupEncoder: Sendable {
    enum Target: Sendable {
        case file(BackupWriter)
        case stream(BackupSink)
    }

    /// Other requests to the disk wait for no more than this. A multiple of a body's block.
    static let chunkByteCount = 2 * BodyFormat.blockByteCount

    private let target: Target
    private let source: BackupSource
    private let pace: ByteRateLimiter
    private let threads: NIOThreadPool
    private let progress: @Sendable (UInt64) -> Void
    private let digest = Mutex(BackupDigest())

    /// - Parameter progress: is given the number of bytes written so far.
    init(
        to target: Target, from source: BackupSource, pace: ByteRateLimiter, threads: NIOThreadPool,
        progress: @escaping @Sendable (UInt64) -> Void
    ) {
        (self.target, self.source, self.pace, self.threads) = (target, source, pace, threads)
        self.progress = progress
    }

    /// For the caller to write.
    var end: BackupEnd { digest.withLock { $0.end } }

    /// The header, and the store's files in that directory.
    func writeState(_ header: BackupHeader, in directory: String) async throws(BackupError) {
        try await emit(header.encode()) {}
        for file in header.files { try await copy("\(directory)/\(file.name)", byteCount: file.byteCount) }
    }

    /// - Parameter fetched: its chunks, if they have been read already.
    func write(_ body: StoredBody, from copy: OutsideCopy?, fetched: [[UInt8]]?) async throws(BackupError) {
        var head: [UInt8] = []
        for number in [body.id.origin, body.id.sequence, body.length] { head.appendLittleEndian(number) }
        head.appendLittleEndian(BackupFormat.checksum(head))
        try await emit(head) {}
        var checksums: [UInt32] = []
        func append(_ bytes: [UInt8]) async throws(BackupError) {
            let first = UInt64(checksums.count)
            checksums += try await emit(bytes) { BodyFormat.blockChecksums(bytes, id: body.id, firstBlock: first) }
            try await pace.spendOrStop(bytes.count)
        }
        if let fetched {
            for bytes in fetched { try await append(bytes) }
        } else {
            try await source.read(body, from: copy, chunkByteCount: Self.chunkByteCount) { bytes, _ async throws(BackupError) in
                try await append(bytes)
            }
        }
        try await emit(checksums: checksums + [BodyFormat.tableChecksum(checksums)])
    }

    private func copy(_ path: String, byteCount: UInt64) async throws(BackupError) {
        let file = try await BackupError.blocking(on: threads) { [source] () throws(BackupError) in
            try BackupError.files { () throws(FileSystemError) in try source.fileSystem.open(path, .read) }
        }
        var checksum: UInt32 = 0
        for offset in stride(from: 0, to: byteCount, by: Self.chunkByteCount) {
            let (count, seed) = (Int(min(byteCount - offset, UInt64(Self.chunkByteCount))), checksum)
            let bytes = try await BackupError.blocking(on: threads) { () throws(BackupError) in
                try BackupError.files { () throws(FileSystemError) in try file.readBytes(at: offset, byteCount: count) }
            }
            guard bytes.count == count else { throw .damaged(path: path, reason: "it was truncated") }
            checksum = try await emit(bytes) { unsafe bytes.withUnsafeBytes { unsafe CRC32C.checksum($0, seed: seed) } }
            try await pace.spendOrStop(count)
        }
        try await emit(checksums: [checksum])
    }

    private func emit(checksums: [UInt32]) async throws(BackupError) {
        var bytes: [UInt8] = []
        for checksum in checksums { bytes.appendLittleEndian(checksum) }
        try await emit(bytes) {}
    }

    /// - Parameter work: runs on the same visit to the thread.
    private func emit<Value: Sendable>(
        _ bytes: [UInt8], _ work: @escaping @Sendable () -> Value
    ) async throws(BackupError) -> Value {
        let value = try await BackupError.blocking(on: threads) { [self] () throws(BackupError) -> Value in
            digest.withLock { $0.update(bytes[...]) }
            if case .file(let writer) = target { try writer.write(bytes) }
            return work()
        }
        if case .stream(let sink) = target { try await Self.send(bytes, to: sink) }
        progress(digest.withLock { $0.byteCount })
        return value
    }

    static func send(_ bytes: [UInt8], to sink: BackupSink) async throws(BackupError) {
        do { try await sink(bytes) } catch {
            if Task.isCancelled { throw .stopped }
            throw .transfer(reason: "the backup could not be sent: \(error)")
        }
    }
}
