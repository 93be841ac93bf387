import Raft
import ReplicaCore

/// Runs with a plan: distances, vitals, machines that join and leave, and the faults of whole sites.
final class SimulatedSites: SimulatedFeature {
    /// A machine that has no id yet.
    struct Joiner {
        var incarnation: Incarnation
        var profile: MemberProfile
        var nextAttempt: UInt64 = 0
    }

    enum Token: UInt8 {
        case member = 1
        case reader, expired, revoked, foreign

        var hash: [UInt8] { Array(repeating: rawValue, count: JoinToken.hashByteCount) }
    }

    /// The limit of the readers' token.
    static let readerCountMax = 2

    var random: SeededRandom
    var joiners: [Joiner] = []
    /// The disks that were given a valid token, and what it allows them to be.
    var invited: [Incarnation: MemberProfile] = [:]
    /// Readers that have asked to leave.
    var leavers: Set<NodeID> = []
    /// Members that are gone are replaced by new machines.
    var isStaffed = true
    /// When the layout was complete; nil: not yet.
    var deployedAt: UInt64?
    /// Each entry that replaces a voter, committed or not, and when it was appended.
    var replacements: [(index: LogIndex, term: Term, at: UInt64)] = []
    /// The earliest end of the last pause that was confirmed.
    var pausedUntil: UInt64 = 0
    /// A clock that was stepped is right again, and all nodes have measured it since.
    var areClocksCorrected = false
    /// Of a run's first cluster: all that descend from it.
    var successors: [Simulation] = []

    override init(_ simulation: Simulation) {
        random = SeededRandom(seed: simulation.settings.seed ^ 0x53_6974_6573)
        super.init(simulation)
    }

    override var isEnabled: Bool { settings.layout != nil }
    override var replacesCalm: Bool { true }

    override func added(_ node: SimulatedNode) {
        guard let founders = settings.layout?.founders, node.number <= min(settings.nodeCount, founders.count) else { return }
        node.profile = MemberProfile(site: founders[node.number - 1], zone: node.number % 2 == 0 ? "a" : "b")
    }

    override func willHandle(_ event: ReplicaEvent, _ node: SimulatedNode, _ process: NodeProcess) {
        if process.hearing != nil { hear(event, node, process) }
    }

    override func membersChanged() throws(InvariantViolation) { try checkAdmissions() }

    override func checkHealed() throws(InvariantViolation) {
        if let layout = settings.layout { try drill(layout) }
    }

    override func conclude() {
        for successor in successors {
            successor.conclude()
            simulation.statistics.add(successor.statistics)
            simulation.trace.mix(successor.trace.digest)
        }
    }

    override func report() -> [String] { successors.flatMap { ["promoted cluster:"] + $0.report().map { "  " + $0 } } }

    func note(_ event: SiteEvent) { simulation.statistics.siteEvents[event, default: 0] += 1 }

    var voters: [SimulatedNode] { (simulation.newestConfiguration?.voters ?? []).compactMap { simulation.node($0) } }

    /// The healthy members without the readers.
    var fullMembers: [SimulatedNode] { simulation.healthyMembers.filter { $0.profile.role == .member } }

    /// Tells the replica how long its recent syncs took, as often as it sends its status.
    override func ticked(_ node: SimulatedNode) throws(InvariantViolation) {
        guard let process = node.process, now >= process.timedAt + process.settings.statusMilliseconds * 1000 else { return }
        let mean = process.syncs.count == 0 ? nil : UInt32(clamping: process.syncs.microseconds / process.syncs.count)
        (process.timedAt, process.syncs) = (now, (0, 0))
        try simulation.feed(.observed(.timings(NodeTimings(fsyncMicroseconds: mean, loopDelayMicroseconds: 0))), to: node)
    }

    // MARK: The beginning

    override func setUp() throws(InvariantViolation) {
        guard let layout = settings.layout else { return }
        typealias Token = SimulatedSites.Token
        let revoked = JoinToken(hash: Token.revoked.hash, role: .member)
        let readers = JoinToken(hash: Token.reader.hash, role: .reader, nodeCountMax: SimulatedSites.readerCountMax)
        let changes: [TopologyChange] = [
            .addToken(JoinToken(hash: Token.member.hash, role: .member), milliseconds: .max),
            .addToken(readers, milliseconds: .max),
            .addToken(JoinToken(hash: Token.expired.hash, role: .member), milliseconds: 1),
            .addToken(revoked, milliseconds: .max), .revokeToken(id: revoked.id), .setPlan(layout.plan),
        ]
        for change in changes { try insist(on: .changeTopology(change), .planIsReached) }
        try siteTurn(layout)
        try wait(.planIsReached, for: "all members to join") { fullMembers.count == layout.members.count }
        deployedAt = now
    }

    // MARK: Operators and autoscalers

