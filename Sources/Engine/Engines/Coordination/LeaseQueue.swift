import MetadataState
import Synchronization

/// Joins the leases of many callers into few questions, and asks one at a time.
final class LeaseQueue: Sendable {
    typealias Outcome = Result<[LeaseTime], EngineError>
    typealias Ask = @Sendable ([LeaseReference]) async -> Outcome

    private typealias Backlog = LeaseBacklog<CheckedContinuation<Outcome, Never>>

    private let pause: Duration
    private let state = Mutex<(backlog: Backlog, isSending: Bool)>((Backlog(), false))

    /// - Parameter pause: between two questions, unless they are full.
    init(pause: Duration) { self.pause = pause }

    /// - Parameter ask: the same for all callers. It returns one time for each lease.
    func times(of leases: [LeaseReference], ask: @escaping Ask) async -> Outcome {
        await withCheckedContinuation { (caller: CheckedContinuation<Outcome, Never>) in
            let wasSending = state.withLock { state -> Bool? in
                guard state.backlog.add(leases, for: caller) else { return nil }
                return exchange(&state.isSending, with: true)
            }
            guard let wasSending else {
                return caller.resume(
                    returning: .failure(EngineError(.timeout, "too many of the account's leases are waiting for the leader")))
            }
            if !wasSending { Task { await send(ask) } }
        }
    }

    private func send(_ ask: Ask) async {
        while let batch = takeBatch() {
            let leases = batch.flatMap { $0.leases }
            switch await ask(leases) {
            case .success(let times):
                var rest = times[...]
                for request in batch {
                    request.caller.resume(returning: .success(Array(rest.prefix(request.leases.count))))
                    rest = rest.dropFirst(request.leases.count)
                }
            case .failure(let error):
                // Otherwise each of the others would wait for a timeout of its own, in turn.
                let others = state.withLock { $0.backlog.take(countMax: .max) }
                for request in batch + others { request.caller.resume(returning: .failure(error)) }
            }
            let isBusy = leases.count == LeaseQuestion.countMax || state.withLock { $0.backlog.count > LeaseQuestion.countMax }
            if !isBusy, pause > .zero { try? await Task.sleep(for: pause) }
        }
    }

    private func takeBatch() -> [Backlog.Request]? {
        state.withLock { state in
            state.isSending = state.backlog.count > 0
            return state.isSending ? state.backlog.take(countMax: LeaseQuestion.countMax) : nil
        }
    }
}
