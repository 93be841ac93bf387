import Backup
import FileAccess
import Glibc

/// Takes a snapshot from front to back. A file or an object gets its name only in `finish`, and never replaces another.
package protocol SnapshotOutput {
    /// Lets a node recognize an upload to its own cluster. Nil unless the output is an S3 object.
    var uploadMark: String? { get }
    /// What the operator should know after `finish`.
    var warning: String? { get }
    /// Before the first write.
    mutating func expect(_ byteCount: UInt64) throws
    mutating func write(_ bytes: [UInt8]) async throws
    mutating func finish() async throws
    /// Removes what was written, even in a cancelled task. - Throws: what remains.
    func abandon() async throws
}

extension SnapshotOutput {
    package var warning: String? { nil }
}

extension SnapshotLocation {
    /// Fails now if the location cannot be written, before a node does any work.
    package func makeOutput(s3: S3Options, partByteCount: Int) async throws -> any SnapshotOutput {
        switch self {
        case .standard:
            if isatty(STDOUT_FILENO) == 1 {
                throw TransferError(.usage, "Standard output is a terminal. Redirect it, or pass a file to --to.")
            }
            return PipeOutput()
        case .file(let path): return try FileOutput(path)
        case .object(let bucket, let key):
            return try await ObjectOutput(s3.file(bucket: bucket, key: key), name: "\(self)", partByteCount: partByteCount)
        }
    }
}

private struct PipeOutput: SnapshotOutput {
    let descriptor = Descriptor(STDOUT_FILENO, name: "standard output")
    let uploadMark: String? = nil

    func expect(_ byteCount: UInt64) {}
    func write(_ bytes: [UInt8]) async throws { try await descriptor.write(bytes) }
    func abandon() {}

    func finish() throws {
        do { try descriptor.synchronizeIfFile() } catch {
            if (error as? FileSystemError)?.isUnsupported != true { throw TransferError(.mayBeStored, "\(error)") }
        }
    }
}

private struct FileOutput: SnapshotOutput {
    let uploadMark: String? = nil
    private let directory: String
    private let writer: BackupWriter

    init(_ path: String) throws {
        let fileSystem = POSIXFileSystem()
        let directory = path.lastIndex(of: "/").map { String(path[...$0]) } ?? "."
        if try fileSystem.exists(path) { throw BackupError.exists(path: path) }
        guard (try? fileSystem.status(directory).isDirectory) == true else {
            throw TransferError(.usage, "There is no directory \(directory).")
        }
        self.directory = directory
        writer = try BackupWriter(path, in: directory, fileSystem: fileSystem)
    }

    func expect(_ byteCount: UInt64) throws { try BackupError.requireSpace(byteCount, at: directory, POSIXFileSystem()) }
    func write(_ bytes: [UInt8]) throws { try writer.write(bytes) }
    func finish() throws { try writer.finish { (_: OpenedBackup) throws(BackupError) in } }
    func abandon() { writer.abandon() }
}
