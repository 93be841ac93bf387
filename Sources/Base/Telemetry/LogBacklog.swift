import Dispatch
import Glibc
import Synchronization

/// Keeps a slow reader of the log, such as journald or Docker, from stopping the threads that write to it.
///
/// While the reader keeps up, a line is written at once, so it survives a crash. Otherwise it waits here, in order, for a thread that
/// may block. Setting O_NONBLOCK instead would affect every process that shares the stream.
package final class LogBacklog: Sendable {
    private struct State {
        var lines: [[UInt8]] = []
        /// Includes those that the thread has taken but not yet written. The thread runs for as long as this is not zero.
        var byteCount = 0
        var droppedCount = 0
    }

    package static let standardError = LogBacklog(descriptor: STDERR_FILENO, byteCountMax: 16 << 20)
    /// After `2>&1`, two backlogs could both count on the stream's last room.
    package static let standardOutput: LogBacklog =
        isOutputShared ? standardError : LogBacklog(descriptor: STDOUT_FILENO, byteCountMax: 1 << 20)
    /// `PIPE_BUF`: a pipe that `poll` calls writable has room for this much.
    private static let directByteCountMax = 4096

    private let descriptor: Int32
    private let writer: LineWriter
    private let isFile: Bool
    private let byteCountMax: Int
    private let state = Mutex(State())
    private let thread = DispatchQueue(label: "log")

    package init(descriptor: Int32, byteCountMax: Int) {
        (self.descriptor, self.byteCountMax) = (descriptor, byteCountMax)
        writer = LineWriter(descriptor: descriptor)
        var status = stat()
        isFile = unsafe fstat(descriptor, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
    }

    /// Lines that found no room here, or whose write failed.
    package var droppedCount: Int { state.withLock { $0.droppedCount } }

    package func write(_ text: String) { write(line: Array("\(text)\n".utf8)) }

    package func write(line: [UInt8]) {
        state.withLock { state in
            if state.byteCount == 0, isFile || line.count <= Self.directByteCountMax && isReady(within: 0) {
                if !writer.write(line: line) { state.droppedCount += 1 }
            } else if state.byteCount + line.count > byteCountMax {
                state.droppedCount += 1
            } else {
                if state.byteCount == 0 { thread.async { self.drain() } }
                state.lines.append(line)
                state.byteCount += line.count
            }
        }
    }

    /// Blocks until no line waits, or the time is over.
    package func flush(within limit: Duration = .seconds(2)) {
        let deadline = ContinuousClock.now + limit
        while state.withLock({ $0.byteCount }) > 0, .now < deadline { usleep(1000) }
    }

    private static var isOutputShared: Bool {
        var output = stat()
        var errors = stat()
        guard unsafe fstat(STDOUT_FILENO, &output) == 0, unsafe fstat(STDERR_FILENO, &errors) == 0 else { return false }
        return output.st_dev == errors.st_dev && output.st_ino == errors.st_ino
    }

    private func isReady(within milliseconds: Int32) -> Bool {
        var request = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
        return unsafe poll(&request, 1, milliseconds) > 0
    }

    private func drain() {
        while case let lines = state.withLock({ exchange(&$0.lines, with: []) }), !lines.isEmpty {
            for line in lines {
                // Somebody else may have made the stream non-blocking.
                _ = isReady(within: -1)
                let isWritten = writer.write(line: line)
                state.withLock { state in
                    state.byteCount -= line.count
                    if !isWritten { state.droppedCount += 1 }
                }
            }
        }
    }
}
