import Synchronization

/// Passes values from one task to another without a buffer, so that the slower of the two sets the pace.
final class Handover<Value: Sendable>: Sendable {
    private struct State {
        var giver: (value: Value, continuation: CheckedContinuation<WebFailure?, Never>)?
        var taker: CheckedContinuation<Result<Value?, WebFailure>, Never>?
        var refusal: WebFailure?
        var end: Result<Value?, WebFailure>?
    }

    private let state = Mutex(State())

    /// Returns when the value has been taken.
    func give(_ value: Value) async throws(WebFailure) {
        let refusal = await withCheckedContinuation { (continuation: CheckedContinuation<WebFailure?, Never>) in
            state.withLock { state in
                if let refusal = state.refusal { return continuation.resume(returning: refusal) }
                precondition(state.giver == nil, "One task gives at a time")
                guard let taker = state.taker.take() else {
                    state.giver = (value, continuation)
                    return
                }
                taker.resume(returning: .success(value))
                continuation.resume(returning: nil)
            }
        }
        if let refusal { throw refusal }
    }

    /// Nil: there are no more.
    func take() async throws(WebFailure) -> Value? {
        let result = await withCheckedContinuation { (continuation: CheckedContinuation<Result<Value?, WebFailure>, Never>) in
            state.withLock { state in
                if let end = state.end { return continuation.resume(returning: end) }
                precondition(state.taker == nil, "One task takes at a time")
                guard let giver = state.giver.take() else {
                    state.taker = continuation
                    return
                }
                continuation.resume(returning: .success(giver.value))
                giver.continuation.resume(returning: nil)
            }
        }
        return try result.get()
    }

    var isRefusing: Bool { state.withLock { $0.refusal != nil } }

    /// From now on `give` fails. `take` goes on waiting.
    func refuse(_ failure: WebFailure) {
        state.withLock { state in
            state.refusal = state.refusal ?? failure
            state.giver.take()?.continuation.resume(returning: failure)
        }
    }

    /// Ends it for both sides. Only the first end counts.
    func end(_ failure: WebFailure? = nil) {
        refuse(failure ?? WebFailure(.other("the request has ended"), mayHaveArrived: true))
        state.withLock { state in
            let end: Result<Value?, WebFailure> = state.end ?? failure.map { .failure($0) } ?? .success(nil)
            state.end = end
            state.taker.take()?.resume(returning: end)
        }
    }
}
