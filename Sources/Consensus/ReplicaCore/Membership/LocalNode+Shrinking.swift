import Raft

/// An operator's plan with fewer voters. The autopilot never lowers their number, so the command itself does, in the entry that
/// sets the plan. The surplus voters become learners.
extension LocalNode {
    /// Fewer survive no failure, so such a plan is probably a mistake.
    static let shrunkVoterCountMin = 3

    /// Nil: the change sets no such plan, or `TopologyCommands` must refuse it.
    func smallerPlan(in change: TopologyChange) -> Plan? {
        let plan: Plan
        switch change {
        case .setPlan(let new?): plan = new
        case .amendPlan(let old, let new?) where old == topology.plan: plan = new
        default: return nil
        }
        // Adjusting a plan's times must not undo an `add-node`.
        guard plan.voters != topology.plan?.voters, plan.voterCount < core.configuration.voters.count else { return nil }
        // A promotion gives every survivor a vote, however few voters the operator had chosen.
        return plan.voterCount >= Self.shrunkVoterCountMin || !topology.predecessors.isEmpty ? plan : nil
    }

    /// Only healthy members, because a smaller quorum has less to spare.
    func chooseVoters(for plan: Plan) throws(CommandRefusal) -> [NodeID] {
        var chosen: [NodeID] = []
        for site in plan.sites {
            let count = plan.voters[site, default: 0]
            try requireMembers(count, in: site, to: "meet the plan")
            let members = fullMembers.filter { topology.profile(of: $0).site == site }
            let unfit = members.filter { !isFitToVote($0) }
            guard members.count - unfit.count >= count else {
                throw .because(
                    .conflict,
                    "cannot lower the number of voters: \(Phrase.nodes(unfit)) must first be healthy, able to take over and not draining"
                )
            }
            // Among equals the leader stays.
            chosen += choose(count, among: members.filter { !unfit.contains($0) }.sorted { $0 == id && $1 != id })
        }
        return chosen.sorted()
    }
}
