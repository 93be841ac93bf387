import Glibc
package import TextFormats

/// A file that a person has saved, read whole: a configuration, a policy, a secret, a key or a certificate. Reading blocks.
///
/// Unsafe are the calls of the system: they get a path that ends, and as many bytes as the chunk has.
package struct SavedFile {
    /// Why a file cannot be used, to be read after its name. Never has any of its content.
    package struct Problem: Error, Equatable, Sendable, CustomStringConvertible {
        package var description: String
        package var place: TextPlace?
    }

    package private(set) var bytes: [UInt8] = []

    /// For content that is already in memory, such as a file from an archive.
    package init(bytes: [UInt8]) { self.bytes = bytes }

    package init(_ path: String, byteCountMax: Int) throws(Problem) {
        let descriptor = unsafe open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw Problem(description: "cannot be opened: \(Self.systemReason)") }
        defer { close(descriptor) }
        try self.init(descriptor: descriptor, byteCountMax: byteCountMax)
    }

    /// Reads to the end, also of a pipe.
    package init(descriptor: Int32, byteCountMax: Int) throws(Problem) {
        var chunk = [UInt8](repeating: 0, count: 64 << 10)
        while true {
            let count = unsafe read(descriptor, &chunk, chunk.count)
            if count < 0 && errno == EINTR { continue }
            guard count >= 0 else { throw Problem(description: "cannot be read: \(Self.systemReason)") }
            guard count > 0 else { return }
            bytes += chunk[..<count]
            guard bytes.count <= byteCountMax else {
                throw Problem(description: "is larger than \(byteCountMax) bytes; is it the right file?")
            }
        }
    }

    /// A pipe or a terminal gives its content only once.
    package static func canBeReadAgain(_ path: String) -> Bool {
        var status = stat()
        return unsafe stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
    }

    /// Changes when a file is written, replaced or given other permissions, or when a link on its path gets another target.
    /// Empty if the file cannot be found.
    package static func stamp(_ path: String) -> [Int] {
        var status = stat()
        guard unsafe stat(path, &status) == 0 else { return [] }
        return [
            Int(truncatingIfNeeded: status.st_dev), Int(truncatingIfNeeded: status.st_ino), status.st_size,
            status.st_ctim.tv_sec, status.st_ctim.tv_nsec,
        ]
    }

    /// Of the last call that failed, in the words of the system.
    package static var systemReason: String { unsafe String(cString: strerror(errno)) }
}
