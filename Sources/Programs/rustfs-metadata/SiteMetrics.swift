import AdminDocuments
import Telemetry

extension ClusterStatusDocument {
    /// Sites, duties and the autopilot, as this node sees them.
    var siteSamples: [MetricSample] {
        var samples: [MetricSample] = [
            .flag("raft_is_learner", "1 on a spare, a standby or a reader.", node(nodeId)?.role == "learner"),
            .flag("draining", "1 while an operator drains this node.", node(nodeId)?.draining == true),
            .flag("autopilot_enabled", "1 if a plan is set.", autopilot != nil),
            .flag("autopilot_paused", "1 while the autopilot is paused.", autopilot?.state == .paused),
            .flag("autopilot_plan_unmet", "1 while the living voters do not match the plan.", autopilot?.planMet == false),
            .gauge("bodies_lost", "Object bodies that no member has had since a promotion.", bodies.lost ?? 0),
            .gauge("rival_clusters", "Other clusters that compete with this one.", rivalClusters?.count ?? 0),
        ]
        for member in nodes {
            guard let site = member.site, let duty = member.duty else { continue }
            let id = ("node", "\(member.id)")
            let labels = [id, ("site", site), ("zone", member.zone ?? ""), ("duty", duty.rawValue)]
            samples.append(.flag("node_info", "The site, zone and duty of the labeled node.", true, labels: labels))
            samples.append(.flag("node_slow", "1 while the labeled node is marked as slow.", member.slow == true, labels: [id]))
        }
        return samples + (sites ?? []).flatMap { self.samples(of: $0) }
    }

    private func samples(of site: SiteDocument) -> [MetricSample] {
        let labels = [("site", site.name)]
        let spareCount = (autopilot?.spares ?? []).count { site.learners.contains($0) }
        var samples: [MetricSample] = [
            .flag("site_silent", "1 if no voter, spare or standby of the site responds.", site.isSilent, labels: labels),
            .gauge("site_planned_voters", "Voters that the plan gives the site.", site.plannedVoters ?? 0, labels: labels),
            .gauge("site_spares", "Learners to which the autopilot could give a vote now.", spareCount, labels: labels),
            .gauge(
                "site_round_trip_seconds", "Round trip to the site's nearest other node; 0 if it is not known.",
                Double(site.roundTripMs ?? 0) / 1000, labels: labels),
        ]
        for duty in Duty.allCases {
            let count = nodes.count { $0.site == site.name && $0.duty == duty && $0.isAlive }
            samples.append(
                .gauge("site_nodes", "Nodes of the site that respond.", count, labels: labels + [("duty", duty.rawValue)]))
        }
        if let isAble = site.canTakeOver {
            samples.append(.flag("site_can_take_over", "1 if the site leads, or could take over now.", isAble, labels: labels))
        }
        if let lag = site.lagMs {
            samples.append(
                .gauge("site_lag_seconds", "Lag of the site's member that is least behind.", Double(lag) / 1000, labels: labels)
            )
        }
        return samples
    }
}
