import Dispatch
import Foundation
import Glibc
import Synchronization
import TextFormats

/// Prints a trace on a thread of its own. A reader that pauses must not stop the polls, or the nodes would end the trace.
final class TraceOutput: Sendable {
    enum Format { case text, verbose, json }

    private static let waitingByteCountMax = 1 << 20

    private let format: Format
    private let queue = DispatchQueue(label: "trace")
    private let waitingByteCount = Atomic<Int>(0)
    private let writeError = Atomic<Int32>(0)

    init(_ format: Format) { self.format = format }

    var hasRoom: Bool { waitingByteCount.load(ordering: .acquiring) < Self.waitingByteCountMax }

    /// Also notices that `head` has left while there is nothing to write.
    var isClosed: Bool {
        var watched = pollfd(fd: STDOUT_FILENO, events: 0, revents: 0)
        let count = unsafe poll(&watched, 1, 0)
        return count > 0 || writeError.load(ordering: .relaxed) != 0
    }

    func warn(_ message: String) { enqueue(byteCount: message.utf8.count) { Console.warn("rustfs-admin: \(message)") } }

    func show(_ lines: [String]) {
        guard !lines.isEmpty else { return }
        enqueue(byteCount: lines.reduce(0) { $0 + $1.utf8.count }) { [self] in
            // Each line begins with its time. The sort is stable, so a node's lines keep their order within a millisecond.
            let timed = lines.map { (time: String($0.prefix { $0 != "," }), line: $0) }.sorted { $0.time < $1.time }
            for (_, line) in timed {
                let text = format == .json ? line : TraceLine(json: line)?.text(isVerbose: format == .verbose) ?? line
                write(Array("\(text.printable)\n".utf8))
            }
        }
    }

    /// Waits for the reader, but only for a second after an interruption.
    func finish() async throws(AdminFailure) {
        var stepsLeft = 100
        while waitingByteCount.load(ordering: .acquiring) > 0, stepsLeft > 0 {
            if Task.isCancelled { stepsLeft -= 1 }
            _ = await Task { try await Task.sleep(for: .milliseconds(10)) }.result
        }
        let code = writeError.load(ordering: .relaxed)
        guard code != 0, code != EPIPE else { return }
        let reason = unsafe String(cString: strerror(code))
        throw .unreadableFile("Cannot write to standard output: \(reason).")
    }

    private func enqueue(byteCount: Int, _ work: @escaping @Sendable () -> Void) {
        waitingByteCount.add(byteCount, ordering: .relaxed)
        queue.async { [self] in
            work()
            waitingByteCount.subtract(byteCount, ordering: .releasing)
        }
    }

    private func write(_ bytes: [UInt8]) {
        var rest = bytes[...]
        while !rest.isEmpty, writeError.load(ordering: .relaxed) == 0 {
            let count = unsafe rest.withUnsafeBytes { unsafe Glibc.write(STDOUT_FILENO, $0.baseAddress, $0.count) }
            if count >= 0 {
                rest = rest.dropFirst(count)
            } else if errno == EAGAIN || errno == EINTR {
                usleep(1000)
            } else {
                writeError.store(errno, ordering: .relaxed)
            }
        }
    }
}
