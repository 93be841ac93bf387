import FileAccess
import Glibc

/// What a name in a folder stands for. It changes when a file is written or replaced.
struct FileStamp: Equatable, Sendable {
    let isRegular: Bool
    let inode: UInt64
    let byteCount: UInt64
    let modifiedSeconds: Int
    let modifiedNanoseconds: Int

    /// Some file systems keep only whole seconds.
    func wasModified(atMilliseconds time: UInt64) -> Bool {
        modifiedSeconds == time / 1000 && (modifiedNanoseconds == 0 || modifiedNanoseconds == time % 1000 * 1_000_000)
    }
}

/// An open directory. Every call takes one name and follows no symbolic link, so none can leave it, even if another process swaps
/// a folder for a link meanwhile. All calls block.
///
/// A backup has every account's data, so only the operator can read what is created here.
final class Folder: Sendable {
    private let descriptor: Int32
    private let path: String

    private init(_ descriptor: Int32, path: String) { (self.descriptor, self.path) = (descriptor, path) }

    deinit { close(descriptor) }

    /// The operator has chosen this path, so it may have links. - Returns: nil if it is missing and not to be created.
    static func root(_ path: String, creates: Bool) throws -> Folder? {
        if creates, unsafe access(path, F_OK) != 0 {
            try POSIXFileSystem().makeDirectories(path)
            _ = unsafe chmod(path, 0o700)
        }
        let descriptor = unsafe open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        if descriptor < 0, errno == ENOENT, !creates { return nil }
        guard descriptor >= 0 else { throw FileSystemError(number: errno, operation: "open", path: path) }
        let folder = Folder(descriptor, path: path)
        // Two runs would use the same names for their unfinished files.
        if creates, flock(descriptor, LOCK_EX | LOCK_NB) != 0, errno == EWOULDBLOCK {
            throw ExtractionRefusal("Another extraction is writing to \(path).")
        }
        return folder
    }

    /// - Returns: nil if it is missing and not to be created.
    func folder(_ names: [String], creates: Bool) throws -> Folder? {
        var folder = self
        for name in names {
            if creates, unsafe mkdirat(folder.descriptor, name, 0o700) != 0, errno != EEXIST {
                throw folder.error("mkdir", name)
            }
            let next = unsafe openat(folder.descriptor, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
            if next < 0, errno == ENOENT, !creates { return nil }
            if next < 0, errno == ENOTDIR || errno == ELOOP {
                throw ExtractionRefusal("\(folder.path)/\(name) is a file or a symbolic link, not a folder")
            }
            guard next >= 0 else { throw folder.error("open", name) }
            folder = Folder(next, path: "\(folder.path)/\(name)")
        }
        return folder
    }

    /// - Returns: nil if there is nothing of that name.
    func stamp(of name: String) throws -> FileStamp? {
        var status = stat()
        guard unsafe fstatat(descriptor, name, &status, AT_SYMLINK_NOFOLLOW) == 0 else {
            if errno == ENOENT { return nil }
            throw error("stat", name)
        }
        return FileStamp(
            isRegular: status.st_mode & S_IFMT == S_IFREG, inode: UInt64(status.st_ino), byteCount: UInt64(status.st_size),
            modifiedSeconds: status.st_mtim.tv_sec, modifiedNanoseconds: status.st_mtim.tv_nsec)
    }

    private func error(_ operation: String, _ name: String) -> FileSystemError {
        let number = errno
        return FileSystemError(number: number, operation: operation, path: "\(path)/\(name)")
    }

    /// A file under a temporary name.
    final class PartialFile: Sendable {
        private let folder: Folder
        private let name: String
        private let descriptor: Int32

        init(_ name: String, in folder: Folder) throws {
            (self.folder, self.name) = (folder, name)
            _ = unsafe unlinkat(folder.descriptor, name, 0)
            descriptor = unsafe openat(folder.descriptor, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
            guard descriptor >= 0 else { throw folder.error("create", name) }
        }

        deinit { if descriptor >= 0 { close(descriptor) } }

        func remove() { _ = unsafe unlinkat(folder.descriptor, name, 0) }

        func append(_ bytes: [UInt8]) throws {
            var rest = bytes[...]
            while !rest.isEmpty {
                let count = unsafe rest.withUnsafeBytes { unsafe write(descriptor, $0.baseAddress, $0.count) }
                guard count >= 0 || errno == EINTR else { throw folder.error("write", name) }
                rest.removeFirst(max(0, count))
            }
        }

        /// Makes it durable, and gives it its name unless that stands for something other than `expected` by now.
        /// - Returns: whether it has.
        func finish(as final: String, modifiedMilliseconds: UInt64, over expected: FileStamp?) throws -> Bool {
            defer { remove() }
            let time = timespec(tv_sec: Int(modifiedMilliseconds / 1000), tv_nsec: Int(modifiedMilliseconds % 1000) * 1_000_000)
            _ = unsafe futimens(descriptor, [time, time])
            guard fsync(descriptor) == 0 else { throw folder.error("fsync", name) }
            // A link never replaces anything. Not every file system has links.
            if expected == nil, unsafe linkat(folder.descriptor, name, folder.descriptor, final, 0) == 0 { return true }
            guard try folder.stamp(of: final) == expected else { return false }
            guard unsafe renameat(folder.descriptor, name, folder.descriptor, final) == 0 else {
                throw folder.error("rename", final)
            }
            return true
        }
    }
}
