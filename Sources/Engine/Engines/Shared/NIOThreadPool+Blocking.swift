package import NIOPosix
import Synchronization

extension NIOThreadPool {
    /// Runs work that may block on the pool and returns its result to the caller's executor; `nil` when the pool has stopped.
    package func runBlocking<Value: Sendable>(_ work: @escaping @Sendable () -> Value) async -> Value? {
        await withCheckedContinuation { continuation in
            submit { pool in continuation.resume(returning: pool == .active ? work() : nil) }
        }
    }

    /// Runs such work in steps until one returns a result; `nil` also when the task is cancelled between two steps.
    ///
    /// Each step waits for its turn like any other work, so that long work does not hold up other work.
    /// - Parameter state: what the first step begins with, and each of the others goes on with.
    package func runBlocking<State: Sendable, Value: Sendable>(
        from state: State, step: @escaping @Sendable (inout State) -> Value?
    ) async -> Value? {
        let cancellation = Cancellation()
        return await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                submit(state, step, cancellation) { continuation.resume(returning: $0) }
            }
        } onCancel: {
            cancellation.isRequested.store(true, ordering: .relaxed)
        }
    }

    private func submit<State: Sendable, Value: Sendable>(
        _ state: State, _ step: @escaping @Sendable (inout State) -> Value?, _ cancellation: Cancellation,
        completion: @escaping @Sendable (Value?) -> Void
    ) {
        submit { pool in
            guard pool == .active, !cancellation.isRequested.load(ordering: .relaxed) else { return completion(nil) }
            var state = state
            if let value = step(&state) {
                completion(value)
            } else {
                self.submit(state, step, cancellation, completion: completion)
            }
        }
    }

    private final class Cancellation: Sendable {
        let isRequested = Atomic(false)
    }
}
