import Synchronization
import UnixSignals

/// The first SIGTERM or SIGINT, which tells the server to stop. The signals stay trapped until the process ends.
final class StopSignal: Sendable {
    private struct State {
        var hasArrived = false
        /// A run of the server waits only a few times, so those that have ended are not removed.
        var cancellations: [@Sendable () -> Void] = []
    }

    private let state = Mutex(State())

    init() async {
        let signals = await UnixSignalsSequence(trapping: .sigterm, .sigint)
        Task {
            for await _ in signals { arrive() }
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
