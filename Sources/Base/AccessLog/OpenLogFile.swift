import Glibc
import SavedFiles

struct FileStatus: Sendable {
    private var status = stat()

    init?(path: String) { guard unsafe stat(path, &status) == 0 else { return nil } }

    init?(descriptor: Int32) { guard unsafe fstat(descriptor, &status) == 0 else { return nil } }

    var kind: mode_t { status.st_mode & S_IFMT }
    var device: UInt64 { UInt64(status.st_dev) }
    var byteCount: Int { status.st_size }

    func isSameFile(as other: FileStatus) -> Bool { device == other.device && status.st_ino == other.status.st_ino }
}

/// Appends whole lines to a file, a pipe, a socket or a terminal. It blocks.
final class OpenLogFile: Sendable {
    /// `F_SETPIPE_SZ` and `F_GETPIPE_SZ`, which Swift does not import.
    private static let (setPipeSize, getPipeSize): (Int32, Int32) = (1031, 1032)
    /// `PIPE_BUF`: a write of this size is never mixed with those of others.
    private static let atomicByteCount = 4096
    private static let readerPatience = Duration.seconds(1)

    let status: FileStatus
    private let descriptor: Int32
    private let isOwn: Bool

    /// - Parameter path: nil for standard output.
    init(path: String?) throws(TargetProblem) {
        // O_APPEND follows logrotate's copytruncate. Without O_NONBLOCK, opening a FIFO would wait for a reader.
        let flags = O_WRONLY | O_CREAT | O_APPEND | O_NONBLOCK | O_NOCTTY | O_CLOEXEC
        let descriptor = path.map { unsafe open($0, flags, 0o600) } ?? fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 3)
        guard descriptor >= 0, let status = FileStatus(descriptor: descriptor) else {
            let problem = Self.systemProblem
            if descriptor >= 0 { close(descriptor) }
            throw problem
        }
        (self.descriptor, self.status, isOwn) = (descriptor, status, path != nil)
        if status.kind == S_IFIFO { _ = fcntl(descriptor, Self.setPipeSize, 1 << 20) }
        if let path, status.kind == S_IFREG, status.byteCount > 0 { try endLastLine(of: path) }
    }

    deinit { close(descriptor) }

    private static var systemProblem: TargetProblem {
        TargetProblem(errno == ENXIO || errno == EPIPE ? "it has no reader" : SavedFile.systemReason)
    }

    /// A crash can leave half a line, which must not spoil the next one.
    private func endLastLine(of path: String) throws(TargetProblem) {
        let reader = unsafe open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC)
        guard reader >= 0 else { return }
        defer { close(reader) }
        var last: UInt8 = 0
        if unsafe pread(reader, &last, 1, status.byteCount - 1) == 1, last != .lineFeed { _ = try writeOnce([.lineFeed]) }
    }

    func wouldUse(_ reserve: FileTarget.Reserve, byteCount: Int) -> Bool {
        var disk = statvfs()
        guard status.kind == S_IFREG, FileStatus(path: reserve.directory)?.device == status.device,
            unsafe fstatvfs(descriptor, &disk) == 0
        else { return false }
        return UInt64(disk.f_bavail) * UInt64(disk.f_frsize) < reserve.byteCount + UInt64(byteCount)
    }

    /// - Returns: how many bytes were written, at least one.
    func write(_ lines: ArraySlice<UInt8>) throws(TargetProblem) -> Int {
        if status.kind == S_IFREG { return try append(lines) }
        var rest = lines
        do throws(TargetProblem) {
            while !rest.isEmpty {
                try waitForRoom()
                rest = rest.dropFirst(try writeOnce(rest.firstLines(byteCountMax: Self.atomicByteCount)))
            }
        } catch { if rest.count == lines.count { throw error } }
        return lines.count - rest.count
    }

    /// Takes back the half line that a full disk leaves, unless somebody else has written behind it or may do so.
    private func append(_ lines: ArraySlice<UInt8>) throws(TargetProblem) -> Int {
        let count = try writeOnce(lines)
        guard count < lines.count, isOwn else { return count }
        let wholeCount = lines.prefix(count).lastIndex(of: .lineFeed).map { $0 + 1 - lines.startIndex } ?? 0
        let end = lseek(descriptor, 0, SEEK_CUR)
        guard FileStatus(descriptor: descriptor)?.byteCount == end, ftruncate(descriptor, end - count + wholeCount) == 0 else {
            return count
        }
        guard wholeCount > 0 else { throw TargetProblem("No space left on device") }
        return wholeCount
    }

    private func writeOnce(_ bytes: ArraySlice<UInt8>) throws(TargetProblem) -> Int {
        while true {
            let count = unsafe bytes.withUnsafeBytes { unsafe Glibc.write(descriptor, $0.baseAddress, $0.count) }
            if count > 0 { return count }
            guard count < 0, errno == EINTR else { throw Self.systemProblem }
        }
    }

    /// The ordinary log may share the stream, so most of its buffer stays free. `poll` calls a Unix socket full at a quarter.
    private var hasUsedItsShare: Bool {
        var (unread, capacity, size) = (Int32(0), Int32(0), socklen_t(4))
        if status.kind == S_IFIFO {
            return unsafe ioctl(descriptor, UInt(FIONREAD), &unread) == 0 && unread > fcntl(descriptor, Self.getPipeSize) / 4
        }
        guard status.kind == S_IFSOCK, unsafe getsockopt(descriptor, SOL_SOCKET, SO_SNDBUF, &capacity, &size) == 0 else {
            return false
        }
        return unsafe ioctl(descriptor, UInt(TIOCOUTQ), &unread) == 0 && unread > capacity / 8
    }

    /// Setting O_NONBLOCK on standard output instead would affect everybody who shares it.
    private func waitForRoom() throws(TargetProblem) {
        let start = ContinuousClock.now
        repeat {
            var request = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
            guard unsafe poll(&request, 1, 100) > 0 else { continue }
            // After an event other than POLLOUT, the write reports the error.
            guard request.revents == Int16(POLLOUT), hasUsedItsShare else { return }
            usleep(2000)
        } while start.duration(to: .now) < Self.readerPatience
        throw TargetProblem("its reader is not reading")
    }
}
