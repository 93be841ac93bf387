import KeyValueStore
import MetadataState
import PromotionCore
import Raft
import ReplicaCore

/// Which cluster serves: invariant 57. It is judged by what the operator chose last, and not by comparing epochs.
extension PromotionDrill {
    // MARK: News

    /// One round of the loops of `Promoter`.
    func exchangeNews(_ id: NodeID) throws(InvariantViolation) {
        try heed(nil, on: id)
        let (node, home) = machine(id)
        guard let own = report(of: id), let audience = node.process?.replica.local.audience(as: own) else { return }
        if let epoch = own.pendingEpoch, random.chance(1, in: 3) {
            home.operators.ask(.changeTopology(.raiseEpoch(epoch)), node, isForwarded: true) { _ in }
        }
        if case .following = own.standing, own.isRunning, own.hasState {
            node.stance.standing = .ordinary
            return try perhapsCrash(id)
        }
        for other in survey(audience, from: id) {
            try heed(own, on: other.node)
            if let answer = report(of: other.node) { try heed(answer, on: id) }
        }
    }

    private func heed(_ sender: MemberReport?, on id: NodeID) throws(InvariantViolation) {
        guard let own = report(of: id) else { return }
        let (node, home) = machine(id)
        let wasSuperseded = node.isSuperseded
        if let next = own.reaction(hearing: sender.map { [$0.news] } ?? [], start: node.startCount) { try adopt(next, on: id) }
        if wasSuperseded, !node.isSuperseded { old.sites.note(.resumed) }
        guard let chosen else { return }
        if home === chosen {
            return try ensure(
                .supersededNodesStop, wasSuperseded || !node.isSuperseded, "node \(id) of the chosen cluster is stopped")
        }
        if node.isSuperseded { node.knowsSuccessor = true }
        guard let sender, machine(sender.node).home === chosen, node.isUp else { return }
        if sender.isRunning, sender.version >= .oldestServed, !sender.isTentative, sender.pendingEpoch == nil {
            node.knowsSuccessor = true
        }
    }

    /// Starts those that are off, and tries to make them serve after they were told.
    func fence(_ nodes: [SimulatedNode]) throws(InvariantViolation) {
        for node in nodes where node.condition == .lost {
            node.condition = .serves
            machine(node.id).home.scheduleRestart(node)
        }
        try advance(.supersededNodesStop, for: "the nodes \(nodes.map(\.id)) to be superseded") {
            nodes.allSatisfy { $0.isSuperseded || $0.condition != .serves }
        }
        for _ in 0..<10 where !nodes.isEmpty {
            for node in nodes { machine(node.id).home.clients.burst(on: node, count: 1) }
            try advance()
            let (node, home) = machine(random.pick(nodes).id)
            try home.crash(node, losing: .power, reason: "it must stay superseded")
        }
    }

    // MARK: Reinstating

    /// The operator goes back to a superseded cluster while the other one runs, and may leave it to one node to tell the rest.
    func reinstate(_ cluster: Simulation, abandoning other: Simulation) throws(InvariantViolation) {
        chosen = cluster
        for node in cluster.nodes { node.knowsSuccessor = false }
        let voters = cluster.sites.voters.filter { $0.condition == .serves }
        let named = (random.chance(1, in: 2) ? voters : [random.pick(voters)]).map(\.id)
        // A node may not resume by itself if it is down, or was halted before it had replayed its log.
        for node in cluster.healthyMembers where named.contains(node.id) || node.version < .oldestServed {
            try reinstate(node.id, abandoning: other.genesis?.cluster)
        }
        try old.resume {
            let token = try takeToken(in: cluster)
            try fence(other.healthyMembers)
            let last = try reader(other).coordination()?.lastRevision ?? 0
            try old.tally.ensure(
                .revisionsGrow, token > last,
                "the reinstated cluster gives out revision \(token), and the other has reached \(last)")
        }
        try advance(.supersededNodesStop, for: "all reinstated nodes to serve") {
            cluster.healthyMembers.allSatisfy { report(of: $0.id).map { $0.isRunning && $0.pendingEpoch == nil } ?? false }
        }
        old.sites.note(.reinstated)
    }

    func reinstate(_ id: NodeID, abandoning other: ClusterID?) throws(InvariantViolation) {
        let (node, home) = machine(id)
        guard let cluster = node.cluster else { return }
        try home.crash(node, losing: .kill, reason: "the operator reinstates it")
        // The power may have failed before it froze.
        if other == nil, node.standing == .ordinary { return }
        do throws(ReinstateRefusal) {
            node.stance = try node.stance.reinstated(
                in: cluster, abandoning: other, at: node.clock.wallMilliseconds(at: home.now), random: random.next())
        } catch { throw InvariantViolation(.supersededNodesStop, "node \(id) \(error)") }
    }
}
