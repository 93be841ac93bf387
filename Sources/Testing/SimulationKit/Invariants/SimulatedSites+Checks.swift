import MetadataState
import Raft
import ReplicaCore

/// Invariants 54, 57, 60, 61 and 63. Sites and roles are those of the machines, not those that the topology records.
extension SimulatedSites {
    /// Longer than the replica takes to call a node unreachable, even if it is paused meanwhile.
    private static let deadMilliseconds: UInt64 = 2_000
    /// More than two right clocks can differ by.
    private static let clockSlackMicroseconds: UInt64 = 50_000

    /// Pauses and the time between replacements go by wall clocks. Only that of node 1 is ever stepped.
    private var hasRightClocks: Bool { areClocksCorrected || !nodes[0].clock.wasStepped }

    func hear(_ event: ReplicaEvent, _ node: SimulatedNode, _ process: NodeProcess) {
        guard case .received(let envelope) = event else { return }
        process.hearing?.heard(envelope.from.node, at: node.clockReading(at: now))
        guard case .raft(let term, .heartbeatResponse) = envelope.message, term == simulation.checker?.view(node.id).term else {
            return
        }
        process.hearing?.answered(envelope.from.node, at: node.clockReading(at: now))
    }

    /// A leader appends these entries.
    func checkSteps(_ entries: [Entry], by leader: SimulatedNode, _ core: RaftCore) throws(InvariantViolation) {
        guard let plan = settings.layout?.plan, let hearing = leader.process?.hearing else { return }
        let (before, clock) = (core.configuration, leader.clockReading(at: now))
        func profile(_ id: NodeID) -> MemberProfile { simulation.node(id)?.profile ?? MemberProfile() }
        func requireSilence(of id: NodeID, _ needed: UInt64, _ verb: String) throws(InvariantViolation) {
            let silence = id == leader.id ? 0 : hearing.longestSilence(of: id, at: clock)
            try tally.ensure(
                .shortOutagesChangeNothing, silence >= needed,
                "node \(leader.id) \(verb) node \(id), which was silent for at most \(silence) ms of its term, not \(needed)")
        }
        for entry in entries where entry.type == .configurationChange && entry.term == core.term {
            guard let after = before.changed(by: entry) else { continue }
            for id in before.members where !after.members.contains(id) {
                try ensure(
                    .votersNeverFall, !before.hasVoter(id), "node \(leader.id) removes voter \(id), which should be a spare")
                note(leavers.contains(id) ? .left : .reaped)
                if leavers.contains(id) { continue }
                try requireSilence(of: id, profile(id).role == .reader ? plan.reapReadersAfter : plan.reapAfter, "reaps")
            }
            guard after.voters != before.voters else { continue }
            try tally.ensure(
                .votersNeverFall, after.voters.count >= before.voters.count,
                "node \(leader.id) goes from the voters \(before.voters) to \(after.voters)")
            for id in after.voters where !before.voters.contains(id) {
                try ensure(.tokensLimitJoining, profile(id).role == .member, "node \(leader.id) gives reader \(id) a vote")
                let silence = hearing.silence(of: id, at: clock)
                try ensure(
                    .votersNeverFall, silence < Self.deadMilliseconds,
                    "node \(leader.id) gives a vote to node \(id), which has been silent for \(silence) ms")
            }
            // Only a switch takes all votes from a site.
            let remaining = after.voters.map { profile($0).site }
            for id in before.voters where !after.voters.contains(id) {
                guard settings.layout != .standby || remaining.contains(profile(id).site) else { continue }
                try requireSilence(of: id, plan.replaceAfter, "replaces")
                let absent = before.voters.filter { $0 != id && $0 != leader.id && hearing.isAbsent($0, at: clock) }
                try ensure(
                    .shortOutagesChangeNothing, absent.isEmpty || !hearing.isAbsent(id, at: clock),
                    "node \(leader.id) replaces node \(id) while the voters \(absent) are silent too")
                for spare in after.voters where !before.voters.contains(spare) {
                    let presence = hearing.presence(of: spare, at: clock)
                    try ensure(
                        .shortOutagesChangeNothing, presence >= plan.stableAfter,
                        "node \(leader.id) gives a vote to node \(spare), which it has heard for only \(presence) ms")
                }
                try checkSpacing(of: entry, plan)
                note(.replaced)
            }
        }
    }

