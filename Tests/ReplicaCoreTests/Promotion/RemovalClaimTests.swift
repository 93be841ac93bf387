import InMemoryStorage
import KeyValueStore
import MetadataState
import Raft
import ReplicaCore
import ReplicaTestKit
import Testing

@Suite("Removing a member that was given a site claims the outside copies that it may need")
struct RemovalClaimTests {
    private static let leaver = NodeID(4)
    private static let removals: [OperatorCommand] = [.remove(leaver, isForced: false), .leave(leaver)]

    /// - Returns: how many claims the cluster owes after the command.
    private func claimCount(after command: OperatorCommand, silent: [UInt64], in cluster: TestCluster) throws -> Int {
        let id = OutsideID(high: 1, low: 2)
        let leader = try cluster.awaitLeader()
        let token = cluster.propose(TestOperations.bytes(.outside(.register(store: "far", id: id, lineage: id))), on: leader)
        try cluster.run { leader.outcomes[token] != nil }
        cluster.isolated = silent.map { NodeID($0) }
        cluster.run(milliseconds: 2 * TestCluster.settings.unreachableMilliseconds)
        #expect(try cluster.answer(to: command, on: cluster.awaitLeader()) == .done)
        try cluster.run { cluster.leader != nil && !cluster.leadersConfiguration.members.contains(Self.leaver) }
        let state = try MetadataReader(cluster.awaitLeader().store.makeSnapshot(), tier: .all).outsideState()
        return try #require(state).lineages[store: "far"].owedClaims.count
    }

    @Test(
        "Whether or not it or its neighbour answers", arguments: removals,
        [[], [4], [5], [4, 5]] as [[UInt64]])
    func removal(command: OperatorCommand, silent: [UInt64]) throws {
        let cluster = try TestCluster.east(learners: ["west", "west"])
        #expect(try claimCount(after: command, silent: silent, in: cluster) == 1)
    }

    @Test("A failed machine takes none if it has no site", arguments: removals, ["default", "east"])
    func failedMachine(command: OperatorCommand, site: String) throws {
        let cluster = try TestCluster.east(learners: [site, "east"])
        #expect(try claimCount(after: command, silent: [4], in: cluster) == (site == "default" ? 0 : 1))
    }

    @Test("The autopilot follows the same rule", arguments: ["default", "west"])
    func reaping(site: String) throws {
        let cluster = try TestCluster.east(learners: [site, site])
        var plan = TestCluster.quickPlan()
        plan.reapAfter = 2000
        #expect(try claimCount(after: .changeTopology(.setPlan(plan)), silent: [4], in: cluster) == (site == "west" ? 1 : 0))
    }

    @Test("A replacement follows the same rule")
    func replacement() throws {
        let cluster = try TestCluster.east(learners: ["west", "west"])
        #expect(try cluster.answer(to: .setVoters([1, 2, 3, 4].map { NodeID($0) })) == .done)
        let address = try #require(cluster.leader?.replica?.local.members.member(NodeID(5))).address
        #expect(try claimCount(after: .replace(Self.leaver, with: NodeID(5), address: address), silent: [4], in: cluster) == 1)
    }

    @Test("A reader cannot be promoted, so it needs no claim")
    func reader() throws {
        let cluster = try TestCluster.east()
        try cluster.startJoined(in: "west", as: .reader)
        #expect(try claimCount(after: .leave(Self.leaver), silent: [4], in: cluster) == 0)
    }
}
