import NIOCore
import RequestLog
import Synchronization

/// Runs one `StepQueue` for all interfaces of a node. Any thread may call it.
package final class AccountTurns: Sendable {
    /// Where one account's steps wait.
    package struct Line: Sendable {
        fileprivate let turns: AccountTurns
        fileprivate let account: String
        fileprivate let tenant: Tenant?

        /// Whether another account is active.
        package var hasNeighbours: Bool { turns.gate.isShared(by: account, alias: turns.aliases[account] ?? "") }

        /// - Returns: nil if no turn is needed, because the task has one or no other account is active.
        package func take() async -> Turn? {
            guard !AccountTurns.isInTurn.get(), hasNeighbours else {
                return nil
            }
            let waiting = Phase.share.enter()
            defer { waiting.end() }
            let claim = turns.weights.claim(of: tenant?.label ?? "")
            let ticket = await withCheckedContinuation { turns.enter($0, claim, of: account) }
            // Steps that never suspend would otherwise follow one another on an event loop without ever forming a line.
            await Task.yield()
            return Turn(turns: turns, ticket: ticket)
        }

        /// - Parameter step: must not wait for a client. It is told whether it may have waited for its turn.
        package func run<Value, Failure: Error>(_ step: (Bool) async throws(Failure) -> Value) async throws(Failure) -> Value {
            guard let turn = await take() else { return try await step(false) }
            defer { turn.end() }
            return try await AccountTurns.isInTurn.withValue(true) { () async -> Result<Value, Failure> in
                do throws(Failure) { return .success(try await step(true)) } catch { return .failure(error) }
            }.get()
        }

        /// Counts a body that is being written, until `closeBody`.
        /// - Returns: false if the account still has too many after ten seconds, or the task is cancelled meanwhile.
        package func openBody() async -> Bool {
            for _ in 0..<100 {
                let hasRoom = turns.state.withLock { state in
                    guard state.bodyCounts[account, default: 0] < turns.bodyCountMax else { return false }
                    state.bodyCounts[account, default: 0] += 1
                    return true
                }
                if hasRoom { return true }
                let waiting = Phase.share.enter()
                defer { waiting.end() }
                do { try await Task.sleep(for: .milliseconds(100)) } catch { break }
            }
            return false
        }

        package func closeBody() { turns.state.withLock { $0.bodyCounts[account, default: 0] -= 1 } }
    }

    package struct Turn: Sendable {
        fileprivate let turns: AccountTurns
        fileprivate let ticket: QueueTicket

        /// At most once. A turn that is never ended lapses.
        package func end() { turns.update { state, now in state.queue.leave(ticket, at: now) } }
    }

    private typealias Waiter = CheckedContinuation<QueueTicket, Never>

    private struct State: Sendable {
        var queue: StepQueue<Waiter>
        var hasTimer = false
        /// The configuration names all accounts, so this stays small.
        var bodyCounts: [String: Int] = [:]
    }

    private static let isInTurn = TaskLocal(wrappedValue: false)

    private let gate: TenantGate
    private let weights: TenantWeights
    private let aliases: [String: String]
    private let bodyCountMax: Int
    private let probe: @Sendable () async -> Void
    private let state: Mutex<State>

    /// - Parameters:
    ///   - gate: knows which accounts are active.
    ///   - aliases: the number of each account, by which the gate knows its IAM users, by canonical id.
    ///   - bodyCountMax: for each account.
    ///   - probe: passes through every queue that steps fill.
    package init(
        _ gate: TenantGate, _ settings: GateSettings, weights: TenantWeights = TenantWeights(), aliases: [String: String],
        coreCount: Int, bodyCountMax: Int,
        probe: @escaping @Sendable () async -> Void
    ) {
        (self.gate, self.aliases, self.bodyCountMax, self.probe) = (gate, aliases, bodyCountMax, probe)
        self.weights = weights
        state = Mutex(
            State(queue: StepQueue(limitMin: max(2, coreCount / 2), delayMilliseconds: settings.delayMilliseconds / 2)))
    }

    /// - Parameter account: its canonical id.
    package func line(of account: String, tenant: Tenant? = nil) -> Line { Line(turns: self, account: account, tenant: tenant) }

    private func enter(_ caller: Waiter, _ claim: Claim, of account: String) {
        let needsTimer = update { state, now in
            state.queue.enter(caller, claim, of: account, at: now)
            guard !state.hasTimer else { return false }
            state.hasTimer = state.queue.isBusy
            return state.hasTimer
        }
        guard needsTimer else { return }
        Task.detached { [self] in
            while tick() { try? await Task.sleep(for: .milliseconds(5)) }
        }
    }

    /// - Returns: whether another one is needed.
    private func tick() -> Bool {
        let (isBusy, probes) = update { state, now in
            state.hasTimer = state.queue.isBusy
            return state.hasTimer ? (true, state.queue.beginProbe(at: now)) : (false, false)
        }
        if probes {
            Task { [self] in
                await probe()
                update { state, now in state.queue.endProbe(at: now) }
            }
        }
        return isBusy
    }

    private func update<Value: Sendable>(_ body: (inout State, UInt64) -> Value) -> Value {
        let now = NIODeadline.now().uptimeNanoseconds / 1_000_000
        let (value, started) = state.withLock { state in (body(&state, now), state.queue.takeStarted()) }
        for (waiter, ticket) in started { waiter.resume(returning: ticket) }
        return value
    }
}
