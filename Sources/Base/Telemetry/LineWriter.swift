import Glibc
import Synchronization

/// Writes whole lines to a file descriptor, from any thread.
///
/// A line is one `write` under a lock, so that lines of several threads never mix, and none is lost when the process is killed
/// the moment after. Where the reader is gone or the disk is full, lines are dropped: a log must not stop a server.
package final class LineWriter: Sendable {
    package static let standardOutput = LineWriter(descriptor: STDOUT_FILENO)
    package static let standardError = LineWriter()

    private let descriptor: Int32
    /// A full disk has left half a line, which must not spoil the next one.
    private let isTorn = Mutex(false)

    /// - Parameter descriptor: stays open for as long as the writer; standard error by default.
    package init(descriptor: Int32 = STDERR_FILENO) { self.descriptor = descriptor }

    /// Writes the text and a line feed at once, without a buffer.
    package func write(_ text: String) { write(line: Array("\(text)\n".utf8)) }

    /// - Parameter line: with its line feed.
    /// - Returns: whether all of it was written.
    @discardableResult
    package func write(line: [UInt8]) -> Bool {
        isTorn.withLock { isTorn in
            let bytes: [UInt8] = isTorn ? [0x0A] + line : line
            var rest = bytes[...]
            while !rest.isEmpty {
                // The system call reads the bytes of the slice, no more.
                let count = unsafe rest.withUnsafeBytes { unsafe Glibc.write(descriptor, $0.baseAddress, $0.count) }
                if count > 0 {
                    rest = rest.dropFirst(count)
                    isTorn = !rest.isEmpty
                } else if count < 0, errno == EAGAIN, rest.count < bytes.count {
                    // Somebody has made the stream non-blocking, and a long line has filled it.
                    var request = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
                    _ = unsafe poll(&request, 1, -1)
                } else if count == 0 || errno != EINTR {
                    return false
                }
            }
            return true
        }
    }
}
