import Raft

/// Handing leadership over, as an operator asks the leader for it (thesis, 3.10).
///
/// ```
///   awaiting the target ── heard ─► under way ─► done
///         └── silence ─► refused       └── too slow ─► refused
/// ```
struct LeadershipTransfer: Sendable {
    private enum Phase: Sendable {
        /// The leader has not heard the target since its election, or since it looked last whom it hears; that says nothing yet
        /// about the target. For so many ticks more it waits. Nothing has begun.
        case awaitingTarget(ticks: Int)
        case underWay(since: ClockReading)
    }

    private struct Attempt: Sendable {
        /// Nil: the autopilot.
        let caller: CommandCaller?
        let target: NodeID
        var phase: Phase
    }

    /// How long a word of the target is awaited: a node that is alive answers the first heartbeat; that one, or its answer, may
    /// be lost.
    private static let awaitedHeartbeatCount = 2

    private var current: Attempt?

    mutating func begin(to target: NodeID, _ caller: CommandCaller?, _ local: inout LocalNode) {
        guard local.isLeader, current == nil else {
            local.tell(caller, .refused(local.isLeader ? .busy : .notLeader(local.core.leader)))
            return
        }
        if caller?.isOperator == true, let refusal = local.objection(toLeader: target) {
            return local.tell(caller, .refused(refusal))
        }
        let ticks = Self.awaitedHeartbeatCount * local.settings.raft.heartbeatTicks
        current = Attempt(caller: caller, target: target, phase: .awaitingTarget(ticks: ticks))
        advance(&local)
    }

    private mutating func advance(_ local: inout LocalNode) {
        // A leader that has stepped down learns so with its new role.
        guard local.isLeader, let attempt = current, case .awaitingTarget(let ticks) = attempt.phase else { return }
        do throws(RaftCore.TransferRefusal) {
            try local.core.transferLeadership(to: attempt.target)
            current?.phase = .underWay(since: local.now)
            softStateChanged(&local)
        } catch {
            if case .inactive = error, ticks > 0 {
                current?.phase = .awaitingTarget(ticks: ticks - 1)
            } else {
                end(.refused(.transfer(error)), &local)
            }
        }
    }

    private mutating func end(_ outcome: CommandOutcome, _ local: inout LocalNode) {
        local.tell(current?.caller, outcome)
        current = nil
    }

    mutating func softStateChanged(_ local: inout LocalNode) {
        guard let attempt = current else { return }
        switch attempt.phase {
        case .awaitingTarget:
            // Nothing has changed: the next leader may be asked.
            if !local.isLeader { end(.refused(.notLeader(local.core.leader)), &local) }
        case .underWay:
            guard let leader = local.core.leader else { return }
            if leader == attempt.target {
                end(.done, &local)
            } else if leader != local.id {
                end(.refused(.notTakenOver), &local)
            }
        }
    }

    mutating func tick(_ local: inout LocalNode) {
        guard let attempt = current else { return }
        switch attempt.phase {
        case .awaitingTarget: advance(&local)
        case .underWay(let since):
            if local.isLeader, local.core.transferTarget == nil {
                end(.refused(.notTakenOver), &local)
            } else if local.now.milliseconds(since: since) >= local.settings.membership.stepMilliseconds {
                end(.unknown(.timedOut), &local)
            }
        }
    }

    /// Gives up a transfer of that caller that has not begun: the caller does not wait any more.
    ///
    /// - Returns: what the caller may be told; nil: there is none.
    mutating func abandon(of caller: CommandCaller) -> CommandRefusal? {
        guard let attempt = current, attempt.caller == caller, case .awaitingTarget = attempt.phase else { return nil }
        current = nil
        return .transfer(.inactive(attempt.target))
    }

    mutating func end(_ reason: StopReason, _ local: inout LocalNode) {
        switch current?.phase {
        case .awaitingTarget: end(.refused(.stopped(reason)), &local)
        case .underWay: end(.unknown(.stopped(reason)), &local)
        case nil: break
        }
    }
}
