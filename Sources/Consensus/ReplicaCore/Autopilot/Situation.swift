package import Raft

/// All that the autopilot decides by, as the leader sees it at one moment (docs/decisions/0029-autopilot.md).
package struct Situation: Sendable {
    /// Times are in milliseconds, without a break. Nil: the node is not so now.
    package struct Node: Sendable {
        package var id: NodeID
        package var profile: MemberProfile
        package var isVoter: Bool
        package var silentFor: UInt64?
        package var healthyFor: UInt64?
        /// Silence counts too, so that a restart does not hide it.
        package var unhealthyFor: UInt64?
        package var slowFor: UInt64?
        package var hasBodies = true
        /// What else keeps it from taking over.
        package var obstacles: Lacks = []
        package var isDraining = false
        /// Than the leader, so it would hand the leadership back.
        package var isLessFit = false

        package init(_ id: NodeID, _ profile: MemberProfile, isVoter: Bool) {
            self.id = id
            self.profile = profile
            self.isVoter = isVoter
        }
    }

    package enum Step: Hashable, Sendable {
        case setVoters([NodeID])
        case remove(NodeID)
        case markSlow(NodeID, milliseconds: UInt64)
        case transfer(to: NodeID)
    }

    package struct Advice: Sendable {
        package var status: AutopilotStatus
        /// Nil: there is nothing to do now.
        package var action: (step: Step, decision: Decision)?

        init(_ state: AutopilotStatus.State, _ reason: String) { status = AutopilotStatus(state, reason: reason) }

        /// - Parameter wait: the milliseconds until the step is due.
        init(_ step: Step, _ kind: Decision.Kind, _ words: String, because reason: String, wait: UInt64 = 0) {
            if wait > 0 {
                status = AutopilotStatus(.waiting, next: "\(words) in \(Phrase.duration(wait))", reason: reason)
            } else {
                status = AutopilotStatus(.acting, next: words, reason: reason)
                action = (step, Decision(kind, action: words, reason: reason))
            }
        }
    }

    package var topology: Topology
    /// Milliseconds UTC.
    package var time: UInt64
    package var leader: NodeID
    /// All members, sorted.
    package var nodes: [Node]
    /// The voters that could lead instead, the best one first.
    package var successors: [NodeID] = []
    /// For the sites that this leader has seen wholly silent: the milliseconds since they last were.
    package var sitesBackFor: [String: UInt64] = [:]
    package var areMembersChanging = false
    /// A promotion has marked some as lost. `Node.hasBodies` does not count those.
    package var hasLostBodies = false
    package var settings = AutopilotSettings()

    package init(_ topology: Topology, at time: UInt64, leader: NodeID, nodes: [Node]) {
        self.topology = topology
        self.time = time
        self.leader = leader
        self.nodes = nodes
    }

    package var advice: Advice {
        // A drain is the operator's own order, so it needs no plan and ignores a pause.
        if let advice = drainAdvice { return completed(advice) }
        guard let plan = topology.plan else { return Advice(.off, AutopilotStatus.off.reason) }
        var candidates: [Advice?] = [slowLeaderAdvice(plan)]
        if areMembersChanging {
            candidates.append(Advice(.waiting, "a change of members is under way"))
        } else {
            candidates += [voterAdvice(plan), healthAdvice(plan), leaderSiteAdvice(plan)]
        }
        let all = (candidates + [reapAdvice(plan)]).compactMap { $0 }
        // A countdown must not hide what needs an operator.
        let urgent = all.first { $0.action != nil } ?? all.first { $0.status.state == .blocked }
        var advice = urgent ?? all.first ?? Advice(.steady, "the plan is met")
        if topology.isPaused(at: time) {
            let end =
                topology.pausedUntil == .max ? "until it is resumed" : "for \(Phrase.duration(topology.pausedUntil - time))"
            advice.action = nil
            advice.status.state = .paused
            advice.status.reason = "the autopilot is paused \(end); \(advice.status.reason)"
        }
        return completed(advice)
    }

    private func completed(_ advice: Advice) -> Advice {
        guard let plan = topology.plan else { return advice }
        var advice = advice
        advice.status.readySpares = spares.filter { instability(of: $0, plan) == 0 }.map(\.id)
        advice.status.silentSites = silentSites
        return advice
    }

    func remainder(of needed: UInt64, after elapsed: UInt64?) -> UInt64 { needed - min(needed, elapsed ?? 0) }

    /// How much longer a healthy node must stay so.
    func instability(of node: Node, _ plan: Plan) -> UInt64 { remainder(of: plan.stableAfter, after: node.healthyFor) }

    // MARK: Reaping

    /// Readers do not count, because they hold nothing that a site would be kept for.
    var silentSites: [String] {
        let members = nodes.filter { $0.profile.role == .member }
        let heard = members.filter { $0.silentFor == nil }.map(\.profile.site)
        return Set(members.map(\.profile.site)).subtracting(heard).sorted()
    }

    private func reapAdvice(_ plan: Plan) -> Advice? {
        let silentSites = self.silentSites
        var due: [(node: Node, wait: UInt64)] = []
        for node in nodes where !node.isVoter {
            guard let silence = node.silentFor else { continue }
            if node.profile.role == .reader {
                due.append((node, remainder(of: plan.reapReadersAfter, after: silence)))
            } else if !areMembersChanging, !silentSites.contains(node.profile.site) {
                // The first node of a site to come back must not doom those that take a moment longer.
                due.append((node, remainder(of: plan.reapAfter, after: min(silence, sitesBackFor[node.profile.site] ?? .max))))
            }
        }
        // A node that was removed cannot come back to pass its bodies on.
        if let lack = lackOfBodies, let first = due.first(where: { $0.node.profile.role == .member }) {
            due.removeAll { $0.node.profile.role == .member }
            if due.isEmpty {
                let reason = "\(describeSilence(of: first.node)), but is kept because it may have \(lack)"
                return Advice(first.wait > 0 ? .waiting : .blocked, reason)
            }
        }
        guard let (node, wait) = due.min(by: { $0.wait < $1.wait }) else { return nil }
        return Advice(.remove(node.id), .reap, "remove node \(node.id)", because: describeSilence(of: node), wait: wait)
    }

    private var lackOfBodies: String? {
        if hasLostBodies { return "bodies that `site lost` lists" }
        let isComplete = nodes.contains { $0.profile.role == .member && $0.silentFor == nil && $0.hasBodies }
        return isComplete ? nil : "bodies that the others lack"
    }

    func describeSilence(of node: Node) -> String {
        "node \(node.id) has been silent for \(Phrase.duration(node.silentFor ?? 0))"
    }
}
