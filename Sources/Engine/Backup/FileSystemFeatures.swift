package import FileAccess
import Glibc

extension FileSystemError {
    /// Of a sync or a question about free space: the file system does not have the call, so nothing has gone wrong.
    package var isUnsupported: Bool { [EINVAL, ENOSYS, ENOTSUP].contains(number) }
}

extension FileSystem {
    /// Nil if the file system does not know. FUSE then reports a size of zero, which a full disk does not.
    func knownAvailableByteCount(at path: String) throws(FileSystemError) -> UInt64? {
        do throws(FileSystemError) {
            let count = try availableByteCount(at: path)
            var volume = statvfs()
            let hasNoSize = unsafe count == 0 && statvfs(path, &volume) == 0 && volume.f_blocks == 0
            return hasNoSize ? nil : count
        } catch {
            guard error.isUnsupported else { throw error }
            return nil
        }
    }
}
