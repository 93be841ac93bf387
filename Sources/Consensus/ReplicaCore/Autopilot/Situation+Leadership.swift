import Raft

/// Who should lead. A drain outranks the slow mark, and the mark outranks the preferred sites, so no rule undoes another.
extension Situation {
    /// With the default of ten minutes, the longest mark is almost a day.
    private static var slowMarkFactorMax: UInt64 { 128 }

    private var own: Node? { nodes.first { $0.id == leader } }

    private var fitSuccessors: [Node] {
        let marked = topology.slowNode(at: time)
        let all = successors.compactMap { id in nodes.first { $0.id == id } }
        return all.filter { $0.healthyFor != nil && $0.slowFor == nil && !$0.isLessFit && $0.id != marked }
    }

    private func move(to node: NodeID, because reason: String, wait: UInt64 = 0) -> Advice {
        Advice(.transfer(to: node), .moveLeader, "move the leadership to node \(node)", because: reason, wait: wait)
    }

    var drainAdvice: Advice? {
        guard own?.isDraining == true, let successor = successors.first else { return nil }
        return move(to: successor, because: "node \(leader) is draining")
    }

    func slowLeaderAdvice(_ plan: Plan) -> Advice? {
        guard let successor = fitSuccessors.first else { return nil }
        if let marked = topology.slowNode(at: time) {
            // If the next leader is slow too, then leading is what makes a node slow, and another move would not help.
            return marked == leader ? move(to: successor.id, because: "node \(leader) is marked as slow") : nil
        }
        guard let slowFor = own?.slowFor else { return nil }
        var length = settings.slowMarkMilliseconds
        if let last = topology.slowMark, time - last.until < last.milliseconds {
            length = 2 * min(last.milliseconds, length * Self.slowMarkFactorMax / 2)
        }
        return Advice(
            .markSlow(leader, milliseconds: length), .markSlow, "mark node \(leader) as slow (\(Phrase.duration(length)))",
            because: "node \(leader) has been much slower than the other voters for \(Phrase.duration(slowFor))",
            wait: remainder(of: plan.slowAfter, after: slowFor))
    }

    func leaderSiteAdvice(_ plan: Plan) -> Advice? {
        let fit = fitSuccessors
        guard let own, let site = fit.first?.profile.site, plan.leaderRank(of: site) < plan.leaderRank(of: own.profile.site),
            let best = fit.filter({ $0.profile.site == site }).min(by: { instability(of: $0, plan) < instability(of: $1, plan) }
            )
        else { return nil }
        return move(to: best.id, because: "the plan prefers a leader in site \(site)", wait: instability(of: best, plan))
    }
}
