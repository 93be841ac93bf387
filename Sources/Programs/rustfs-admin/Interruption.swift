import Dispatch
import Foundation

/// Turns a signal or a timeout into a cancellation, so that the work can clean up. A second signal ends the program at once.
func interruptible<Value: Sendable>(
    seconds: Int?, _ work: @escaping @Sendable () async throws -> Value
) async throws -> Value {
    let task = Task { try await work() }
    var sources: [any DispatchSourceSignal] = []
    for number in [SIGINT, SIGTERM, SIGHUP] {
        // The default action is nil. Anything else means that the signal is ignored, as under nohup.
        guard signal(number, SIG_IGN) == nil else { continue }
        let source = DispatchSource.makeSignalSource(signal: number, queue: .global())
        source.setEventHandler { @Sendable in
            if task.isCancelled { _exit(128 + number) }
            task.cancel()
        }
        source.resume()
        sources.append(source)
    }
    let timer = Task {
        guard let seconds, (try? await Task.sleep(for: .seconds(seconds))) != nil else { return }
        Console.warn("rustfs-admin: --timeout has passed.")
        task.cancel()
    }
    defer { withExtendedLifetime(sources) { timer.cancel() } }
    return try await task.value
}
