import MetadataState
import Raft
import ReplicaCore
import Testing

@Suite("A node with an older build is added while the cluster version is about to be raised")
struct VersionRaceTests {
    private static let newcomer = NodeID(4)

    private func loseStatuses(_ cluster: TestCluster, from isLost: @escaping (NodeID) -> Bool) {
        cluster.loses = { envelope in
            guard case .status = envelope.message else { return false }
            return isLost(envelope.from.node)
        }
    }

    /// The members know version 15, which the leader has not heard yet. It begins to add a node that knows version 14, and its applier
    /// falls behind.
    private func begin() throws -> (cluster: TestCluster, leader: TestNode, token: RequestToken) {
        let cluster = try TestCluster(3, settings: VersionTests.settings(15))
        loseStatuses(cluster) { _ in true }
        let leader = try cluster.awaitLeader()
        try cluster.settle()
        try cluster.add(MembershipTests.newcomer(Self.newcomer.rawValue, settings: VersionTests.settings(14)))
        leader.holdsApply = true
        return (cluster, leader, cluster.command(.add(Self.newcomer, address: []), on: leader))
    }

    private func finish(_ cluster: TestCluster, _ leader: TestNode, _ token: RequestToken) throws -> CommandOutcome? {
        cluster.run(milliseconds: 500)
        loseStatuses(cluster) { _ in false }
        cluster.run(milliseconds: 500)
        leader.holdsApply = false
        leader.releaseApply(at: cluster.now)
        try cluster.run { MembershipTests.outcome(cluster, token) != nil }
        cluster.run(milliseconds: 3000)
        #expect(cluster.nodes.allSatisfy { $0.stopReason == nil })
        return MembershipTests.outcome(cluster, token)
    }

    @Test("If the raise is proposed first, the node is refused")
    func raiseFirst() throws {
        let (cluster, leader, token) = try begin()
        loseStatuses(cluster) { $0 == Self.newcomer }
        #expect(try finish(cluster, leader, token) == .refused(.unsupportedVersion(Self.newcomer, .oldestServed)))
        #expect(leader.replica?.local.version == ClusterVersion(15))
    }

    @Test("If the node is proposed first, the version stays")
    func nodeFirst() throws {
        let (cluster, leader, token) = try begin()
        loseStatuses(cluster) { $0 != Self.newcomer }
        #expect(try finish(cluster, leader, token) == .done)
        #expect(leader.replica?.local.version == .oldestServed)
    }
}
