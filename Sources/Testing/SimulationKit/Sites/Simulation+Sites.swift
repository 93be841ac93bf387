import Raft
import ReplicaCore

/// Runs with a plan: distances, vitals, machines that join and leave, and the faults of whole sites.
extension Simulation {
    func note(_ event: SiteEvent) { statistics.siteEvents[event, default: 0] += 1 }

    /// What the way between two nodes adds to a message's delay: half of a round trip of 80 ms.
    func distance(_ sender: Int, _ receiver: Int) -> UInt64 {
        settings.layout == nil || nodes[sender - 1].profile.site == nodes[receiver - 1].profile.site ? 0 : 40_000
    }

    var voters: [SimulatedNode] { (newestConfiguration?.voters ?? []).compactMap { node($0) } }

    /// The healthy members without the readers.
    var fullMembers: [SimulatedNode] { healthyMembers.filter { $0.profile.role == .member } }

    func links(around group: [SimulatedNode]) -> [Link] {
        let inside = group.map(\.number)
        return Link.between(inside, nodes.map(\.number).filter { !inside.contains($0) })
    }

    /// Tells the replica how long its recent syncs took, as often as it sends its status.
    func reportTimings(_ node: SimulatedNode) throws(InvariantViolation) {
        guard let process = node.process, now >= process.timedAt + process.settings.statusMilliseconds * 1000 else { return }
        let mean = process.syncs.count == 0 ? nil : UInt32(clamping: process.syncs.microseconds / process.syncs.count)
        (process.timedAt, process.syncs) = (now, (0, 0))
        try feed(.observed(.timings(NodeTimings(fsyncMicroseconds: mean, loopDelayMicroseconds: 0))), to: node)
    }

    // MARK: The beginning

    func deploy(_ layout: Layout) throws(InvariantViolation) {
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
        sites.deployedAt = now
    }

    // MARK: Operators and autoscalers

    private func siteTurn(_ layout: Layout) throws(InvariantViolation) {
        guard sites.isStaffed else { return }
        after(50...150) { try self.siteTurn(layout) }
        try staff(layout)
        guard let deployedAt = sites.deployedAt, !isHealing else { return }
        let site = sites.random.pick(layout.sites)
        let reader = healthyMembers.first { $0.profile.role == .reader }
        switch sites.random.next(below: 24) {
        case 0..<3 where nodes.count < Network.idMax / 2: join(drawJoiner(in: site, as: .reader), with: .reader)
        case 3, 4:
            guard let reader else { return }
            sites.leavers.insert(reader.id)
            ask(.leave(reader.id), reader, isForwarded: true)
        case 5:
            guard let reader, let leader = leader() else { return }
            let wanted = (voters.dropLast().map(\.id) + [reader.id]).sorted()
            ask(sites.random.chance(1, in: 2) ? .setVoters(wanted) : .add(reader.id, address: []), leader)
        case 6, 7:
            // The majority's time is only an estimate.
            let hasExpired = now > deployedAt + 1_000_000
            let tokens: [SimulatedSites.Token] = [.foreign, .revoked, hasExpired ? .expired : .foreign]
            join(drawJoiner(in: site, as: .member), with: sites.random.pick(tokens))
        case 8:
            guard let leader = leader() else { return }
            ask(.changeTopology(.pause(milliseconds: 300)), leader) { [end = now + 300_000] outcome in
                if outcome == .done { self.sites.pausedUntil = end }
            }
        case 9..<13 where layout == .standby && !hasWaitingCommands:
            guard let leader = leader(), leader.profile.site != site else { return }
            ask(.switchSite(site), leader) { [since = checker?.committed.last ?? .zero] outcome in
                if outcome == .done { try self.checkSwitch(to: site, since: since) }
            }
        default: break
        }
    }

