package import NIOCore
import Synchronization

/// Runs one `FairGate` for all interfaces of a node. Any thread may call it.
package final class TenantGate: Sendable {
    /// An admitted request. Dropping it ends it too, because the servers drop the replies to clients that have left. Otherwise a
    /// queue of abandoned requests would move so slowly that all clients behind them gave up as well.
    package final class Pass: Sendable {
        private let gate: TenantGate
        private let ticket: QueueTicket
        private let hasEnded = Atomic(false)

        fileprivate init(_ gate: TenantGate, _ ticket: QueueTicket) {
            self.gate = gate
            self.ticket = ticket
        }

        deinit { end(after: nil) }

        /// - Parameter work: nil: the request's duration says nothing about the load.
        package func end(after work: TimedWork?) {
            if hasEnded.exchange(true, ordering: .relaxed) { return }
            gate.update { [ticket] state, now in state.gate.leave(ticket, after: work, at: now) }
        }
    }

    private struct Waiter: Sendable {
        let eventLoop: any EventLoop
        let resume: @Sendable (Pass?) -> Void
    }

    private struct State: Sendable {
        var gate: FairGate<Waiter>
        var hasTimer = false
    }

    private let state: Mutex<State>

    package init(_ settings: GateSettings = GateSettings()) { state = Mutex(State(gate: FairGate(settings))) }

    /// - Returns: nil: the request must `wait`.
    package func enter(_ tenant: Tenant, byteCount: UInt64) -> Pass? {
        update { state, now in state.gate.enter(tenant, byteCount: byteCount, at: now) }.map { Pass(self, $0) }
    }

    /// - Parameter resume: is called once, on `eventLoop`. Without a pass, the request is refused.
    package func wait(
        _ tenant: Tenant, byteCount: UInt64, on eventLoop: any EventLoop, then resume: @escaping @Sendable (Pass?) -> Void
    ) {
        let hadTimer = update { state, now in
            state.gate.wait(Waiter(eventLoop: eventLoop, resume: resume), of: tenant, byteCount: byteCount, at: now)
            return exchange(&state.hasTimer, with: true)
        }
        if !hadTimer { tick(on: eventLoop) }
    }

    /// Enters, and waits if it must. - Returns: nil: the request is refused, or its client has left meanwhile.
    package func pass(for tenant: Tenant, byteCount: UInt64, on eventLoop: any EventLoop) async -> Pass? {
        if let pass = enter(tenant, byteCount: byteCount) { return pass }
        let pass: Pass? = await withCheckedContinuation { caller in
            wait(tenant, byteCount: byteCount, on: eventLoop) { caller.resume(returning: $0) }
        }
        return Task.isCancelled ? nil : pass
    }

    /// For a request of which only the last part is timed.
    package func record(_ work: TimedWork, since begin: NIODeadline) {
        let milliseconds = UInt64(clamping: (NIODeadline.now() - begin).nanoseconds / 1_000_000)
        state.withLock { $0.gate.record(work, milliseconds: milliseconds) }
    }

    /// - Parameter weights: by `Tenant.label`.
    package func setWeights(_ weights: [String: Int]) { update { state, _ in state.gate.setWeights(weights) } }

    func isShared(by account: String, alias: @autoclosure () -> String) -> Bool {
        update { state, now in state.gate.isShared(by: account, alias: alias(), at: now) }
    }

    package var figures: GateFigures {
        update { state, now in
            state.gate.advance(to: now)
            return state.gate.figures
        }
    }

    /// Runs only while requests wait.
    private func tick(on eventLoop: any EventLoop) {
        eventLoop.scheduleTask(in: .milliseconds(20)) { [self] in
            let continues = update { state, now in
                state.gate.advance(to: now)
                state.hasTimer = state.gate.waitingCount > 0
                return state.hasTimer
            }
            if continues { tick(on: eventLoop) }
        }
    }

    @inline(__always)
    private func update<Value: Sendable>(_ body: (inout State, UInt64) -> Value) -> Value {
        let now = NIODeadline.now().uptimeNanoseconds / 1_000_000
        let (value, verdicts) = state.withLock { state in
            (body(&state, now), state.gate.hasVerdicts ? state.gate.takeVerdicts() : nil)
        }
        if let verdicts { deliver(verdicts) }
        return value
    }

    /// Never directly: a request that is answered at once would resume the next one, until the stack overflows.
    private func deliver(_ verdicts: [FairGate<Waiter>.Verdict]) {
        for verdict in verdicts {
            verdict.waiter.eventLoop.execute { verdict.waiter.resume(verdict.ticket.map { Pass(self, $0) }) }
        }
    }
}
