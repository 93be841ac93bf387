import Glibc
import Synchronization
import Telemetry

/// Shows the progress of a transfer on standard error: in place on a terminal, and otherwise as an occasional line for a log.
package final class TransferMeter: Sendable {
    private struct State {
        var done: UInt64 = 0
        var total: UInt64 = 0
        var shown: UInt64 = 0
        var shownAt = ContinuousClock.now
    }

    private let isTerminal = isatty(STDERR_FILENO) == 1
    private let state = Mutex(State())

    package init() {}

    package func expect(_ byteCount: UInt64) { state.withLock { $0.total += byteCount } }

    package func count(_ byteCount: Int) {
        let line = state.withLock { state -> String? in
            state.done += UInt64(byteCount)
            let seconds = state.shownAt.duration(to: .now) / Duration.seconds(1)
            guard state.total > 0, seconds >= (isTerminal ? 0.5 : 30) else { return nil }
            let rate = (Double(state.done - state.shown) / seconds / 1_048_576 * 10).rounded() / 10
            let percent = Int(Double(state.done) / Double(state.total) * 100)
            state.shown = state.done
            state.shownAt = .now
            return "\(state.done >> 20) of \(state.total >> 20) MiB (\(percent)%), \(rate) MiB/s"
        }
        if let line { LineWriter.standardError.write(line: Array((isTerminal ? "\r\u{1B}[K\(line)" : "\(line)\n").utf8)) }
    }

    package func clear() {
        if isTerminal { LineWriter.standardError.write(line: Array("\r\u{1B}[K".utf8)) }
    }
}
