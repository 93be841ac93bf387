import Glibc
import Logging
import Synchronization
import Telemetry
import UnixSignals

/// The first SIGTERM or SIGINT, which tells the server to stop. A second one ends the process, whatever it is waiting for.
final class StopSignal: Sendable {
    private struct State {
        var hasArrived = false
        /// A run of the server waits only a few times, so those that have ended are not removed.
        var cancellations: [@Sendable () -> Void] = []
    }

    private let state = Mutex(State())

    init(_ logger: Logger) async {
        let signals = await UnixSignalsSequence(trapping: .sigterm, .sigint)
        Task {
            for await _ in signals {
                // A new sequence, so that one request that reaches both the process and its group counts once.
                let later = await UnixSignalsSequence(trapping: .sigterm, .sigint)
                arrive()
                for await signal in later {
                    logger.warning(
                        "Received a second signal: exiting without waiting for requests", metadata: ["signal": "\(signal)"])
                    LogBacklog.standardError.flush(within: .milliseconds(500))
                    _exit(1)
                }
            }
        }
    }

    var hasArrived: Bool { state.withLock { $0.hasArrived } }

    /// Runs `work`, and cancels it when the signal arrives or if it already has.
    func cancelling<Value: Sendable>(_ work: @escaping @Sendable () async throws -> Value) async throws -> Value {
        let task = Task { try await work() }
        state.withLock { $0.cancellations.append { task.cancel() } }
        if hasArrived { task.cancel() }
        return try await task.value
    }

    private func arrive() {
        let cancellations = state.withLock { state in
            state.hasArrived = true
            return state.cancellations
        }
        for cancel in cancellations { cancel() }
    }
}
