import Checksum
import Engines
import FileAccess
import KeyValueStore
import MetadataState
import NIOPosix
import Synchronization

/// The store of a backup in a temporary directory. Each file has matched its checksum before RocksDB sees it.
///
/// The blob files hold the content of small objects, and can be most of a store. One is fetched only when a read needs it.
final class UnpackedStore: Sendable {
    typealias Reader = MetadataReader<RocksDBSnapshot>

    private struct Blob {
        let range: Range<UInt64>
        var fetch: Task<Result<Void, BackupError>, Never>?
    }

    /// Enough for the filter and the index of the few tables that a walk in key order is in.
    private static let cacheByteCount = 8 << 20
    private static let pieceByteCount = 256 << 10

    let file: RangedBackup
    private let directory: String
    private let store: RocksDBStore
    private let blobs: Mutex<[String: Blob]>

    /// - Parameter directories: it is unpacked in the first of them that is writable and has the space.
    init(_ file: RangedBackup, in directories: [String]) async throws(BackupError) {
        var (tables, blobs) = ([(name: String, range: Range<UInt64>)](), [String: Blob]())
        var offset = UInt64(file.opened.headerByteCount)
        for part in file.header.files {
            let (name, range) = (part.name.text, offset..<offset + part.byteCount + UInt64(BackupFormat.checksumByteCount))
            if name.hasSuffix(".blob") { blobs[name] = Blob(range: range) } else { tables.append((name, range)) }
            offset = range.upperBound
        }
        let needed = tables.reduce(0) { $0 + UInt64($1.range.count) }
        let directory = try file.opened.makeScratch(in: directories, for: needed, POSIXFileSystem())
        do throws(BackupError) {
            for (name, range) in tables { try await Self.fetch(name, at: range, of: file, into: directory) }
            store = try await BackupError.blocking(on: .singleton) { () throws(BackupError) in
                try file.opened.readingState { () throws(BackupError) in
                    try ExportedState.open(directory, cacheByteCount: Self.cacheByteCount)
                }
            }
        } catch {
            try? POSIXFileSystem().removeAll(directory)
            throw error
        }
        (self.file, self.directory) = (file, directory)
        self.blobs = Mutex(blobs)
    }

    func remove() async {
        for fetch in blobs.withLock({ $0.values.compactMap(\.fetch) }) {
            fetch.cancel()
            _ = await fetch.value
        }
        store.close()
        try? POSIXFileSystem().removeAll(directory)
    }

    /// Runs `body` on a thread, and again after each blob file that it has missed.
    func read<Value: Sendable>(_ body: @escaping @Sendable (Reader) throws -> Value) async throws(BackupError) -> Value {
        var fetched: Set<String> = []
        while true {
            if Task.isCancelled { throw .stopped }
            let result = try await BackupError.blocking(on: .singleton) { [store] () throws(BackupError) in
                Result { try body(MetadataReader(store.makeSnapshot(), tier: .all)) }
            }
            do { return try result.get() } catch {
                // Only RocksDB's message says which file it could not open.
                let message = "\(error)"
                let missed = blobs.withLock { $0.keys.first { !fetched.contains($0) && message.contains("/\($0)") } }
                guard let missed else { throw .damaged(path: file.name, reason: "its state cannot be read (\(message))") }
                fetched.insert(missed)
                try await fetchBlob(missed)
            }
        }
    }

    /// Readers that miss the same file share one download, and its failure.
    private func fetchBlob(_ name: String) async throws(BackupError) {
        let fetch = blobs.withLock { blobs in
            if let blob = blobs[name], blob.fetch == nil {
                blobs[name]?.fetch = Task { [file, directory, range = blob.range] in
                    do throws(BackupError) { try await Self.fetch(name, at: range, of: file, into: directory) } catch {
                        return .failure(error)
                    }
                    return .success(())
                }
            }
            return blobs[name]?.fetch
        }
        let result = await withTaskCancellationHandler {
            await fetch?.value
        } onCancel: {
            fetch?.cancel()
        }
        try result?.get()
    }

    private static func fetch(_ name: String, at range: Range<UInt64>, of file: RangedBackup, into directory: String)
        async throws(BackupError)
    {
        let (fileSystem, partial) = (POSIXFileSystem(), "\(directory)/\(name).partial")
        let copy = try BackupError.files { () throws(FileSystemError) in try fileSystem.open(partial, .createNew) }
        let byteCount = range.count - BackupFormat.checksumByteCount
        var (stream, checksum) = (try await file.stream(range), UInt32(0))
        for offset in stride(from: 0, to: byteCount, by: pieceByteCount) {
            let bytes = try await stream.take(min(pieceByteCount, byteCount - offset))
            checksum = try await BackupError.blocking(on: .singleton) { [checksum] () throws(BackupError) in
                try BackupError.files { () throws(FileSystemError) in try copy.write(bytes, at: UInt64(offset)) }
                return unsafe bytes.withUnsafeBytes { unsafe CRC32C.checksum($0, seed: checksum) }
            }
        }
        guard try await stream.take(BackupFormat.checksumByteCount).uint32(at: 0) == checksum else {
            throw .damaged(path: file.name, reason: "\(name) in it fails its checksum")
        }
        try BackupError.files { () throws(FileSystemError) in try fileSystem.rename(partial, to: "\(directory)/\(name)") }
    }
}
