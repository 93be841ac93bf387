import AdminAPI
import AdminDocuments
import LogTestKit
import NIOHTTP1
import Raft
import ReplicaCore
import Testing

@Suite("The autopilot, sites, tenants and drains")
struct TopologyOperationTests {
    static let commands: [(HTTPMethod, String, String?, OperatorCommand)] = [
        (
            .POST, "/autopilot/plan", #"{"voters":{"eu_West":3}}"#,
            .changeTopology(.amendPlan(from: nil, to: Plan(voters: ["eu_West": 3])))
        ),
        (.POST, "/autopilot/pause", "{}", .changeTopology(.pause(milliseconds: .max))),
        (.POST, "/autopilot/pause", #"{"for_ms":5}"#, .changeTopology(.pause(milliseconds: 5))),
        (.POST, "/autopilot/resume", "{}", .changeTopology(.resume)),
        (.POST, "/autopilot/off", "{}", .changeTopology(.setPlan(nil))),
        (.DELETE, "/autopilot/tokens/0123456789AB", nil, .changeTopology(.revokeToken(id: "0123456789ab"))),
        (.POST, "/sites/switch", #"{"to":"west"}"#, .switchSite("west")),
        (.POST, "/tenants", #"{"user":"backup","weight":1}"#, .changeTopology(.setTenantWeight("user:backup", 1))),
        (.POST, "/tenants", #"{"bucket":"gone","weight":null}"#, .changeTopology(.setTenantWeight("bucket:gone", nil))),
        (.POST, "/metadata/nodes/2/drain", "{}", .changeTopology(.drain(NodeID(2)))),
        (.DELETE, "/metadata/nodes/2/drain", nil, .changeTopology(.undrain(NodeID(2)))),
    ]

    @Test("A request becomes its command", arguments: commands)
    func command(method: HTTPMethod, path: String, body: String?, command: OperatorCommand) async {
        let bench = OperationBench()
        let answer = await bench.ask(method, path, body: body)
        #expect(answer.status == 200, "\(answer.text)")
        #expect(bench.cluster.commands == [command])
    }

    static let mistakes: [(String, String, String)] = [
        ("/autopilot/plan", #"{"replace_after_ms":5}"#, "no plan yet"),
        ("/autopilot/plan", #"{"voters":{}}"#, "at least one"),
        ("/autopilot/plan", #"{"voters":{"a":"3"}}"#, "whole number"),
        ("/autopilot/plan", #"{"voters":{"a":-1}}"#, "at least one voter"),
        ("/autopilot/plan", #"{"voters":{"a":9223372036854775807,"b":1}}"#, "at most"),
        ("/autopilot/plan", #"{"voters":{"a":3},"leader_sites":"a"}"#, "array of strings"),
        ("/autopilot/plan", #"{"voters":{"a":3},"leader_sites":["b"]}"#, "has no voters"),
        ("/autopilot/pause", #"{"for_ms":0}"#, "longer than zero"),
        ("/autopilot/pause", #"{"for":"2h"}"#, "'for' is unknown"),
        ("/autopilot/tokens", #"{"role":"voter"}"#, "member or reader"),
        ("/autopilot/tokens", #"{"role":"reader","max_nodes":0}"#, "max_nodes"),
        ("/autopilot/tokens", #"{"role":"reader","expires_ms":18446744073709551615}"#, "expires_ms"),
        ("/sites/switch", #"{"to":"far away"}"#, "letters"),
        ("/sites/promote", #"{"survivors":[]}"#, "at least one node"),
        ("/sites/promote", #"{"survivors":[4,4]}"#, "twice"),
        ("/sites/promote", #"{"survivors":[4],"accept_loss":"no"}"#, "true or false"),
        ("/tenants", #"{"user":"a","role":"b","weight":1}"#, "exactly one"),
        ("/tenants", #"{"user":"a"}"#, "missing"),
        ("/tenants", #"{"user":"*","weight":1}"#, "pattern"),
        ("/tenants", #"{"user":"a","weight":1001}"#, "1 to 1000"),
        ("/metadata/nodes/0/drain", "{}", "not a node id"),
    ]

    @Test("A mistake is named, and reaches no leader", arguments: mistakes)
    func mistake(path: String, body: String, words: String) async {
        let bench = OperationBench()
        let answer = await bench.ask(.POST, path, body: body)
        #expect(answer.status == 400 && answer.text.contains(words), "\(answer.text)")
        #expect(bench.cluster.commands.isEmpty)
    }

    @Test("What a request omits comes from the newest plan, even on a node that is behind")
    func merge() async {
        let bench = OperationBench()
        var plan = Plan(voters: ["east": 3], leaderSites: ["east"])
        plan.replaceAfter = 7
        var topology = Topology()
        topology.plan = plan
        bench.cluster.commit(topology)
        _ = await bench.ask(.POST, "/autopilot/plan", body: #"{"leader_sites":[],"reap_after_ms":9}"#)
        (plan.leaderSites, plan.reapAfter) = ([], 9)
        #expect(bench.cluster.commands == [.changeTopology(.amendPlan(from: topology.plan, to: plan))])
        #expect(bench.log.count("reap_after_ms=9") == 1)
    }

    static let refusals: [(TopologyRefusal.Kind, Int)] = [
        (.invalid, 400), (.denied, 403), (.notFound, 404), (.conflict, 409), (.notUpgraded, 409),
    ]

    @Test("The leader's refusal becomes a sentence", arguments: refusals)
    func refusal(kind: TopologyRefusal.Kind, status: Int) async {
        let bench = OperationBench(.refused(.topology(TopologyRefusal(kind, "it cannot be"))))
        let answer = await bench.ask(.POST, "/autopilot/resume?timeout_ms=1", body: "{}")
        #expect(answer.status == status && answer.text.contains("It cannot be. Nothing was changed."))
    }

    @Test("A pause ends by the clock, and a report from before it is not shown")
    func pause() {
        var topology = Topology()
        (topology.plan, topology.pausedUntil) = (Plan(voters: ["east": 3]), 1000)
        let report = AutopilotStatus(.waiting, next: "replace node 2", reason: "it is silent")
        let during = AutopilotDocument(topology, report, sites: [], at: 999)
        #expect(during.state == .paused && during.pausedUntil == "1970-01-01T00:00:01.000Z" && !during.next.contains("node 2"))
        let after = AutopilotDocument(topology, report, sites: [], at: 1000)
        #expect(after.state == .active && after.pausedUntil == nil && after.next == "It is silent. Next step: replace node 2.")
    }

    @Test("The list of sites names the voters that are about to lose their vote")
    func outgoing() {
        var status = FakeCluster.status
        status.outgoingVoters = [2]
        #expect(String(decoding: AdminJSON.encode(SiteListDocument(status)), as: UTF8.self).contains("outgoing_voters"))
    }

    @Test("The list of tenants has the default weight, and the most throttled first")
    func tenants() {
        let seen = [TenantDocument(label: "user:a", inFlight: 1), TenantDocument(label: "user:z", throttled: 5)]
        let all = TenantListDocument(seen: seen, weights: ["user:z": 1, "role:idle": 2], defaultWeight: 7).tenants
        #expect(all.map(\.name) == ["z", "idle", "a"])
        #expect(all.map(\.weight) == [1, 2, 7])
    }
}
