package import Fairness
package import MetadataState
import Synchronization

/// Joins the leases of many callers into few questions, and asks one at a time. Accounts and tenants take turns, so that one's flood
/// cannot let another's leases expire.
package final class LeaseQueue: Sendable {
    package typealias Outcome = Result<[LeaseTime], EngineError>
    package typealias Ask = @Sendable ([LeaseReference]) async -> Outcome

    private typealias Request = (leases: [LeaseReference], caller: CheckedContinuation<Outcome, Never>)

    /// Enough for all the leases of an account at once.
    private static let countPerAccountMax = 256_000

    private let pause: Duration
    private let weights: TenantWeights
    private let state = Mutex<(queue: FairQueue<String, Request>, isSending: Bool)>((FairQueue(), false))

    /// - Parameter pause: between two questions, unless they are full.
    package init(pause: Duration, weights: TenantWeights = TenantWeights()) { (self.pause, self.weights) = (pause, weights) }

    /// - Parameters:
    ///   - leases: of one holder.
    ///   - ask: the same for all callers. It returns one time for each lease.
    package func times(of leases: [LeaseReference], ask: @escaping Ask) async -> Outcome {
        let (account, holder) = (leases.first?.account ?? "", leases.first?.holder ?? "")
        let claim = weights.claim(ofActor: holder.isEmpty ? account : holder, cost: max(1, leases.count))
        return await withCheckedContinuation { (caller: CheckedContinuation<Outcome, Never>) in
            let wasSending = state.withLock { state -> Bool? in
                guard state.queue.add((leases, caller), claim, of: account, costMax: Self.countPerAccountMax) else {
                    return nil
                }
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
                let others = state.withLock { $0.queue.takeBatch(capacity: .max) }
                for request in batch + others { request.caller.resume(returning: .failure(error)) }
            }
            let isBusy =
                leases.count == LeaseQuestion.countMax || state.withLock { $0.queue.waiting.cost > LeaseQuestion.countMax }
            if !isBusy, pause > .zero { try? await Task.sleep(for: pause) }
        }
    }

    private func takeBatch() -> [Request]? {
        state.withLock { state in
            state.isSending = state.queue.waiting.count > 0
            return state.isSending ? state.queue.takeBatch(capacity: LeaseQuestion.countMax) : nil
        }
    }
}
