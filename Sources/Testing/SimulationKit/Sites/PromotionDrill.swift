import PromotionCore
import Raft
import ReplicaCore

/// Several disasters in a row, each with a promotion, crashes, and the return of the old nodes.
///
/// A promotion forks the history, and the old cluster may still be taking writes. So each cluster is a `Simulation` of its own with all
/// of its checks. They advance together, and machines move between them. Only the calls of a promotion pass from one to another, since
/// the transport refuses all else.
final class PromotionDrill {
    /// A node, and the cluster that its directories belong to now.
    typealias Machine = (node: SimulatedNode, home: Simulation)

    let first: Simulation
    /// The cluster that the current disaster strikes.
    private(set) var old: Simulation
    /// The cluster of the operator's last decision. Nil during a promotion.
    var chosen: Simulation?
    /// Machines that stay off until the last disaster is over.
    var leftovers: [NodeID] = []
    private let layout: Layout
    var random: SeededRandom
    /// By node, from 1 on.
    var homes: [Simulation]
    var survivors: [NodeID] = []
    /// The next founder dies for good when the first survivor has set its metadata aside.
    var losesFounder = false
    /// The operator was told that no acknowledged write would be lost.
    var wasCalledLossless = false

    init(_ old: Simulation, _ layout: Layout) {
        (first, self.old, self.layout) = (old, old, layout)
        random = old.sites.random.fork()
        homes = Array(repeating: old, count: Network.idMax)
    }

    func machine(_ id: NodeID) -> Machine {
        let place = Int(id.rawValue) - 1
        return (homes[place].nodes[place], homes[place])
    }

    func run() throws(InvariantViolation) {
        first.sites.isStaffed = false
        for _ in 0..<random.pick([2, 2, 3]) { old = try surviveDisaster() }
        for _ in leftovers { old.sites.note(.returnedLate) }
        try fence(leftovers.map { machine($0).node })
        try old.healing.stopClients()
        for cluster in first.sites.successors { try cluster.healing.checkEnd() }
    }

    /// - Returns: the cluster that serves afterwards.
    private func surviveDisaster() throws(InvariantViolation) -> Simulation {
        if old !== first { old.sites.note(.struckAgain) }
        try old.healing.stopClients()
        old.clients.resumeClients()
        let saved = drawSurvivors()
        survivors = saved.map(\.id).sorted()
        let lost = old.healthyMembers.filter { !survivors.contains($0.id) }
        try ensure(.supersededNodesStop, (try? decide(on: survivors[0])) == nil, "a cluster with a leader may be promoted")
        if random.chance(1, in: 4) { try giveUp(saved) }

        // Lost bodies are never healed here, so later on a file no longer shows that its object can be read.
        if old === first { stage() }
        let cut = try strike(saved, lost)
        old.clients.workload.isStaging = false
        losesFounder = saved.count > 1 && random.chance(1, in: 3)
        chosen = nil
        let succession = try promote()
        let successor = machine(succession.founder).home
        try advance(.promotionsKeepWrites, for: "all survivors to vote") { successor.sites.voters.map(\.id) == survivors }
        chosen = successor
        if old === first { try old.resume { try publish(in: successor) } }

        old.network.mend(cut)
        if old.newestConfiguration?.isQuorum(holders: lost.map(\.id)) == true, random.chance(1, in: 2) {
            try fence(lost)
            try reinstate(old, abandoning: successor)
            try leaveBehind(oneOf: lost)
            try reinstate(successor, abandoning: old)
        } else {
            try leaveBehind(oneOf: lost)
            try fence(lost.filter { !leftovers.contains($0.id) })
        }
        for node in old.nodes where !leftovers.contains(node.id) {
            try old.retire(node, as: .removed, reason: "its cluster is over")
        }
        for node in lost where node.profile.role == .member && !leftovers.contains(node.id) {
            try rejoin(node, successor, succession)
        }
        if layout == .standby { try successor.sites.switchSites() }
        return successor
    }

    /// Lets a moment pass in all clusters. One that has run alone is ahead, and the others catch up.
    func advance() throws(InvariantViolation) {
        let clusters = [first] + first.sites.successors
        let end = (clusters.map(\.now).max() ?? 0) + 20_000
        for cluster in clusters { try cluster.run(for: end - cluster.now) }
        for id in old.nodes.map(\.id) where random.chance(1, in: 3) {
            try reopen(id)
            try exchangeNews(id)
        }
    }

    func advance(_ invariant: Invariant, for what: String, until isDone: () -> Bool) throws(InvariantViolation) {
        let deadline = old.now + SimulatedSites.patienceMicroseconds
        while !isDone() {
            try ensure(invariant, old.now < deadline, "waited in vain for \(what)")
            try advance()
        }
    }

    // MARK: The disaster

    private func drawSurvivors() -> [SimulatedNode] {
        if layout.sites.count > 1 { return old.sites.drawMinoritySite(layout) }
        let majority = old.sites.voters.shuffled(using: &random).prefix(old.sites.voters.count / 2 + 1).map(\.id)
        return old.sites.fullMembers.filter { !majority.contains($0.id) }
    }

