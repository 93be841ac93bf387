import Synchronization

/// One caller's wait for a lock. Whichever comes first decides it: the lock, the timeout or the caller's cancellation.
final class Contention: Sendable {
    private enum State {
        case waiting, won
        case abandoned(any Error)
    }

    /// How long a caller that gives up waits for its entry to be removed. After that, the removal goes on without it.
    private static let grace = Duration.seconds(1)
    /// A much later deadline would overflow the clock.
    private static let timeoutMax = Duration.seconds(Int32.max)

    private let state = Mutex(State.waiting)

    var isWon: Bool { state.withLock { if case .won = $0 { true } else { false } } }

    /// Afterwards the caller waits for the work to end. If this throws, the caller may be gone, so the work must leave the queue.
    func win() throws {
        try Task.checkCancellation()
        guard decide(.won) else { throw CancellationError() }
    }

    static func run<Value: Sendable>(
        timeout: Duration?, _ work: @escaping @Sendable (Contention) async throws -> Value
    ) async throws -> Value {
        try Task.checkCancellation()
        if let timeout, timeout <= .zero { throw MetadataError(.invalidArgument, "timeout must be positive") }
        let contention = Contention()
        let (outcomes, sink) = AsyncStream.makeStream(of: Result<Value, any Error>.self)
        // Not a child task, because a write that waits for a quorum cannot be cancelled.
        let task = Task<Void, Never> {
            do { sink.yield(.success(try await work(contention))) } catch { sink.yield(.failure(contention.reason ?? error)) }
        }
        let abandon: @Sendable (any Error) -> Void = { reason in
            guard contention.decide(.abandoned(reason)) else { return }
            task.cancel()
            Task<Void, Never> {
                try? await Task.sleep(for: grace)
                sink.yield(.failure(reason))
            }
        }
        let timer = Task<Void, Never> {
            guard let timeout, (try? await Task.sleep(for: min(timeout, timeoutMax))) != nil else { return }
            abandon(MetadataError(.timeout, "the caller's turn did not come within the timeout"))
        }
        defer { timer.cancel() }
        // A cancelled task could not wait for the stream.
        let first = Task<Value, any Error> {
            for await outcome in outcomes { return try outcome.get() }
            preconditionFailure("the stream never ends")
        }
        return try await withTaskCancellationHandler {
            try await first.value
        } onCancel: {
            abandon(CancellationError())
            task.cancel()
        }
    }

    private var reason: (any Error)? {
        guard case .abandoned(let reason) = state.withLock({ $0 }) else { return nil }
        return reason
    }

    private func decide(_ outcome: State) -> Bool {
        state.withLock { state in
            guard case .waiting = state else { return false }
            state = outcome
            return true
        }
    }
}
