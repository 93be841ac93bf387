import FileAccess

/// Backups are written to FAT, SMB, NFS and FUSE, so each way to name a file has another behind it.
extension BackupWriter {
    private static let copyByteCount = 1 << 20
    /// Covers the end of a backup, which has the digest of all its bytes.
    private static let endingByteCount: UInt64 = 64

    /// - Throws: with the code `exists` if another file has the name.
    func publish() throws(FileSystemError) {
        let ending = try ending(of: temporaryPath)
        // NFS repeats a call whose answer is lost, and reports the failure of the repetition.
        var isPublished: Bool { (try? self.ending(of: path)) == ending }
        do throws(FileSystemError) { try fileSystem.link(temporaryPath, to: path) } catch {
            if !isPublished {
                // File systems without links say so with almost any error, even EIO.
                if error.code == .exists || error.code == .noSpace { throw error }
                // A rename replaces what it finds. An empty file must not hold the name meanwhile: a mounted bucket stores that
                // some time after it is closed, which can undo the rename.
                if try fileSystem.exists(path) {
                    throw FileSystemError(number: FileSystemError.Code.exists.number, operation: "rename", path: path)
                }
                if (try? fileSystem.rename(temporaryPath, to: path)) == nil, !isPublished {
                    try copy()
                    // Some file systems store a file only when it is closed, and an error of that is lost.
                    guard isPublished else {
                        try? fileSystem.unlink(path)
                        throw FileSystemError(number: FileSystemError.Code.io.number, operation: "copy", path: path)
                    }
                }
            }
        }
        // The backup is stored, even if the directory lets nothing be deleted.
        abandon()
    }

    private func ending(of path: String) throws(FileSystemError) -> [UInt8] {
        let file = try fileSystem.open(path, .read)
        let size = try file.byteCount()
        let count = min(size, Self.endingByteCount)
        return try file.readBytes(at: size - count, byteCount: Int(count))
    }

    private func copy() throws(FileSystemError) {
        let target = try fileSystem.open(path, .createNew)
        do throws(FileSystemError) {
            let source = try fileSystem.open(temporaryPath, .read)
            let size = try source.byteCount()
            for offset in stride(from: 0, to: size, by: Self.copyByteCount) {
                let bytes = try source.readBytes(at: offset, byteCount: min(Self.copyByteCount, Int(size - offset)))
                try target.write(bytes, at: offset)
            }
            do throws(FileSystemError) { try target.synchronize() } catch { if !error.isUnsupported { throw error } }
        } catch {
            try? fileSystem.unlink(path)
            throw error
        }
    }
}
