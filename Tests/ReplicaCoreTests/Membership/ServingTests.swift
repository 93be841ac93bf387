import MetadataState
import Raft
import ReplicaCore
import ReplicaTestKit
import Testing

@Suite("A cluster below the oldest version that is served")
struct ServingTests {
    private func cluster() throws -> TestCluster {
        let (cluster, configured) = (TestCluster(), TestCluster.configured(3))
        for id in configured.map(\.node) {
            let node = TestNode(id, incarnation: 100 + id.rawValue, configured: configured, settings: VersionTests.settings(15))
            node.foundingVersion = .first
            try cluster.add(node)
        }
        return cluster
    }

    private func versions(_ cluster: TestCluster) -> [UInt32?] { cluster.nodes.map { $0.replica?.local.version.rawValue } }

    private func restart(_ node: TestNode, supporting version: UInt32, _ cluster: TestCluster) throws {
        node.crash()
        node.settings = VersionTests.settings(version)
        try node.begin(at: cluster.now)
    }

    @Test("The leader raises it without hearing what the members support, and goes further only when it has")
    func raise() throws {
        let cluster = try cluster()
        cluster.loses = { if case .status = $0.message { true } else { false } }
        try cluster.run { cluster.leader != nil }
        cluster.run(milliseconds: 100)
        #expect(versions(cluster) == [14, 14, 14])
        cluster.loses = { _ in false }
        cluster.run(milliseconds: 400)
        #expect(versions(cluster) == [15, 15, 15])
        try cluster.expectSound()
    }

    @Test("Writes, linearizable reads and commands wait until the node has applied the raise, or end with that reason")
    func gate() throws {
        let cluster = try cluster()
        try cluster.run { cluster.leader != nil }
        let node = try #require(cluster.followers.first)
        try #require(node.replica?.local.version == .first)
        node.holdsApply = true
        let operation = TestOperations.bytes(try #require(TestOperations.setUp.first))
        func ask(within milliseconds: UInt64) -> (write: RequestToken, read: RequestToken, command: RequestToken) {
            let token = cluster.token()
            node.handle(.ask(token, .verify, deadline: cluster.now.adding(milliseconds: milliseconds)), at: cluster.now)
            return (
                cluster.propose(operation, on: node, within: milliseconds),
                cluster.read(.linearizable, on: node, within: milliseconds), token
            )
        }
        let (brief, patient) = (ask(within: 100), ask(within: 10_000))
        let (eventual, applied) = (cluster.read(.eventual, on: node), try #require(node.replica).local.applied)
        cluster.run(milliseconds: 200)
        #expect(node.reads[eventual] == .ready(applied))
        #expect(node.replica?.local.upgradeObstacle?.contains("waiting for the leader") == true)
        #expect(node.outcomes[brief.write] == .refused(.notUpgraded) && node.reads[brief.read] == .failed(.notUpgraded))
        var refusal: TopologyRefusal?
        if case .refused(.topology(let given))? = node.commands[brief.command] { refusal = given }
        #expect(refusal?.kind == .notUpgraded)
        #expect(node.outcomes[patient.write] == nil && node.reads[patient.read] == nil && node.commands[patient.command] == nil)

        node.holdsApply = false
        node.releaseApply(at: cluster.now)
        try cluster.run {
            guard case .committed(_, .change(.success))? = node.outcomes[patient.write],
                case .ready? = node.reads[patient.read],
                case .verified? = node.commands[patient.command]
            else { return false }
            return true
        }
        #expect(node.replica?.local.upgradeObstacle == nil)
    }

    @Test("A node takes no votes from outdated peers, so the version rises only when a majority is upgraded")
    func outdatedPeers() throws {
        let cluster = try cluster()
        cluster.loses = { if case .raft = $0.message { true } else { false } }
        try cluster.run { cluster.nodes.allSatisfy { $0.replica?.local.isMember == true } }
        for id: UInt64 in [2, 3] { try restart(cluster[id], supporting: 8, cluster) }
        cluster.run(milliseconds: 400)
        cluster.loses = { _ in false }
        cluster.run(milliseconds: 2000)
        #expect(cluster.leader == nil && versions(cluster) == [1, 1, 1])
        #expect(cluster[1].notes.contains(.outdatedPeer(NodeID(2), ClusterVersion(8))))
        #expect(cluster[1].replica?.local.upgradeObstacle?.contains("node 2 supports only 8") == true)

        try restart(cluster[2], supporting: 15, cluster)
        try cluster.run { versions(cluster) == [14, 14, 1] && cluster[3].stopReason != nil }
    }
}
