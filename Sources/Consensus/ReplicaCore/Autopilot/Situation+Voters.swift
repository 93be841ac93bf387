import Raft

/// Who should vote. No step lowers the number of voters, and only healthy nodes get a vote.
extension Situation {
    private var voters: [Node] { nodes.filter(\.isVoter) }

    /// The learners that need at most time to be given a vote.
    var spares: [Node] {
        nodes.filter { node in
            guard !node.isVoter, node.profile.role == .member else { return false }
            return node.healthyFor != nil && node.hasBodies && node.obstacles.isEmpty && !node.isDraining
        }
    }

    /// How many voters the site lacks; negative: it has too many.
    private func shortfall(in site: String, among voters: [Node], _ plan: Plan) -> Int {
        plan.voters[site, default: 0] - voters.count { $0.profile.site == site }
    }

    private func neighborCount(of node: Node, among voters: [Node]) -> Int { voters.count { $0.profile == node.profile } }

    func voterAdvice(_ plan: Plan) -> Advice? {
        let silent = voters.filter { $0.silentFor != nil }
        // That looks more like a fault of the network than of machines.
        guard silent.count < 2 else {
            return Advice(.blocked, "\(Phrase.nodes(silent.map(\.id))) are silent, and no voter is replaced while two are")
        }
        guard let dead = silent.first else { return rearrangement(plan) }
        let advice = replacement(of: dead, plan)
        // A voter that nothing can replace must not keep the other sites short of theirs.
        if advice.status.state == .blocked, let other = rearrangement(plan), other.action != nil { return other }
        return advice
    }

    /// A voter that responds is never replaced, because it may be catching up. But the plan is not met without it.
    func healthAdvice(_ plan: Plan) -> Advice? {
        let unhealthy = voters.filter { $0.silentFor == nil }.compactMap { node in node.unhealthyFor.map { (node.id, $0) } }
        guard let (node, length) = unhealthy.max(by: { $0.1 < $1.1 }) else { return nil }
        let reason = "node \(node) responds, but has not been healthy for \(Phrase.duration(length))"
        guard length >= plan.replaceAfter else { return Advice(.waiting, reason) }
        return Advice(.blocked, "\(reason); repair it, or stop it to have it replaced")
    }

    private func replacement(of dead: Node, _ plan: Plan) -> Advice {
        let rest = voters.filter { $0.id != dead.id }
        let site = dead.profile.site
        let isSiteShort = shortfall(in: site, among: rest, plan) > 0
        let candidates = spares.filter {
            isSiteShort ? $0.profile.site == site : shortfall(in: $0.profile.site, among: rest, plan) > 0
        }
        let patience = remainder(of: plan.replaceAfter, after: dead.silentFor)
        // A date far in the future came from wrong clocks, and must not prevent replacements until then.
        let spacing = topology.replacedAt.map { remainder(of: plan.replaceEvery, after: max(time, $0) - min(time, $0)) } ?? 0
        func rank(_ spare: Node) -> (wait: UInt64, zone: Int, neighbors: Int) {
            let wait = max(patience, spacing, instability(of: spare, plan))
            return (wait, spare.profile == dead.profile ? 0 : 1, neighborCount(of: spare, among: rest))
        }
        var reason = describeSilence(of: dead)
        guard let spare = candidates.min(by: { rank($0) < rank($1) }) else {
            let lack = isSiteShort ? "site \(site) has no healthy spare with all bodies" : "no spare fits the plan"
            return Advice(patience > 0 ? .waiting : .blocked, "\(reason), and \(lack)\(describeObstacle(in: site))")
        }
        let wait = rank(spare).wait
        if wait > patience, wait == spacing {
            reason += ", but only one voter is replaced every \(Phrase.duration(plan.replaceEvery))"
        } else if wait > patience {
            reason += ", but node \(spare.id) must first be healthy for \(Phrase.duration(plan.stableAfter))"
        }
        let step = Step.setVoters((rest + [spare]).map(\.id).sorted())
        return Advice(step, .replace, "replace node \(dead.id) with node \(spare.id)", because: reason, wait: wait)
    }

    /// Why a spare that looks healthy is not used, as the end of a reason.
    private func describeObstacle(in site: String) -> String {
        let learners = nodes.filter { !$0.isVoter && $0.profile.role == .member && $0.profile.site == site }
        return learners.compactMap { $0.obstacles.reason(about: $0.id) }.first.map { "; \($0)" } ?? ""
    }

    /// Goes all the way in one change, because a layout in between may be worse than both ends.
    private func rearrangement(_ plan: Plan) -> Advice? {
        var next = voters
        var promoted: [Node] = []
        for site in plan.sites {
            while shortfall(in: site, among: next, plan) > 0 {
                let candidates = spares.filter { spare in spare.profile.site == site && !next.contains { $0.id == spare.id } }
                let ranks = candidates.map { (instability(of: $0, plan), neighborCount(of: $0, among: next)) }
                guard let best = ranks.indices.min(by: { ranks[$0] < ranks[$1] }) else {
                    let lacking = Phrase.count(shortfall(in: site, among: next, plan), "more healthy spare")
                    return Advice(.blocked, "site \(site) needs \(lacking) with all bodies\(describeObstacle(in: site))")
                }
                next.append(candidates[best])
                promoted.append(candidates[best])
            }
        }
        guard !promoted.isEmpty else {
            guard next.count > plan.voterCount else { return nil }
            return Advice(
                .blocked,
                "the cluster has \(next.count) voters and the plan has \(plan.voterCount); remove a voter or change the plan")
        }
        var demoted: [NodeID] = []
        while demoted.count < promoted.count {
            let surplus = next.filter { shortfall(in: $0.profile.site, among: next, plan) < 0 }
            let ranks = surplus.map { node -> (Int, Int, Int) in
                (node.healthyFor == nil ? 1 : 0, neighborCount(of: node, among: next), node.id == leader ? 0 : 1)
            }
            guard let worst = ranks.indices.max(by: { ranks[$0] < ranks[$1] }) else { break }
            next.removeAll { $0.id == surplus[worst].id }
            demoted.append(surplus[worst].id)
        }
        var words = "promote \(Phrase.nodes(promoted.map(\.id)))"
        if !demoted.isEmpty { words += " in place of \(Phrase.nodes(demoted))" }
        let layout = plan.sites.map { "\($0)=\(plan.voters[$0, default: 0])" }.joined(separator: ",")
        let wait = promoted.map { instability(of: $0, plan) }.max() ?? 0
        return Advice(
            .setVoters(next.map(\.id).sorted()), .promote, words, because: "the plan's voters are \(layout)", wait: wait)
    }
}