    /// Starts a machine for each member that a site lacks, and sooner or later turns off those that were removed.
    private func staff(_ layout: Layout) throws(InvariantViolation) {
        for node in nodes where node.condition == .serves && newestConfiguration?.members.contains(node.id) == false {
            guard isHealing || sites.random.chance(1, in: 8) else { continue }
            try retire(node, as: .removed, reason: "it is no member, and is turned off")
        }
        let present = Layout.counts(fullMembers.map(\.profile.site) + sites.joiners.map(\.profile.site))
        let wanted = Layout.counts(layout.members)
        for site in layout.sites where present[site, default: 0] < wanted[site, default: 0] {
            guard isHealing || nodes.count < Network.idMax / 2 else { break }
            let joiner = drawJoiner(in: site, as: .member)
            sites.joiners.append(joiner)
        }
        for (place, joiner) in sites.joiners.enumerated() where joiner.nextAttempt <= now {
            sites.joiners[place].nextAttempt = now + 400_000
            join(joiner, with: .member)
        }
    }

    /// Stops a node, which does not start again.
    func retire(_ node: SimulatedNode, as condition: NodeCondition, reason: String) throws(InvariantViolation) {
        node.condition = condition
        try stop(node, losing: .power, reason: reason)
    }

    // MARK: Joining

    private func drawJoiner(in site: String, as role: MemberRole) -> SimulatedSites.Joiner {
        SimulatedSites.Joiner(
            incarnation: Incarnation(sites.random.next() | 1),
            profile: MemberProfile(site: site, zone: sites.random.pick(["a", "b"]), role: role))
    }

    func joinRequest(_ incarnation: Incarnation, _ profile: MemberProfile, _ token: SimulatedSites.Token) -> JoinRequest {
        JoinRequest(
            tokenHash: token.hash, incarnation: incarnation, address: Array("host-\(incarnation):9200".utf8),
            site: profile.site, zone: profile.zone)
    }

    private func join(_ joiner: SimulatedSites.Joiner, with token: SimulatedSites.Token) {
        guard let contact = anyNode() else { return }
        if token == .member || token == .reader { sites.invited[joiner.incarnation] = joiner.profile }
        ask(.join(joinRequest(joiner.incarnation, joiner.profile, token)), contact, isForwarded: true) { outcome in
            if case .refused(.topology(let refusal)) = outcome, refusal.kind == .denied { self.note(.denied) }
            if case .joined(let grant) = outcome { try self.take(grant, for: joiner) }
        }
    }

    private func take(_ grant: JoinGrant, for joiner: SimulatedSites.Joiner) throws(InvariantViolation) {
        guard let node = node(grant.node), node.isWiped || node.life > 0 || node.incarnation == joiner.incarnation else {
            throw InvariantViolation(.tokensLimitJoining, "a disk is given id \(grant.node), which the log has not given to it")
        }
        // An earlier attempt may have been answered already.
        guard joiner.profile.role == .reader || sites.joiners.contains(where: { $0.incarnation == joiner.incarnation }) else {
            return
        }
        try ensure(.tokensLimitJoining, node.condition == .lost && node.life == 0, "id \(grant.node) is given out twice")
        sites.joiners.removeAll { $0.incarnation == joiner.incarnation }
        node.condition = .serves
        schedule(.restart(node.number), after: 1_000)
        note(joiner.profile.role == .reader ? .readerJoined : .joined)
    }

    // MARK: Faults

    func causeSiteFault(_ kind: FaultClasses, _ node: SimulatedNode, _ random: inout SeededRandom) throws(InvariantViolation) {
        let duration = UInt64(random.pick([200_000, 700_000, 2_500_000]))
        switch kind {
        case .siteCuts:
            var cut = links(around: nodes.filter { $0.profile.site == node.profile.site })
            // Or only the way to one other site.
            if let other = nodes.last(where: { $0.profile.site != node.profile.site })?.profile.site, random.chance(1, in: 3) {
                cut.removeAll { nodes[$0.from - 1].profile.site != other && nodes[$0.to - 1].profile.site != other }
            }
            network.cut(cut)
            schedule(.mend(.links(cut)), after: duration)
        case .slowDisks:
            let slow = random.chance(1, in: 2) ? leader() ?? node : node
            slow.syncDelay = 50_000
            schedule(.mend(.syncDelay(node: slow.number)), after: duration)
        default:
            guard node.profile.role == .reader || canLose(node) else { return }
            try retire(node, as: .lost, reason: "its machine dies")
            try checkBodiesExist("node \(node.number) has died")
        }
    }
}
