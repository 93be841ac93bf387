import AdminDocuments
import NIOHTTP1
import ReplicaCore

extension AdminRoute {
    static let autopilot = AdminRoute(.GET, "/autopilot", action: "autopilot-status", audit: .withCredentials) {
        call throws(AdminError) in
        let cluster = try call.cluster
        if let document = await cluster.clusterStatus().autopilot { return AdminJSON.encode(document) }
        var topology = await cluster.topology()
        topology.plan = nil
        return AdminJSON.encode(AutopilotDocument(topology, nil, sites: [], at: cluster.clusterTime))
    }

    static let setPlan = topologyCommand(
        "/autopilot/plan", action: "set-plan",
        fields: [
            "voters", "leader_sites", "replace_after_ms", "reap_after_ms", "reap_readers_after_ms", "stable_after_ms",
            "replace_every_ms", "slow_after_ms",
        ]
    ) { call, fields throws(AdminError) in
        let cluster = try call.cluster
        // What the request omits must not come from an outdated plan.
        try await cluster.catchUp()
        let old = await cluster.topology().plan
        return .changeTopology(.amendPlan(from: old, to: try fields.plan(changing: old)))
    }

    static let pauseAutopilot = topologyCommand("/autopilot/pause", action: "pause-autopilot", fields: ["for_ms"]) {
        _, fields throws(AdminError) in
        .changeTopology(.pause(milliseconds: try fields.milliseconds("for_ms") ?? .max))
    }

    static let resumeAutopilot = topologyCommand("/autopilot/resume", action: "resume-autopilot") { _, _ throws(AdminError) in
        .changeTopology(.resume)
    }

    static let deletePlan = topologyCommand("/autopilot/off", action: "delete-plan") { _, _ throws(AdminError) in
        .changeTopology(.setPlan(nil))
    }
}

extension RequestFields {
    fileprivate func plan(changing old: Plan?) throws(AdminError) -> Plan {
        guard let voters = try counts("voters") ?? old?.voters else {
            throw .malformed("There is no plan yet, so the voters must be specified. Nothing was changed.")
        }
        var plan = old ?? Plan(voters: voters)
        plan.voters = voters
        plan.leaderSites = try list("leader_sites") ?? plan.leaderSites
        plan.replaceAfter = try milliseconds("replace_after_ms") ?? plan.replaceAfter
        plan.reapAfter = try milliseconds("reap_after_ms") ?? plan.reapAfter
        plan.reapReadersAfter = try milliseconds("reap_readers_after_ms") ?? plan.reapReadersAfter
        plan.stableAfter = try milliseconds("stable_after_ms") ?? plan.stableAfter
        plan.replaceEvery = try milliseconds("replace_every_ms") ?? plan.replaceEvery
        plan.slowAfter = try milliseconds("slow_after_ms") ?? plan.slowAfter
        return plan
    }
}
