import Foundation
import Telemetry

/// Starts the program again in this process, with the same process id, arguments and standard streams.
///
/// Nothing of the old run survives in memory, so the stores recover exactly as they do after a crash.
struct SelfRestart: Sendable {
    /// Hands `count` and `streak` to the next run.
    private static let variable = "_RUSTFS_RESTARTS"
    /// A run that has lasted this long ends a streak.
    private static let stableDuration = Duration.seconds(600)

    /// How often this process has restarted itself.
    let count: Int
    /// How many of those restarts followed one another closely.
    private let streak: Int
    private let begin = ContinuousClock.now
    /// What the process was started with, which the next run gets too.
    private let inherited = Set(Self.openDescriptors())

    /// Before the server opens anything.
    init() {
        let numbers = (ProcessInfo.processInfo.environment[Self.variable] ?? "").split(separator: ",").compactMap { UInt32($0) }
        (count, streak) = numbers.count == 2 ? (Int(numbers[0]), Int(numbers[1])) : (0, 0)
    }

    /// How long to wait before a restart: a second, doubled with each restart of a streak, up to about a minute.
    var delay: Duration { .seconds(1 << min(currentStreak, 6)) }

    private var currentStreak: Int { begin.duration(to: .now) < Self.stableDuration ? streak : 0 }

    /// Ends the process if the system refuses.
    func execute() -> Never {
        for descriptor in Self.openDescriptors() where !inherited.contains(descriptor) {
            _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
        }
        // The next run inherits this thread's mask, and Dispatch's threads block nearly every signal.
        var mask = sigset_t()
        unsafe sigemptyset(&mask)
        unsafe pthread_sigmask(SIG_SETMASK, &mask, nil)
        signal(SIGHUP, SIG_IGN)

        LogBacklog.standardError.flush()
        var environment = ProcessInfo.processInfo.environment
        environment[Self.variable] = "\(count + 1),\(currentStreak + 1)"
        // The copies are never freed: the process is replaced, or ends.
        let arguments = unsafe CommandLine.arguments.map { unsafe strdup($0) } + [nil]
        let variables = unsafe environment.map { unsafe strdup("\($0.key)=\($0.value)") } + [nil]
        // By its path the process keeps its name. If an upgrade has replaced the file, the link reads "… (deleted)", and only the link
        // itself still leads to the program that runs.
        let link = "/proc/self/exe"
        for path in [(try? FileManager.default.destinationOfSymbolicLink(atPath: link)) ?? link, link] {
            unsafe execve(path, arguments, variables)
        }
        LogBacklog.standardError.write("rustfs-metadata: cannot restart: \(unsafe String(cString: strerror(errno)))")
        LogBacklog.standardError.flush()
        _exit(1)
    }

    private static func openDescriptors() -> [Int32] {
        let names = (try? FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd")) ?? []
        // One of them was the listing's own.
        return names.compactMap { Int32($0) }.filter { fcntl($0, F_GETFD) >= 0 }
    }
}
