import Dispatch
import Glibc
import SavedFiles
import Synchronization

/// Writes lines to standard output, or to whichever file a path currently names. It has its own thread, because a write can hang.
package final class FileTarget: LineTarget {
    /// Free space that the log leaves alone if it shares a disk with the directory.
    package typealias Reserve = (directory: String, byteCount: UInt64)

    /// logrotate renames the file, creates a new one and sets its owner. It fails if we create the file first.
    private static let rotationDuration = Duration.seconds(1)

    private let path: String?
    private let reserve: Reserve?
    private let file = Mutex<OpenLogFile?>(nil)
    private let thread = DispatchQueue(label: "access-log")

    /// - Parameter path: nil for standard output.
    package init(path: String?, reserve: Reserve? = nil) { (self.path, self.reserve) = (path, reserve) }

    /// Why the log could not be written there. It creates nothing.
    package static func problem(with path: String) -> String? {
        if let status = FileStatus(path: path) {
            guard status.kind != S_IFDIR, status.kind != S_IFSOCK else { return "'\(path)' is not a file or a FIFO" }
            return unsafe access(path, W_OK) == 0 ? nil : "'\(path)' cannot be written: \(SavedFile.systemReason)"
        }
        let directory = path.lastIndex(of: "/").map { String(path[...$0]) } ?? "."
        guard errno == ENOENT, unsafe access(directory, W_OK | X_OK) == 0 else {
            return "'\(path)' cannot be created: \(SavedFile.systemReason)"
        }
        return nil
    }

    package func take(_ lines: ArraySlice<UInt8>) async throws(TargetProblem) -> Int {
        let result: Result<Int, TargetProblem> = await withCheckedContinuation { continuation in
            thread.async { continuation.resume(returning: self.write(lines)) }
        }
        return try result.get()
    }

    private func write(_ lines: ArraySlice<UInt8>) -> Result<Int, TargetProblem> {
        file.withLock { kept in
            do throws(TargetProblem) {
                let file = try current(&kept)
                guard !lines.isEmpty else { return .success(0) }
                if let reserve, file.wouldUse(reserve, byteCount: lines.count) {
                    throw TargetProblem("the remaining space on its disk is kept for the data")
                }
                return .success(try file.write(lines))
            } catch {
                return .failure(TargetProblem("cannot write to \(path.map { "'\($0)'" } ?? "standard output"): \(error)"))
            }
        }
    }

    private func current(_ file: inout OpenLogFile?) throws(TargetProblem) -> OpenLogFile {
        if let open = file {
            guard let path, FileStatus(path: path)?.isSameFile(as: open.status) != true else { return open }
            // The lines wait, because the old file may be compressed and deleted at any moment.
            file = nil
            let deadline = ContinuousClock.now + Self.rotationDuration
            while unsafe access(path, W_OK) != 0, .now < deadline { usleep(10_000) }
        }
        let new = try OpenLogFile(path: path)
        file = new
        return new
    }
}
