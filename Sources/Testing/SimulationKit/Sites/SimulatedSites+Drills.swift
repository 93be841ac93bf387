import Raft
import ReplicaCore

/// What replaces the calm in runs with a plan. In each drill, exactly one reaction of the autopilot is right.
extension SimulatedSites {
    static let patienceMicroseconds: UInt64 = 60_000_000

    func drill(_ layout: Layout) throws(InvariantViolation) {
        var gate = GateDrill(random: random.fork(), tally: tally)
        let refusedCount = try gate.run()
        if refusedCount > 0 { simulation.statistics.siteEvents[.throttled] = refusedCount }

        // A node with a wrong clock is not healthy, and would get no vote.
        let error = Int64(nodes[0].clock.wallMilliseconds(at: now)) - NodeClock.trueMilliseconds(at: now)
        if nodes[0].clock.wasStepped { nodes[0].clock.stepWall(byMilliseconds: -error) }
        try awaitPlan(layout)
        try insist(on: .verify, .convergesWhenHealed)
        guard settings.clientCount > 0 else { return }
        clients.resumeClients()
        try wait(.convergesWhenHealed, for: "the buckets") { clients.workload.isSetUp }
        if settings.hasPromotion { return try PromotionDrill(simulation, layout).run() }
        try slowDownDisks(layout.plan)
        (areClocksCorrected, replacements) = (true, [])
        try loseVoter(layout)
        if layout.sites.count > 1 { try loseSite(layout) }
        if layout == .standby { try switchSites() }
        try simulation.healing.stopClients()
    }

    // MARK: Waiting

    func wait(_ invariant: Invariant, for what: @autoclosure () -> String, until isDone: () -> Bool) throws(InvariantViolation)
    {
        let deadline = now + Self.patienceMicroseconds
        while !isDone() {
            guard now < deadline else {
                let status = simulation.leader()?.process.map { "\($0.replica.local.autopilotStatus)" } ?? "nobody leads"
                throw InvariantViolation(invariant, "waited in vain for \(what()); \(status)")
            }
            try simulation.run(for: 20_000)
        }
    }

    /// Repeats a command until it succeeds.
    func insist(on command: OperatorCommand, _ invariant: Invariant) throws(InvariantViolation) {
        var last: CommandOutcome?
        var isAsking = false
        try wait(invariant, for: "\(command), last answered with \(String(describing: last))") {
            switch last {
            case .done?, .joined?, .verified?, .snapshot?: return true
            case .refused?, .unknown?, nil: break
            }
            guard !isAsking, let leader = simulation.leader() else { return false }
            isAsking = true
            simulation.operators.ask(command, leader) { (last, isAsking) = ($0, false) }
            return false
        }
    }

    /// Until the voters are as planned, every site has its members, and the dead are reaped.
    private func awaitPlan(_ layout: Layout) throws(InvariantViolation) {
        try wait(.planIsReached, for: "the plan, with voters \(voters.map(\.number))") {
            guard let configuration = simulation.newestConfiguration, !configuration.isJoint else { return false }
            return simulation.healthyMembers.count == configuration.members.count && fullMembers.count >= layout.members.count
                && simulation.healthyMembers.allSatisfy { $0.process?.replica.local.core.configuration == configuration }
                && Layout.counts(voters.map(\.profile.site)) == simulation.checker?.reference.state.topology.plan?.voters
        }
    }

    // MARK: Drills

    private func slowDownDisks(_ plan: Plan) throws(InvariantViolation) {
        // The end of an earlier mark or pause may move the leader too. Clocks differ, so both must be well over.
        var steady = (leaderCount: simulation.statistics.leaderCount, since: now)
        try wait(.slowLeadersMoveOnce, for: "a leader that stays in its preferred site") {
            if simulation.statistics.leaderCount != steady.leaderCount { steady = (simulation.statistics.leaderCount, now) }
            guard let site = simulation.leader()?.profile.site, let topology = simulation.checker?.reference.state.topology
            else {
                return false
            }
            let end = max(topology.slowMark?.until ?? 0, topology.pausedUntil)
            guard now > steady.since + 400_000, NodeClock.trueMilliseconds(at: now) > Int64(end) + 500 else { return false }
            return site == (plan.leaderSites.first ?? site)
                && simulation.leader()?.process?.replica.local.successors.count == voters.count - 1
        }
        guard let slow = simulation.leader() else { return }
        for node in nodes { node.syncDelay = 25_000 }
        try expectTransfers(0, within: 2 * plan.slowAfter, "all disks are equally slow")
        for node in nodes { node.syncDelay = node === slow ? 50_000 : 0 }
        try expectTransfers(1, within: 5 * plan.slowAfter, "the disk of node \(slow.number) is slow")
        try ensure(.slowLeadersMoveOnce, simulation.leader() !== slow, "node \(slow.number) still leads with a slow disk")
        slow.syncDelay = 0
        try expectTransfers(0, within: 2 * plan.slowAfter, "node \(slow.number) has only just recovered")
        note(.steppedAside)
    }

