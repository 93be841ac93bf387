import Glibc

/// A file that a person wrote, read whole.
///
/// Unsafe are the calls of the system: they get a path that ends, and as many bytes as the chunk has.
struct TextFile {
    var bytes: [UInt8]

    /// - Throws: why not, to be read after the file's name.
    init(_ path: String, byteCountMax: Int) throws(ValueProblem) {
        let descriptor = unsafe open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw ValueProblem("cannot be opened: \(Self.reason)") }
        defer { close(descriptor) }
        bytes = []
        var chunk = [UInt8](repeating: 0, count: 64 << 10)
        while true {
            let count = unsafe read(descriptor, &chunk, chunk.count)
            if count < 0 && errno == EINTR { continue }
            guard count >= 0 else { throw ValueProblem("cannot be read: \(Self.reason)") }
            guard count > 0 else { return }
            bytes += chunk[..<count]
            guard bytes.count <= byteCountMax else {
                throw ValueProblem("is larger than \(byteCountMax) bytes; is it the right file?")
            }
        }
    }

    /// Of the last call that failed, in the words of the system.
    static var reason: String { unsafe String(cString: strerror(errno)) }
}
