import MetadataState
import Raft

/// On the leader: the commands that take a single entry, which are changes of the topology, joins and departures. They queue up
/// here and not in `Membership`, whose operations can take days.
struct TopologyCommands: Sendable {
    /// The entry that a command needs.
    struct Draft {
        var changes: [TopologyChange] = []
        var steps: [MembershipStep] = []
        var members: [Member] = []
    }

    private struct Pending: Sendable {
        let command: OperatorCommand
        let caller: CommandCaller
        let term: Term
        let since: ClockReading
        /// Nil: it has not been proposed.
        var index: LogIndex?
    }

    /// Enough for all members that a cluster can have to join at once.
    private static let countMax = 128

    private var pending: [Pending] = []

    mutating func begin(_ command: OperatorCommand, _ caller: CommandCaller, _ local: inout LocalNode) {
        guard pending.count < Self.countMax else { return local.tell(caller, .refused(.busy)) }
        pending.append(Pending(command: command, caller: caller, term: local.core.term, since: local.now))
        advance(&local)
    }

    mutating func advance(_ local: inout LocalNode) {
        var place = 0
        while place < pending.count {
            if let outcome = Self.advance(&pending[place], &local) {
                local.tell(pending.remove(at: place).caller, outcome)
            } else {
                place += 1
            }
        }
    }

    /// - Returns: nil if it has to wait.
    private static func advance(_ entry: inout Pending, _ local: inout LocalNode) -> CommandOutcome? {
        guard local.isLeader, local.core.term == entry.term else {
            return entry.index == nil ? .refused(.notLeader(local.core.leader)) : .unknown(.leadershipLost)
        }
        let isLate = local.now.milliseconds(since: entry.since) >= local.settings.membership.stepMilliseconds
        if let index = entry.index {
            if local.applied >= index { return success(of: entry.command, local) }
            return isLate ? .unknown(.timedOut) : nil
        }
        if isLate { return .refused(.busy) }
        guard local.isTopologySettled, let time = local.clusterTime else { return nil }
        do throws(CommandRefusal) {
            guard let draft = try Self.draft(entry.command, at: time, local) else { return success(of: entry.command, local) }
            // Whatever keeps a leader from proposing it passes.
            entry.index = try? local.propose(draft.changes, steps: draft.steps, members: draft.members)
            return nil
        } catch { return awaitsVitals(entry, local) ? nil : .refused(error) }
    }

    /// Just after a start, a refusal may only mean that a member has not yet reported its site or its start count.
    private static func awaitsVitals(_ entry: Pending, _ local: LocalNode) -> Bool {
        guard case .changeTopology = entry.command,
            local.now.milliseconds(since: entry.since) < local.settings.unreachableMilliseconds
        else { return false }
        return !local.unrecordedProfiles.isEmpty
            || local.core.configuration.members.contains { local.isHeard($0) && local.vitals(of: $0) == nil }
    }

    private static func success(of command: OperatorCommand, _ local: LocalNode) -> CommandOutcome {
        guard case .join(let request) = command else { return .done }
        return request.grant(local).map(CommandOutcome.joined) ?? .refused(.busy)
    }

    /// A node that leaves is answered when its removal is committed, because applying that closes the connection to it.
    ///
    /// - Returns: whether there is one.
    mutating func answerLeaver(_ local: inout LocalNode) -> Bool {
        for place in pending.indices {
            let entry = pending[place]
            guard case .peer(let node, _) = entry.caller, entry.command == .leave(node), let index = entry.index,
                local.core.term == entry.term, local.core.commit >= index
            else { continue }
            local.tell(pending.remove(at: place).caller, .done)
            return true
        }
        return false
    }

    mutating func end(_ reason: StopReason, _ local: inout LocalNode) {
        for entry in pending {
            local.tell(entry.caller, entry.index == nil ? .refused(.stopped(reason)) : .unknown(.stopped(reason)))
        }
        pending = []
    }

    // MARK: Checks

    /// - Returns: nil if it is so already.
    private static func draft(_ command: OperatorCommand, at time: UInt64, _ local: LocalNode) throws(CommandRefusal) -> Draft?
    {
        switch command {
        case .changeTopology(let change): return Draft(changes: [try checked(change, at: time, local)])
        case .join(let request): return try request.draft(at: time, local)
        case .leave(let node):
            if local.wasRemoved(node) { return nil }
            guard !local.core.configuration.hasVoter(node) else {
                throw .because(.conflict, "node \(node) is a voter, so it must be removed or replaced instead")
            }
            guard local.core.configuration.learners.hasSorted(node) else { throw .notMember(node) }
            return Draft(
                changes: local.needsClaim(toRemove: node) ? [.claimForRemoved] : [], steps: [MembershipStep(.remove, node)])
        default: preconditionFailure("a command that takes more than one entry")
        }
    }

    private static func checked(
        _ change: TopologyChange, at time: UInt64, _ local: LocalNode
    ) throws(CommandRefusal) -> TopologyChange {
        let topology = local.topology
        switch change {
        case .setPlan(let plan?): try check(plan, local)
        case .amendPlan(let old, let new):
            // A command may be repeated after an election.
            guard topology.plan == old || topology.plan == new else {
                throw .because(.conflict, "the plan was changed at the same time; check it and try again")
            }
            return try checked(.setPlan(new), at: time, local)
        case .pause, .resume:
            guard topology.plan != nil else { throw .because(.conflict, "the autopilot is off, because no plan is set") }
        case .addToken:
            guard topology.tokens.count(where: { $0.isUsable(at: time) }) < Topology.tokenCountMax else {
                throw .because(.conflict, "there are already \(Topology.tokenCountMax) valid tokens; revoke one first")
            }
        case .revokeToken(let id):
            guard topology.tokens.contains(where: { $0.id == id }) else { throw .because(.notFound, "there is no token \(id)") }
        case .drain(let node, _):
            guard local.core.configuration.members.hasSorted(node) else { throw .notMember(node) }
            guard let vitals = local.vitals(of: node) else {
                throw .because(.conflict, "node \(node) is not responding, so it cannot be drained")
            }
            return .drain(node, start: vitals.start)
        case .undrain(let node):
            guard local.core.configuration.members.hasSorted(node) else { throw .notMember(node) }
        case .setTenantWeight(let tenant, .some):
            guard topology.hasRoom(forTenant: tenant) else {
                throw .because(.conflict, "at most \(Topology.tenantCountMax) tenants can have their own weight")
            }
        default: break
        }
        return change
    }

    private static func check(_ plan: Plan, _ local: LocalNode) throws(CommandRefusal) {
        // The times of a plan can be adjusted even while the cluster falls short of it.
        guard plan.voters != local.topology.plan?.voters else { return }
        for site in plan.sites { try local.requireMembers(plan.voters[site, default: 0], in: site, to: "meet the plan") }
        let count = local.core.configuration.voters.count
        guard plan.voterCount >= count else {
            throw .because(
                .conflict,
                "cannot meet the plan: the cluster has \(count) voters, and the autopilot never lowers their number; "
                    + "to go below \(LocalNode.shrunkVoterCountMin), remove voters first, with the autopilot paused or off")
        }
    }
}
