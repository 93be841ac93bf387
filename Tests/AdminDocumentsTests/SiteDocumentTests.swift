import AdminDocuments
import Testing

@Suite("Sites in the status")
struct SiteDocumentTests {
    private func node(
        _ id: UInt64, _ site: String, _ duty: ClusterStatusDocument.Duty, lag: UInt64 = 0, status: String = "healthy"
    ) -> ClusterStatusDocument.Node {
        var node = ClusterStatusDocument.Node(
            id: id, address: "", role: duty == .voter ? "follower" : "learner", status: status, appliedIndex: 1, lagEntries: 0,
            lagMs: lag, bodiesMissing: 0, bodiesMissingBytes: 0)
        (node.site, node.duty) = (site, duty)
        return node
    }

    @Test("A site lags as much as the best member that could be promoted, which is unknown without a leader")
    func lag() {
        let nodes = [
            node(1, "west", .standby, lag: 900), node(2, "west", .standby, lag: 300), node(3, "west", .reader),
            node(4, "west", .standby, status: "unreachable"),
        ]
        var leader = node(5, "east", .voter)
        leader.role = "leader"
        #expect(SiteDocument.all(of: nodes + [leader], plan: nil).map(\.lagMs) == [0, 300])
        leader.status = "unreachable"
        #expect(SiteDocument.all(of: nodes + [leader], plan: nil).map(\.lagMs) == [nil, nil])
    }

    @Test(
        "A site can take over with one able member for each voter, or with all that it has",
        arguments: [([true], true), ([true, false], false), ([true, false, true], true)])
    func takeover(members: [Bool], expected: Bool) {
        var nodes = [node(1, "east", .voter), node(2, "east", .voter), node(3, "west", .reader)]
        for isAble in members {
            nodes.append(node(UInt64(nodes.count + 1), "west", .standby))
            nodes[nodes.count - 1].canTakeOver = isAble
        }
        #expect(SiteDocument.all(of: nodes, plan: nil)[1].canTakeOver == nil)
        nodes[0].role = "leader"
        #expect(SiteDocument.all(of: nodes, plan: nil)[1].canTakeOver == expected)
    }

    @Test("Readers make a site neither silent nor alive")
    func silence() {
        let nodes = [
            node(1, "a", .standby, status: "unreachable"), node(2, "a", .reader), node(3, "b", .reader, status: "unreachable"),
        ]
        #expect(SiteDocument.all(of: nodes, plan: nil).map(\.isSilent) == [true, false])
    }

    @Test("Dead, surplus and absent voters do not meet the plan")
    func plan() {
        let nodes = [
            node(1, "a", .voter), node(2, "b", .standby), node(3, "c", .voter, status: "failed"), node(4, "d", .voter),
        ]
        #expect(
            SiteDocument.all(of: nodes, plan: ["a": 1, "c": 1, "e": 1]).map(\.meetsPlan) == [true, true, false, false, false])
    }

    @Test("The names of sites are not rewritten like those of fields")
    func names() throws {
        var plan = PlanDocument()
        plan.voters = ["euWest": 1, "us_east": 2]
        #expect(try AdminJSON.decode(PlanDocument.self, AdminJSON.encode(plan)) == plan)
    }
}