    private func checkSpacing(of replacement: Entry, _ plan: Plan) throws(InvariantViolation) {
        let previous = replacements.last { simulation.checker?.committed.image.entry(at: $0.index)?.term == $0.term }
        replacements.append((replacement.index, replacement.term, now))
        guard let previous, hasRightClocks else { return }
        try tally.ensure(
            .shortOutagesChangeNothing, now - previous.at + Self.clockSlackMicroseconds >= plan.replaceEvery * 1000,
            "entry \(replacement.index) replaces a voter only \((now - previous.at) / 1000) ms after entry \(previous.index)")
    }

    /// A leader proposes a step. A switch is the operator's own.
    func checkPause(_ decision: Decision, by leader: SimulatedNode) throws(InvariantViolation) {
        guard decision.kind != .switchSite, hasRightClocks else { return }
        try ensure(
            .shortOutagesChangeNothing, now + Self.clockSlackMicroseconds >= pausedUntil,
            "node \(leader.id) decides to \(decision.action) during a pause")
    }

    /// A change of members is committed. Each new id gets its machine, which counts as lost until it is told of the id.
    func checkAdmissions() throws(InvariantViolation) {
        guard settings.layout != nil, let state = simulation.checker?.reference.state else { return }
        let members = state.members.filter { state.configuration.members.contains($0.node) }
        for member in members where simulation.node(member.node) == nil {
            let (id, disk) = (member.node, member.identity.incarnation)
            guard let profile = invited[disk], profile == state.topology.profile(of: id) else {
                throw InvariantViolation(.tokensLimitJoining, "node \(id) joins without a token for its role and site")
            }
            let idCount = members.count { $0.identity.incarnation == disk }
            try tally.ensure(.tokensLimitJoining, idCount == 1, "the disk of node \(id) is a member \(idCount) times")
            try ensure(.tokensLimitJoining, Int(id.rawValue) == nodes.count + 1, "id \(id) follows id \(nodes.count)")
            let machine = simulation.addNode()
            (machine.incarnation, machine.profile, machine.condition) = (disk, profile, .lost)
        }
        let readerCount = members.count { simulation.node($0.node)?.profile.role == .reader }
        try ensure(
            .tokensLimitJoining, readerCount <= SimulatedSites.readerCountMax,
            "\(readerCount) readers have joined with one token")
    }

    /// A switch is reported as done.
    ///
    /// - Parameter since: what was committed when it was asked for.
    func checkSwitch(to site: String, since: LogIndex) throws(InvariantViolation) {
        guard let checker = simulation.checker else { return }
        let later = checker.committed.configurations.filter { $0.since > since }.map { $0.configuration }
        let reached = ([checker.committed.configuration(at: since)] + later).last { configuration in
            !configuration.isJoint && configuration.voters.allSatisfy { simulation.node($0)?.profile.site == site }
        }
        guard let voters = reached?.voters else {
            throw InvariantViolation(.switchesLoseNothing, "the switch to \(site) is called done, and other sites still vote")
        }
        let holders = voters.filter { checker.holdsDurably($0, since, checker.committed.digest(at: since) ?? 0) }
        try tally.ensure(
            .switchesLoseNothing, holders.count > voters.count / 2,
            "after the switch to \(site), only \(holders) of the voters \(voters) have entry \(since)")
        note(.switched)
    }

    /// An effect of a node that has been told of its cluster's successor.
    func checkFenced(_ effect: ReplicaEffect, _ node: SimulatedNode) throws(InvariantViolation) {
        let isServing: Bool
        switch effect {
        case .complete(_, .refused): isServing = false
        case .complete, .send: isServing = true
        // The server refuses eventual reads before they reach the replica.
        case .completeRead(let token, .ready):
            isServing = clients.workload.calls[token.rawValue]?.read?.consistency != .eventual
        default: return
        }
        try tally.ensure(
            .supersededNodesStop, !isServing, "node \(node.id) knows that it is superseded, and goes on: \(effect)")
    }
}
