import Raft

/// Who may become a member or a voter.
extension LocalNode {
    var hasRoomForMember: Bool {
        core.configuration.members.count < MembershipLimits.listCountMax / 2 && members.count < MembershipLimits.memberCountMax
    }

    func objection(toVoter node: NodeID) -> CommandRefusal? {
        if topology.isReader(node) { return .because(.conflict, "node \(node) is a reader, and readers never vote") }
        guard topology.wasAssigned(node), members.member(node) == nil else { return nil }
        let greatest = max(topology.assigned.last?.upperBound ?? 0, members.last?.node.rawValue ?? 0)
        return .because(
            .conflict, "the id \(node) belonged to a node that has left; a new node needs a new id, well above \(greatest)")
    }

    /// Refuses an operator's choice that the autopilot would only undo.
    func objection(toVoters voters: [NodeID]) -> CommandRefusal? {
        let counts = Dictionary(grouping: voters) { topology.profile(of: $0).site }.mapValues(\.count)
        guard let plan = activePlan, plan.voters != counts else { return nil }
        return .because(.conflict, "these voters do not match the plan; change it, or pause the autopilot first")
    }

    /// Those with members other than readers, sorted.
    var sites: [String] { Set(fullMembers.map { topology.profile(of: $0).site }).sorted() }

    private func possibleVoters(in site: String) -> [NodeID] { fullMembers.filter { topology.profile(of: $0).site == site } }

    func requireMembers(_ needed: Int, in site: String, to purpose: String) throws(CommandRefusal) {
        let count = possibleVoters(in: site).count
        guard count < needed else { return }
        var text = "cannot \(purpose): site \(site) has \(Phrase.count(count, "member")) that can vote, and needs \(needed)"
        if count == 0 { text += "; the members are in \(sites.joined(separator: ", "))" }
        throw .because(.conflict, text)
    }

    /// As many of the site's members as there are voters now: healthy ones first, and spread over the zones.
    func chooseVoters(in site: String) throws(CommandRefusal) -> [NodeID] {
        // Votes in one site would no longer protect acknowledged writes against the loss of a site.
        if let sites = topology.plan?.sites, sites.count > 1 {
            throw .because(
                .conflict,
                "cannot switch: the plan has voters in several sites (\(sites.joined(separator: ", "))); "
                    + "change its leader sites to move the leader, or its voters to move the votes")
        }
        let current = core.configuration.voters
        try requireMembers(current.count, in: site, to: "switch")
        var candidates = possibleVoters(in: site)
        if current.allSatisfy({ candidates.contains($0) }) { return current }
        let silent = candidates.filter { !isHeard($0) }
        candidates.removeAll { silent.contains($0) }
        guard candidates.count >= current.count else {
            throw .because(.conflict, "cannot switch: there is no response from \(Phrase.nodes(silent)) in site \(site)")
        }
        return choose(current.count, among: candidates)
    }

    func isFitToVote(_ node: NodeID) -> Bool {
        status(of: node, at: now) == .healthy && !isDraining(node) && obstacles(for: node, at: now).isEmpty
    }

    /// Prefers voters, then fit members, then new zones, and then the earlier ones.
    func choose(_ count: Int, among members: [NodeID]) -> [NodeID] {
        let current = core.configuration.voters
        var candidates = members
        var chosen: [NodeID] = []
        while chosen.count < count {
            let ranks = candidates.map { node -> (Int, Int, Int) in
                let lacks = obstacles(for: node, at: now)
                // Waiting helps only with these.
                let flaw = lacks.isSubset(of: [.log, .bodies, .check]) ? (isFitToVote(node) ? 0 : 1) : 2
                let neighborCount = chosen.count { topology.profile(of: $0) == topology.profile(of: node) }
                return (current.hasSorted(node) ? 0 : 1, flaw, neighborCount)
            }
            guard let best = ranks.indices.min(by: { ranks[$0] < ranks[$1] }) else { break }
            chosen.append(candidates.remove(at: best))
        }
        return chosen.sorted()
    }

    /// On the leader. A learner that is promoted too early holds up every commit that needs it: the share says that it has nearly
    /// all, and the gap that the rest is soon there, however long the log. A distant one is judged by its lag in time.
    func hasLog(_ node: NodeID) -> Bool {
        guard let progress = core.progress(of: node), progress.isActive, progress.state == .replicate else { return false }
        let policy = settings.membership
        let share = progress.match.rawValue.multipliedFullWidth(by: 1000)
        let needed = core.lastIndex.rawValue.multipliedFullWidth(by: UInt64(policy.caughtUpThousandths))
        let isNearlyThere = (share.high, share.low) >= (needed.high, needed.low)
        if core.roundTripTicks[node] != nil, keepsUp(node) { return true }
        return isNearlyThere && core.lastIndex - progress.match <= policy.gapCountMax
    }

    /// It lacks only bodies that are so new that a change of voters can wait for them. That change makes the exact check.
    func keepsUpWithBodies(_ node: NodeID) -> Bool {
        guard let report = bodyReport(of: node) else { return false }
        if report.isWhole { return true }
        guard report.heldIndex > .zero, let lag = peers.lag.milliseconds(behind: report.heldIndex, at: now) else {
            return false
        }
        return lag < settings.membership.stepMilliseconds
    }
}