    private func expectTransfers(_ count: Int, within milliseconds: UInt64, _ circumstance: String) throws(InvariantViolation) {
        let before = simulation.statistics.leaderCount
        for _ in 0..<milliseconds / 50 {
            // A disk that is not written to has no timings.
            if let leader = simulation.leader() { clients.burst(on: leader, count: 1) }
            try simulation.run(for: 50_000)
        }
        let seen = simulation.statistics.leaderCount - before
        try tally.ensure(.slowLeadersMoveOnce, seen == count, "the leader changes \(seen) times while \(circumstance)")
    }

    /// First for a short time, and then for good.
    private func loseVoter(_ layout: Layout) throws(InvariantViolation) {
        let before = voters
        let voter = random.pick(before)
        try interrupt(voter, forMilliseconds: layout.plan.replaceAfter * 4 / 5)
        try simulation.run(for: layout.plan.replaceAfter * 1_200)
        try tally.ensure(
            .shortOutagesChangeNothing, voters.map(\.id) == before.map(\.id),
            "a short outage of node \(voter.number) has changed the voters")
        try hinderReplacement(of: voter, layout)
        try simulation.retire(voter, as: .lost, reason: "its machine dies")
        try awaitPlan(layout)
        tally.count(.planIsReached)
    }

    private func interrupt(_ node: SimulatedNode, forMilliseconds milliseconds: UInt64) throws(InvariantViolation) {
        try simulation.stop(node, losing: .power, reason: "an outage")
        simulation.schedule(.restart(node.number), after: milliseconds * 1000)
    }

    /// Gives the autopilot one reason to wait for longer than `replaceAfter`. Invariant 61 checks that it does.
    private func hinderReplacement(of voter: SimulatedNode, _ layout: Layout) throws(InvariantViolation) {
        let milliseconds = 2 * layout.plan.replaceAfter
        let other = random.pick(voters.filter { $0 !== voter })
        var reasons: [SiteEvent] = [.diedInPause, .diedInSuccession]
        reasons.append(voters.count < 5 ? .diedWithoutSpare : .diedInOutage)
        let reason = random.pick(reasons)
        note(reason)
        switch reason {
        case .diedInPause:
            let end = now + milliseconds * 1000
            try insist(on: .changeTopology(.pause(milliseconds: milliseconds)), .planIsReached)
            pausedUntil = end
        case .diedInSuccession:
            try simulation.retire(other, as: .lost, reason: "its machine dies")
            try awaitPlan(layout)
        case .diedInOutage: try interrupt(other, forMilliseconds: milliseconds)
        default:
            for spare in fullMembers where spare.profile.site == voter.profile.site && !voters.contains(where: { $0 === spare })
            {
                try interrupt(spare, forMilliseconds: layout.plan.reapAfter * 9 / 10)
            }
            // No new machine joins until the voter is retired.
            try simulation.stop(voter, losing: .power, reason: "an outage")
            try simulation.run(for: milliseconds * 1000)
        }
    }

    /// For longer than any wait of the plan.
    private func loseSite(_ layout: Layout) throws(InvariantViolation) {
        let lost = drawMinoritySite(layout)
        let cut = simulation.links(around: nodes.filter { $0.profile.site == lost[0].profile.site })
        simulation.network.cut(cut)
        try simulation.run(for: layout.plan.reapAfter * 1_600)
        if layout != .twoSites {
            let before = simulation.checker?.committed.last
            try wait(.convergesWhenHealed, for: "a write while site \(lost[0].profile.site) is cut off") {
                simulation.checker?.committed.last != before
            }
        }
        try tally.ensure(
            .shortOutagesChangeNothing, lost.allSatisfy { simulation.newestConfiguration?.members.contains($0.id) == true },
            "a member of site \(lost[0].profile.site) was reaped while the whole site was silent")
        simulation.network.mend(cut)
        simulation.reconnectAll()
        try awaitPlan(layout)
    }

    /// The members of a site that has no quorum of its own.
    func drawMinoritySite(_ layout: Layout) -> [SimulatedNode] {
        let counts = Layout.counts(voters.map(\.profile.site))
        let candidates = layout.sites.filter { counts[$0, default: 0] <= voters.count / 2 }
        let site = random.pick(candidates)
        return fullMembers.filter { $0.profile.site == site }
    }

    func switchSites() throws(InvariantViolation) {
        let site = drawMinoritySite(.standby)[0].profile.site
        let since = simulation.checker?.committed.last ?? .zero
        try insist(on: .switchSite(site), .switchesLoseNothing)
        try checkSwitch(to: site, since: since)
        try wait(.switchesLoseNothing, for: "a leader in site \(site)") { simulation.leader()?.profile.site == site }
    }
}
