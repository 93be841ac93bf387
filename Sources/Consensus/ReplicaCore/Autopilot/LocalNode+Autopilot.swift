package import Raft

extension LocalNode {
    package var autopilotStatus: AutopilotStatus {
        guard topology.plan != nil else { return .off }
        guard let (status, at) = autopilotReport, core.leader != nil,
            now.milliseconds(since: at) <= settings.unreachableMilliseconds + settings.autopilot.lookMilliseconds
        else { return AutopilotStatus(.unknown, reason: "no leader has reported lately") }
        return status
    }

    /// The other voters that are ready and not draining, the best leader first.
    package var successors: [NodeID] {
        var ranks: [(fitness: Int, flaw: Int, site: Int, distance: Int, node: NodeID)] = []
        for node in core.configuration.voters where node != id && !isDraining(node) && !isApplyStalled(on: node) {
            let health = status(of: node, at: now)
            guard health == .healthy || health == .unhealthy, vitals(of: node)?.isReady != false else { continue }
            let isSound = health == .healthy && !isMarkedSlow(node) && slowMilliseconds(of: node) == nil
            let site = topology.profile(of: node).site
            let distance = site == topology.profile(of: id).site ? 0 : 1
            ranks.append((fitness(of: node).rank, isSound ? 0 : 1, topology.plan?.leaderRank(of: site) ?? 0, distance, node))
        }
        return ranks.sorted { $0 < $1 }.map { $0.node }
    }

    /// Such a member would ignore a request to take over.
    package func isApplyStalled(on node: NodeID) -> Bool { problems(of: node, at: now).contains(.applyStalled) }

    /// Refuses an operator's transfer that would only be undone.
    func objection(toLeader target: NodeID) -> CommandRefusal? {
        guard target != id, core.configuration.hasVoter(target) else { return nil }
        if isDraining(target) { return .because(.conflict, "node \(target) is draining") }
        if isApplyStalled(on: target) { return .because(.conflict, "node \(target) has stopped applying writes") }
        if !isDraining(id), isFitter(id, than: target) {
            return .because(
                .conflict,
                "node \(target) is \(fitness(of: target).rawValue), and less fit than the leader; repair its disk first")
        }
        guard let plan = activePlan else { return nil }
        if isMarkedSlow(target) { return .because(.conflict, "node \(target) is marked as slow; pause the autopilot first") }
        let site = topology.profile(of: id).site
        guard plan.leaderRank(of: topology.profile(of: target).site) > plan.leaderRank(of: site) else { return nil }
        return .because(.conflict, "the plan prefers a leader in site \(site); change it, or pause the autopilot first")
    }
}