    private func siteTurn(_ layout: Layout) throws(InvariantViolation) {
        guard isStaffed else { return }
        simulation.after(50...150) { try self.siteTurn(layout) }
        try staff(layout)
        guard let deployedAt = deployedAt, !isHealing else { return }
        let site = random.pick(layout.sites)
        let reader = simulation.healthyMembers.first { $0.profile.role == .reader }
        switch random.next(below: 24) {
        case 0..<3 where nodes.count < Network.idMax / 2: join(drawJoiner(in: site, as: .reader), with: .reader)
        case 3, 4:
            guard let reader else { return }
            leavers.insert(reader.id)
            simulation.operators.ask(.leave(reader.id), reader, isForwarded: true)
        case 5:
            guard let reader, let leader = simulation.leader() else { return }
            let wanted = (voters.dropLast().map(\.id) + [reader.id]).sorted()
            simulation.operators.ask(random.chance(1, in: 2) ? .setVoters(wanted) : .add(reader.id, address: []), leader)
        case 6, 7:
            // The majority's time is only an estimate.
            let hasExpired = now > deployedAt + 1_000_000
            let tokens: [SimulatedSites.Token] = [.foreign, .revoked, hasExpired ? .expired : .foreign]
            join(drawJoiner(in: site, as: .member), with: random.pick(tokens))
        case 8:
            guard let leader = simulation.leader() else { return }
            simulation.operators.ask(.changeTopology(.pause(milliseconds: 300)), leader) { [end = now + 300_000] outcome in
                if outcome == .done { self.pausedUntil = end }
            }
        case 9..<13 where layout == .standby && !simulation.operators.hasWaitingCommands:
            guard let leader = simulation.leader(), leader.profile.site != site else { return }
            simulation.operators.ask(.switchSite(site), leader) {
                [since = simulation.checker?.committed.last ?? .zero] outcome in
                if outcome == .done { try self.checkSwitch(to: site, since: since) }
            }
        default: break
        }
    }

    /// Starts a machine for each member that a site lacks, and sooner or later turns off those that were removed.
    private func staff(_ layout: Layout) throws(InvariantViolation) {
        for node in nodes where node.condition == .serves && simulation.newestConfiguration?.members.contains(node.id) == false
        {
            guard isHealing || random.chance(1, in: 8) else { continue }
            try simulation.retire(node, as: .removed, reason: "it is no member, and is turned off")
        }
        let present = Layout.counts(fullMembers.map(\.profile.site) + joiners.map(\.profile.site))
        let wanted = Layout.counts(layout.members)
        for site in layout.sites where present[site, default: 0] < wanted[site, default: 0] {
            guard isHealing || nodes.count < Network.idMax / 2 else { break }
            let joiner = drawJoiner(in: site, as: .member)
            joiners.append(joiner)
        }
        for (place, joiner) in joiners.enumerated() where joiner.nextAttempt <= now {
            joiners[place].nextAttempt = now + 400_000
            join(joiner, with: .member)
        }
    }

    // MARK: Joining

    private func drawJoiner(in site: String, as role: MemberRole) -> SimulatedSites.Joiner {
        SimulatedSites.Joiner(
            incarnation: Incarnation(random.next() | 1),
            profile: MemberProfile(site: site, zone: random.pick(["a", "b"]), role: role))
    }

    func joinRequest(_ incarnation: Incarnation, _ profile: MemberProfile, _ token: SimulatedSites.Token) -> JoinRequest {
        JoinRequest(
            tokenHash: token.hash, incarnation: incarnation, address: Array("host-\(incarnation):9200".utf8),
            site: profile.site, zone: profile.zone)
    }

    private func join(_ joiner: SimulatedSites.Joiner, with token: SimulatedSites.Token) {
        guard let contact = simulation.anyNode() else { return }
        if token == .member || token == .reader { invited[joiner.incarnation] = joiner.profile }
        simulation.operators.ask(.join(joinRequest(joiner.incarnation, joiner.profile, token)), contact, isForwarded: true) {
            outcome in
            if case .refused(.topology(let refusal)) = outcome, refusal.kind == .denied { self.note(.denied) }
            if case .joined(let grant) = outcome { try self.take(grant, for: joiner) }
        }
    }

    private func take(_ grant: JoinGrant, for joiner: SimulatedSites.Joiner) throws(InvariantViolation) {
        guard let node = simulation.node(grant.node), node.isWiped || node.life > 0 || node.incarnation == joiner.incarnation
        else {
            throw InvariantViolation(.tokensLimitJoining, "a disk is given id \(grant.node), which the log has not given to it")
        }
        // An earlier attempt may have been answered already.
        guard joiner.profile.role == .reader || joiners.contains(where: { $0.incarnation == joiner.incarnation }) else {
            return
        }
        try ensure(.tokensLimitJoining, node.condition == .lost && node.life == 0, "id \(grant.node) is given out twice")
        joiners.removeAll { $0.incarnation == joiner.incarnation }
        node.condition = .serves
        simulation.schedule(.restart(node.number), after: 1_000)
        note(joiner.profile.role == .reader ? .readerJoined : .joined)
    }

    // MARK: Faults

    func causeSiteFault(_ kind: FaultClasses, _ node: SimulatedNode, _ random: inout SeededRandom) throws(InvariantViolation) {
        let duration = UInt64(random.pick([200_000, 700_000, 2_500_000]))
        switch kind {
        case .siteCuts:
            var cut = simulation.links(around: nodes.filter { $0.profile.site == node.profile.site })
            // Or only the way to one other site.
            if let other = nodes.last(where: { $0.profile.site != node.profile.site })?.profile.site, random.chance(1, in: 3) {
                cut.removeAll { nodes[$0.from - 1].profile.site != other && nodes[$0.to - 1].profile.site != other }
            }
            simulation.network.cut(cut)
            simulation.schedule(.mend(.links(cut)), after: duration)
        case .slowDisks:
            let slow = random.chance(1, in: 2) ? simulation.leader() ?? node : node
            slow.syncDelay = 50_000
            simulation.schedule(.mend(.syncDelay(node: slow.number)), after: duration)
        default:
            guard node.profile.role == .reader || simulation.faults.canLose(node) else { return }
            try simulation.retire(node, as: .lost, reason: "its machine dies")
            try simulation.bodies.checkBodiesExist("node \(node.number) has died")
        }
    }
}
