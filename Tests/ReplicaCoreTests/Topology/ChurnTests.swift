import MetadataState
import Raft
import ReplicaCore
import Testing

@Suite("Readers that come and go without end")
struct ChurnTests {
    @Test("After 5,000 joins and departures no write has failed, no record has grown, and the next reader serves")
    func churn() throws {
        let cluster = try TestCluster.ready(1, settings: TestCluster.settings(inSite: "east"))
        let leader = cluster[1]
        let token = JoinToken(hash: TestCluster.tokenHash(1), role: .reader, nodeCountMax: 1)
        #expect(try cluster.answer(to: .changeTopology(.addToken(token, milliseconds: .max)), on: leader) == .done)
        try cluster.run { cluster.leadersTopology.profiles.count == 1 }
        let status = PeerMessage.status(NodeStatus(version: .newest, applied: .zero, isEmpty: true))
        var sizes: Set<Int> = []
        for id: UInt64 in 2...5001 {
            _ = cluster.command(.join(JoinRequest(disk: id, token: 1)), on: leader)
            let reader = NodeIdentity(NodeID(id), Incarnation(id))
            let envelope = PeerEnvelope(cluster: nil, from: reader, to: leader.node, toIncarnation: nil, message: status)
            leader.handle(.received(envelope), at: cluster.now)
            let leave = cluster.command(.leave(reader.node), on: leader)
            try #require(leader.commands[leave] == .done)
            guard id % 50 == 0 else { continue }
            try cluster.putAndWait("key", id, on: leader)
            sizes.insert(cluster.leadersTopology.encode().count)
        }
        #expect(sizes.count == 1)
        #expect(leader.replica?.local.members.count == 1)
        _ = try cluster.answer(to: .join(JoinRequest(disk: 5002, token: 1)), on: leader)
        let last = try cluster.add(TestNode(NodeID(5002), incarnation: 5002, configured: [], settings: leader.settings))
        try cluster.run { leader.replica?.local.vitals(of: last.node)?.isReady == true }
        try cluster.putAndWait("key", 0, on: last)
        try cluster.expectSound()
    }
}
