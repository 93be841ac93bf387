import MetadataState
import Synchronization

/// Joins the leases of many callers into few questions, and asks one at a time.
final class LeaseQueue: Sendable {
    typealias Outcome = Result<[LeaseTime], EngineError>
    typealias Ask = @Sendable ([LeaseReference]) async -> Outcome

    private struct Batch {
        var leases: [LeaseReference] = []
        var callers: [(places: Range<Int>, caller: CheckedContinuation<Outcome, Never>)] = []
    }

    /// Enough for all the leases of an account at once.
    private static let batchCountMax = 512

    private let pause: Duration
    private let state = Mutex<(batches: [Batch], isSending: Bool)>(([], false))

    /// - Parameter pause: between two questions, unless they are full.
    init(pause: Duration) { self.pause = pause }

    /// - Parameter ask: the same for all callers. It returns one time for each lease.
    func times(of leases: [LeaseReference], ask: @escaping Ask) async -> Outcome {
        await withCheckedContinuation { (caller: CheckedContinuation<Outcome, Never>) in
            let wasSending = state.withLock { state -> Bool? in
                if state.batches.last.map({ $0.leases.count + leases.count > LeaseQuestion.countMax }) ?? true {
                    guard state.batches.count < Self.batchCountMax else { return nil }
                    state.batches.append(Batch())
                }
                let last = state.batches.count - 1
                let first = state.batches[last].leases.count
                state.batches[last].leases += leases
                state.batches[last].callers.append((first..<first + leases.count, caller))
                return exchange(&state.isSending, with: true)
            }
            guard let wasSending else {
                return caller.resume(returning: .failure(EngineError(.timeout, "too many leases are waiting for the leader")))
            }
            if !wasSending { Task { await send(ask) } }
        }
    }

    private func send(_ ask: Ask) async {
        while let batch = takeBatch() {
            let outcome = await ask(batch.leases)
            var answered = [batch]
            // Otherwise each of the others would wait for a timeout of its own, in turn.
            if case .failure = outcome { answered += state.withLock { exchange(&$0.batches, with: []) } }
            for (places, caller) in answered.flatMap(\.callers) { caller.resume(returning: outcome.map { Array($0[places]) }) }
            let isBusy = batch.leases.count == LeaseQuestion.countMax || state.withLock { $0.batches.count > 1 }
            if !isBusy, pause > .zero { try? await Task.sleep(for: pause) }
        }
    }

    private func takeBatch() -> Batch? {
        state.withLock { state in
            state.isSending = !state.batches.isEmpty
            return state.isSending ? state.batches.removeFirst() : nil
        }
    }
}
