import Raft

/// On the leader: times the members' health, asks the `Situation` for the next step, takes it, and tells the others.
///
/// It starts anew in each term, so a leader never acts on a silence that it has not witnessed.
struct Autopilot: Sendable {
    private struct Watch: Sendable {
        var silentSince: ClockReading?
        var healthySince: ClockReading?
        var unhealthySince: ClockReading?
    }

    private var term = Term.zero
    private var lookedAt: ClockReading?
    private var toldAt = ClockReading.zero
    private var watches: [NodeID: Watch] = [:]
    private var sitesSilentAt: [String: ClockReading] = [:]
    /// A transfer that fails holds writes up, so each further one of a term waits twice as long.
    private var transferCount = 0
    private var nextTransferAt = ClockReading.zero

    /// - Parameter isUrgent: the topology has just changed.
    mutating func advance(
        isUrgent: Bool = false, _ membership: inout Membership, _ transfer: inout LeadershipTransfer, _ local: inout LocalNode
    ) {
        guard local.isLeader, local.isServing, !local.isTentative, local.topology.plan != nil || local.isDraining(local.id)
        else { return }
        if let lookedAt {
            let elapsed = local.now.milliseconds(since: lookedAt)
            let period = local.settings.autopilot.lookMilliseconds
            guard isUrgent || elapsed >= period else { return }
            // A process that was suspended has not been listening.
            if term != local.core.term || elapsed > period + local.settings.unreachableMilliseconds { self = Autopilot() }
        }
        (term, lookedAt) = (local.core.term, local.now)
        guard let time = local.clusterTime else { return }
        var situation = observe(at: time, local)
        situation.areMembersChanging = membership.operation != nil || local.core.configuration.isJoint
        let advice = situation.advice
        if advice.action == nil, let decision = membership.operation?.decision, advice.status.state != .paused {
            var status = advice.status
            (status.state, status.next, status.reason) = (.acting, decision.action, decision.reason)
            publish(status, &local)
        } else {
            publish(advice.status, &local)
        }
        guard let (step, decision) = advice.action, local.isTopologySettled, !local.core.configuration.isJoint else { return }
        // A step that cannot be proposed now is decided anew at the next look.
        switch step {
        case .setVoters(let voters): membership.begin(.setVoters(voters), nil, decision: decision, &local)
        case .remove(let node):
            let claim: [TopologyChange] = local.needsClaim(toRemove: node) ? [.claimForRemoved] : []
            _ = try? local.propose([.record(decision)] + claim, steps: [MembershipStep(.remove, node)])
        case .markSlow(let node, let length):
            _ = try? local.propose([.markSlow(node, milliseconds: length), .record(decision)])
        case .transfer(let node):
            guard local.now >= nextTransferAt, (try? local.propose([.record(decision)])) != nil else { return }
            nextTransferAt = local.now.adding(milliseconds: local.settings.unreachableMilliseconds << min(transferCount, 8))
            transferCount += 1
            transfer.begin(to: node, nil, &local)
        }
    }

    private mutating func observe(at time: UInt64, _ local: LocalNode) -> Situation {
        let (configuration, now) = (local.core.configuration, local.now)
        let earlier = exchange(&watches, with: [:])
        var situation = Situation(local.topology, at: time, leader: local.id, nodes: [])
        for id in configuration.members {
            var watch = earlier[id] ?? Watch()
            // Any message is a sign of life, even from a node that is far behind or was only up between two looks.
            watch.silentSince = local.isHeard(id) ? nil : max(watch.silentSince ?? now, local.peers[id]?.heardAt ?? .zero)
            let isHealthy = local.status(of: id, at: now) == .healthy && local.vitals(of: id)?.isReady == true
            watch.healthySince = isHealthy ? watch.healthySince ?? now : nil
            watch.unhealthySince = isHealthy ? nil : watch.unhealthySince ?? now
            watches[id] = watch

            var node = Situation.Node(id, local.topology.profile(of: id), isVoter: configuration.hasVoter(id))
            node.silentFor = watch.silentSince.map { now.milliseconds(since: $0) }
            node.healthyFor = watch.healthySince.map { now.milliseconds(since: $0) }
            node.slowFor = local.slowMilliseconds(of: id)
            node.unhealthyFor = watch.unhealthySince.map { now.milliseconds(since: $0) }
            node.hasBodies = local.keepsUpWithBodies(id)
            node.obstacles = local.obstacles(for: id, at: now).subtracting([.contact, .log, .bodies])
            node.isDraining = local.isDraining(id)
            node.isLessFit = node.isVoter && local.isFitter(local.id, than: id)
            situation.nodes.append(node)
        }
        let sites = Set(situation.nodes.map(\.profile.site))
        sitesSilentAt = sitesSilentAt.filter { sites.contains($0.key) }
        for site in situation.silentSites { sitesSilentAt[site] = now }
        situation.sitesBackFor = sitesSilentAt.mapValues { now.milliseconds(since: $0) }
        situation.successors = local.successors
        situation.hasLostBodies = local.peers.own.hasLostBodies
        situation.settings = local.settings.autopilot
        return situation
    }

    private mutating func publish(_ status: AutopilotStatus, _ local: inout LocalNode) {
        guard local.topology.plan != nil else { return }
        let isNews = status.state != local.autopilotReport?.status.state
        local.autopilotReport = (status, local.now)
        guard isNews || local.now.milliseconds(since: toldAt) >= local.settings.statusMilliseconds else { return }
        toldAt = local.now
        for member in local.core.configuration.members where member != local.id { local.send(.autopilot(status), to: member) }
    }
}