    /// The survivors lose the others one by one, so their logs differ. The others go on without them, or lose their power.
    private func strike(_ saved: [SimulatedNode], _ lost: [SimulatedNode]) throws(InvariantViolation) -> [Link] {
        for node in saved { node.isDiskFull = random.chance(2, in: 3) }
        try old.run(for: 1_000_000)
        old.noteFault("only \(survivors) survive")
        var cut: [Link] = []
        for node in saved.shuffled(using: &random) {
            if let leader = old.leader() { old.clients.burst(on: leader, count: 2) }
            try old.run(for: UInt64(random.next(in: 0...100_000)))
            let links = Link.between([node.number], lost.map(\.number))
            old.network.cut(links)
            cut += links
        }
        for node in saved { node.isDiskFull = false }
        if random.chance(1, in: 2) { for node in lost { try old.retire(node, as: .lost, reason: "its site is lost") } }
        return cut
    }

    /// The link comes back when one survivor is frozen. The operator reinstates that node.
    private func giveUp(_ saved: [SimulatedNode]) throws(InvariantViolation) {
        // The voters have to stay who they are for the real disaster.
        try old.sites.insist(on: .changeTopology(.pause(milliseconds: .max)), .convergesWhenHealed)
        let cut = old.links(around: saved)
        old.network.cut(cut)
        var promotion: Promotion?
        try advance(.promotionsKeepWrites, for: "the survivors to miss their leader") {
            promotion = try? decide(on: survivors[0])
            return promotion != nil
        }
        try perform(.freeze, on: survivors[0], promotion?.pledge ?? [])
        old.network.mend(cut)
        old.reconnectAll()
        try advance(.convergesWhenHealed, for: "the frozen node to run") { saved.allSatisfy(\.isUp) }
        try reinstate(survivors[0], abandoning: nil)
        try old.healing.stopClients()
        try old.sites.insist(on: .changeTopology(.resume), .convergesWhenHealed)
        old.clients.resumeClients()
        old.sites.note(.thawed)
    }

    // MARK: The operator

    private func decide(on id: NodeID) throws(PromotionRefusal) -> Promotion {
        guard let own = report(of: id) else { throw .unreachable(id) }
        let former = own.isTentative ? machine(id).node.process?.replica.local.formerMembers ?? [] : []
        let asked = own.members + former.filter { other in !own.members.contains { $0.node == other.node } }
        return try Promotion(survivors: survivors, own: own, others: survey(asked, from: id))
    }

    /// Each attempt goes to any survivor and is interrupted after one call, so the command has to continue from everywhere.
    private func promote() throws(InvariantViolation) -> Succession {
        let deadline = old.now + SimulatedSites.patienceMicroseconds
        var last = ""
        while old.now < deadline {
            try advance()
            let promotion: Promotion
            do throws(PromotionRefusal) { promotion = try decide(on: random.pick(survivors)) } catch {
                last = error.description
                continue
            }
            last = "\(promotion.step)"
            switch promotion.step {
            case .recall(let nodes): try perform(.recall, on: nodes[0], promotion.pledge)
            case .freeze(let nodes): try perform(.freeze, on: nodes[0], promotion.pledge)
            case .found:
                wasCalledLossless = promotion.keepsAcknowledgedWrites
                try perform(.found, on: promotion.founder.node, promotion.pledge)
            case .follow(let nodes, _): try perform(.follow, on: nodes[0], promotion.pledge)
            case .confirm(let made): try perform(.confirm, on: made.founder, promotion.pledge)
            case .wait: break
            case .done(let succession): if !losesFounder { return succession }
            }
        }
        throw InvariantViolation(.promotionsKeepWrites, "the promotion of \(survivors) does not end: \(last)")
    }

    // MARK: The old nodes

    /// Its site keeps enough members for the next disaster, and for a switch.
    private func leaveBehind(oneOf lost: [SimulatedNode]) throws(InvariantViolation) {
        let members = lost.filter { $0.profile.role == .member }
        let node = random.pick(members)
        let needed = layout == .standby ? survivors.count : 1
        guard node.condition != .removed, members.count(where: { $0.profile.site == node.profile.site }) > needed else {
            return
        }
        try old.retire(node, as: .lost, reason: "it is forgotten")
        leftovers.append(node.id)
    }

    private func rejoin(_ node: SimulatedNode, _ successor: Simulation, _ succession: Succession) throws(InvariantViolation) {
        try checkLostChanges(of: node, succession)
        var request = successor.sites.joinRequest(node.incarnation, node.profile, .member)
        request.node = node.id
        try successor.sites.insist(on: .join(request), .convergesWhenHealed)
        guard let target = survivors.compactMap({ report(of: $0) }).max(by: { $0.epoch < $1.epoch }) else {
            throw InvariantViolation(.convergesWhenHealed, "no survivor answers node \(node.id)")
        }
        let epoch = try old.loadMachine(node, ReplicaSettings()).state.topology.epoch
        let rejoiner = Rejoiner(cluster: succession.predecessor, epoch: epoch, fence: node.stance.fence)
        let verdict = rejoiner.decide(
            joining: target, at: node.clock.wallMilliseconds(at: successor.now), random: random.next())
        guard case .follow(let followed, raising: nil) = verdict else {
            throw InvariantViolation(
                .supersededNodesStop, "node \(node.id) cannot simply rejoin the chosen cluster: \(verdict)")
        }
        node.stance.fence = rejoiner.fence(joining: target)
        move(node, to: successor, as: .following(Standing.Departure(followed, end: nil, start: node.startCount)))
        old.sites.note(.rejoined)
    }
}
