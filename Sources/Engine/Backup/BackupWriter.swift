package import FileAccess
import Synchronization

/// Writes a backup file front to back under a temporary name. Used by one thread at a time; all calls block.
package final class BackupWriter: Sendable {
    /// The disk is asked to begin writing after so much, so that nothing waits long behind it.
    private static let writebackByteCount: UInt64 = 256 << 10

    private struct Progress {
        var offset: UInt64 = 0
        var writtenBack: UInt64 = 0
    }

    let path: String
    let temporaryPath: String
    private let directory: String
    /// Nil once it is closed.
    private let file: Mutex<(any File)?>
    let fileSystem: any FileSystem
    private let progress = Mutex(Progress())

    /// - Throws: `.fileSystem`.
    package init(_ path: String, in directory: String, fileSystem: any FileSystem) throws(BackupError) {
        self.path = path
        self.directory = directory
        self.fileSystem = fileSystem
        let temporaryPath = "\(path).\(String(UInt64.random(in: .min ... .max), radix: 16)).partial"
        self.temporaryPath = temporaryPath
        file = Mutex(try BackupError.files { () throws(FileSystemError) in try fileSystem.open(temporaryPath, .createNew) })
    }

    package func write(_ bytes: [UInt8]) throws(BackupError) {
        guard let file = file.withLock({ $0 }) else { preconditionFailure("Nothing is written after `finish`") }
        let offset = progress.withLock { $0.offset }
        try BackupError.files { () throws(FileSystemError) in try file.write(bytes, at: offset) }
        let begun: (from: UInt64, byteCount: UInt64)? = progress.withLock { progress in
            progress.offset += UInt64(bytes.count)
            let waiting = progress.offset - progress.writtenBack
            guard waiting >= Self.writebackByteCount else { return nil }
            defer { progress.writtenBack = progress.offset }
            return (progress.writtenBack, waiting)
        }
        if let begun { file.startWriteback(from: begun.from, byteCount: begun.byteCount) }
    }

    /// Makes the file durable, has it checked, and then gives it its name, durably; never in the place of another one.
    ///
    /// - Throws: `.exists`, `.fileSystem`, and what `check` throws; the temporary file is for `abandon` then.
    package func finish(check: (OpenedBackup) throws(BackupError) -> Void) throws(BackupError) {
        // It is closed first, since some network file systems store, read or rename a file only then.
        do throws(FileSystemError) { try file.withLock { $0.take() }?.synchronize() } catch {
            if !error.isUnsupported { throw .fileSystem(error) }
        }
        try check(OpenedBackup(opening: temporaryPath, fileSystem: fileSystem))
        do throws(FileSystemError) { try publish() } catch {
            if error.code == .exists { throw .exists(path: path) }
            throw .fileSystem(error)
        }
        do throws(FileSystemError) { try fileSystem.synchronizeDirectory(directory) } catch {
            // A directory that may only be written to cannot be opened for this.
            if error.isUnsupported || error.code == .permission { return }
            // No one may find a file whose maker was told that it failed.
            try? fileSystem.unlink(path)
            throw .fileSystem(error)
        }
    }

    /// Removes what was written. What cannot be removed stays, under a name that says so.
    package func abandon() { try? fileSystem.unlink(temporaryPath) }
}
