import InMemoryStorage
import KeyValueStore
import MetadataState
import PromotionCore
import Raft
import ReplicaCore

/// What `Promoter` and `PromotionOpening` do in the server.
extension PromotionDrill {
    // MARK: Calls

    func report(of id: NodeID) -> MemberReport? {
        let (node, home) = machine(id)
        return node.process.map {
            MemberReport(
                $0.replica.local, standing: node.standing, ignored: node.stance.ignored, fence: node.stance.fence,
                at: node.clockReading(at: home.now))
        }
    }

    func survey(_ members: [Member], from id: NodeID) -> [MemberReport] {
        members.filter { $0.node != id && !old.network.isCut(from: Int(id.rawValue), to: Int($0.node.rawValue)) }
            .filter { !machine($0.node).node.isSuperseded }.compactMap { report(of: $0.node) }
    }

    func perform(_ step: PromotionCall.Step, on id: NodeID, _ pledge: [Member]) throws(InvariantViolation) {
        guard let own = report(of: id), let cluster = own.cluster, step == .confirm || own.mayTakeStep(with: pledge.map(\.node))
        else { return }
        switch (step, own.standing) {
        case (.freeze, .frozen(_, let end)): try record(.frozen(survivors: pledge, end: end), on: id)
        case (.freeze, _): try freeze(id, with: pledge)
        case (.found, .frozen(_, let end)):
            let succession = Succession(
                predecessor: cluster, successor: ClusterID(random.next() | 1), fork: end,
                committed: min(own.applied, end.index), founder: id, survivors: pledge)
            let (node, home) = machine(id)
            let next = own.founding(
                succession, among: survey(pledge, from: id), lastRevision: (try? node.reader.coordination())?.lastRevision ?? 0,
                at: node.clock.wallMilliseconds(at: home.now))
            try adopt(next, on: id)
        case (.recall, .following(let departure)) where !own.hasState:
            try record(.returning(departure, survivors: pledge), on: id)
        case (.follow, _):
            if let next = own.reaction(among: survey(own.members, from: id), start: machine(id).node.startCount) {
                try record(next, on: id)
            }
        case (.confirm, _):
            let (node, home) = machine(id)
            try home.feed(.confirmPromotion, to: node)
            if let process = node.process { try home.takeTurn(node, process) }
        default: break
        }
    }

    private func freeze(_ id: NodeID, with pledge: [Member]) throws(InvariantViolation) {
        let (node, home) = machine(id)
        try halt(id, .frozen)
        try advance(.promotionsKeepWrites, for: "the log of node \(id)") { (node.process?.pipeline.waitingCount ?? 0) == 0 }
        try perhapsCrash(id)
        guard let end = report(of: id)?.end else { return }
        try home.resume { try node.store.flush() }
        try record(.frozen(survivors: pledge, end: end), on: id)
    }

    /// The fence and the standing are two files, so the power may fail between them.
    func adopt(_ next: Stance, on id: NodeID) throws(InvariantViolation) {
        let (node, home) = machine(id)
        node.stance.fence = next.fence
        if let epoch = report(of: id)?.pendingEpoch { try home.feed(.decided(epoch), to: node) }
        guard next.standing != node.standing else { return }
        // A node that crashed while it resumed would refuse to start, and need `reinstate` itself.
        if !node.isSuperseded { try perhapsCrash(id) }
        if node.isUp { try record(next.standing, on: id) }
    }

    private func record(_ standing: Standing, on id: NodeID) throws(InvariantViolation) {
        let node = machine(id).node
        node.stance.standing = standing
        try perhapsCrash(id)
        try halt(id, standing.stopReason(in: node.cluster) ?? .reopening)
    }

    private func halt(_ id: NodeID, _ reason: StopReason) throws(InvariantViolation) {
        let (node, home) = machine(id)
        if let process = node.process { try home.takeTurn(node, process) }
        try home.feed(.halt(reason), to: node)
        if let process = node.process { try home.takeTurn(node, process) }
    }

    func perhapsCrash(_ id: NodeID) throws(InvariantViolation) {
        let (node, home) = machine(id)
        guard node.isUp, random.chance(1, in: 3) else { return }
        try home.crash(node, losing: .power, reason: "power loss in a promotion")
        old.sites.note(.interrupted)
    }

    // MARK: Starts

    /// Does what the standing of a stopped node asks for.
    func reopen(_ id: NodeID) throws(InvariantViolation) {
        let (node, home) = machine(id)
        guard !node.isUp, node.condition == .serves, node.standing.stopReason(in: node.cluster) == .reopening else { return }
        switch node.standing {
        case .founding(let succession): try home.resume { try refound(node, succession) }
        case .following(let departure):
            let founder = machine(departure.succession.founder)
            move(node, to: founder.home, as: node.standing)
            guard exchange(&losesFounder, with: false) else { return try perhapsCrash(founder.node.id) }
            try ensure(
                .promotionsKeepWrites, founder.home.checker?.clients.acknowledgedIndex == .zero,
                "node \(founder.node.id) has acknowledged a write before another survivor had its state")
            try founder.home.retire(founder.node, as: .lost, reason: "the founder dies")
            survivors.removeAll { $0 == founder.node.id }
            leftovers.append(founder.node.id)
        case .returning(let departure, let pledge):
            // Its state and log are still there, as it has set them aside.
            move(node, to: old, as: .frozen(survivors: pledge, end: departure.end ?? LogEnd(term: .zero, index: .zero)))
            old.sites.note(.recalled)
        case .ordinary, .frozen, .superseded: break
        }
    }

    /// The machine starts in that cluster, with its identity and its bodies.
    func move(_ node: SimulatedNode, to cluster: Simulation, as standing: Standing) {
        let next = cluster.nodes[node.number - 1]
        (node.condition, next.condition, next.stance) = (.removed, .serves, node.stance)
        next.stance.standing = standing
        (next.incarnation, next.startCount) = (node.incarnation, node.startCount)
        (next.bodies, next.bodyStartCount) = (node.bodies, node.bodyStartCount)
        (next.cluster, next.joined) = (cluster.genesis?.cluster, cluster.genesis?.cluster)
        for id in next.bodies.keys { cluster.checker?.bodies.stored(id, on: next.number) }
        homes[node.number - 1] = cluster
        cluster.scheduleRestart(next)
    }
}
