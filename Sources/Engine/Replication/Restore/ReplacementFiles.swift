import Backup
import BodyIdentity
import FileAccess
import Logging
import NIOPosix

/// Gets the file of a replacement of the state from this node's store, or from whichever peer has it.
struct ReplacementFiles: Sendable {
    private static let chunkByteCount = 1 << 20
    private static let retrySeconds = 2

    let source: BackupSource
    let threads: NIOThreadPool
    let logger: Logger

    /// Tries until it succeeds: whoever lacks it cannot go on.
    ///
    /// - Parameter onFailure: is told why an attempt has failed, and nil at the end.
    /// - Returns: false: the task was cancelled.
    func write(_ file: StoredBody, to path: String, onFailure: (BackupError?) -> Void) async -> Bool {
        defer { onFailure(nil) }
        while !Task.isCancelled {
            do throws(BackupError) {
                try await copy(file, to: path)
                return true
            } catch {
                onFailure(error)
                logger.warning(
                    "Waiting for the snapshot file to restore",
                    metadata: ["body": "\(file.id)", "error": "\(error)"])
            }
            try? await Task.sleep(for: .seconds(Self.retrySeconds))
        }
        return false
    }

    func copy(_ body: StoredBody, to path: String) async throws(BackupError) {
        let fileSystem = source.fileSystem
        let file = try await BackupError.blocking(on: threads) { [source] () throws(BackupError) in
            try BackupError.files { () throws(FileSystemError) in try fileSystem.removeAll(path) }
            // The file, and the store that is made of it.
            try BackupError.requireSpace(2 * body.length, at: source.keyValuePath, fileSystem)
            return try BackupError.files { () throws(FileSystemError) in try fileSystem.open(path, .createNew) }
        }
        try await source.read(body, chunkByteCount: Self.chunkByteCount) { bytes, offset async throws(BackupError) in
            try await BackupError.blocking(on: threads) { () throws(BackupError) in
                try BackupError.files { () throws(FileSystemError) in try file.write(bytes, at: offset) }
            }
        }
    }
}
