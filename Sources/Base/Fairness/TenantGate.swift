package import NIOCore
import Synchronization

/// Runs one `FairGate` for all interfaces of a node. Any thread may call it.
package final class TenantGate: Sendable {
    private struct Waiter: Sendable {
        let eventLoop: any EventLoop
        let resume: @Sendable (GateTicket?) -> Void
    }

    private struct State: Sendable {
        var gate: FairGate<Waiter>
        var hasTimer = false
    }

    private let state: Mutex<State>

    package init(_ settings: GateSettings = GateSettings()) { state = Mutex(State(gate: FairGate(settings))) }

    /// - Returns: nil: the request must `wait`.
    package func enter(_ tenant: Tenant, byteCount: UInt64) -> GateTicket? {
        update { state, now in state.gate.enter(tenant, byteCount: byteCount, at: now) }
    }

    /// - Parameter resume: is called once, on `eventLoop`. Without a ticket, the request is refused.
    package func wait(
        _ tenant: Tenant, byteCount: UInt64, on eventLoop: any EventLoop, then resume: @escaping @Sendable (GateTicket?) -> Void
    ) {
        let hadTimer = update { state, now in
            state.gate.wait(Waiter(eventLoop: eventLoop, resume: resume), of: tenant, byteCount: byteCount, at: now)
            return exchange(&state.hasTimer, with: true)
        }
        if !hadTimer { tick(on: eventLoop) }
    }

    /// Enters, and waits if it must. - Returns: nil: the request is refused.
    package func ticket(for tenant: Tenant, byteCount: UInt64, on eventLoop: any EventLoop) async -> GateTicket? {
        if let ticket = enter(tenant, byteCount: byteCount) { return ticket }
        return await withCheckedContinuation { caller in
            wait(tenant, byteCount: byteCount, on: eventLoop) { caller.resume(returning: $0) }
        }
    }

    package func leave(_ ticket: GateTicket, after work: TimedWork? = nil) {
        update { state, now in state.gate.leave(ticket, after: work, at: now) }
    }

    /// For a request of which only the last part is timed.
    package func record(_ work: TimedWork, since begin: NIODeadline) {
        let milliseconds = UInt64(clamping: (NIODeadline.now() - begin).nanoseconds / 1_000_000)
        state.withLock { $0.gate.record(work, milliseconds: milliseconds) }
    }

    /// - Parameter weights: by `Tenant.label`.
    package func setWeights(_ weights: [String: Int]) { update { state, _ in state.gate.setWeights(weights) } }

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
        let (value, verdicts) = state.withLock { state in (body(&state, now), state.gate.takeVerdicts()) }
        // Never directly: a request that is answered at once would resume the next one, until the stack overflows.
        for verdict in verdicts { verdict.waiter.eventLoop.execute { verdict.waiter.resume(verdict.ticket) } }
        return value
    }
}
