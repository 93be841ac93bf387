package import AdminDocuments
import Raft
package import ReplicaCore
import TextFormats

extension AutopilotDocument {
    /// - Parameter report: the leader's latest, which may be older than the topology.
    package init(_ topology: Topology, _ report: AutopilotStatus?, sites: [SiteDocument], at time: UInt64) {
        self.init(state: .off, next: "It does nothing, because no plan is set.")
        decisions = topology.decisions.reversed().map { decision in
            Self.Decision(
                time: ISODate.text(milliseconds: decision.time),
                text: "\(decision.action), because \(decision.reason)".asSentence)
        }
        guard let wanted = topology.plan else { return }
        let isPaused = topology.isPaused(at: time)
        state = isPaused ? .paused : .active
        if isPaused, topology.pausedUntil != .max { pausedUntil = ISODate.text(milliseconds: topology.pausedUntil) }
        plan = PlanDocument(wanted)
        planMet = sites.allSatisfy(\.meetsPlan)
        slowNode = topology.slowNode(at: time)?.rawValue
        // The report includes standbys, which replace no voter.
        spares = (report?.readySpares ?? []).filter { wanted.voters[topology.profile(of: $0).site] != nil }.map(\.rawValue)
        guard let report, report.state != .off, report.state != .unknown, (report.state == .paused) == isPaused else {
            next = "No leader has reported the next step yet."
            return
        }
        next = report.reason.asSentence
        if !report.next.isEmpty { next += " \(isPaused ? "After the pause" : "Next step"): \(report.next)." }
    }
}

extension PlanDocument {
    fileprivate init(_ plan: Plan) {
        self.init()
        (voters, leaderSites) = (plan.voters, plan.leaderSites)
        (replaceAfterMs, reapAfterMs, reapReadersAfterMs) = (plan.replaceAfter, plan.reapAfter, plan.reapReadersAfter)
        (stableAfterMs, replaceEveryMs, slowAfterMs) = (plan.stableAfter, plan.replaceEvery, plan.slowAfter)
    }
}
