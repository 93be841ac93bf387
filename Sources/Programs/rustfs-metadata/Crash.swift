import Foundation

/// How the process ends when it crashes.
enum Crash {
    /// The signals that Swift's runtime waits for to write a report.
    private static let signals = [SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGQUIT, SIGSEGV, SIGTRAP]

    /// Has a crash end the process at once, without a report, unless `SWIFT_BACKTRACE` asks for one.
    ///
    /// The report shows what the registers point to, pieces of requests among that, to every reader of the log. And it takes a minute, for which
    /// connections and ports stay open: clients and the other nodes would wait for a node that is gone.
    static func endsAtOnce() {
        guard ProcessInfo.processInfo.environment["SWIFT_BACKTRACE"] == nil else { return }
        for number in signals { signal(number, SIG_DFL) }
    }
}
