import MetadataState
import Raft
import ReplicaCore
import Testing

@Suite("What is only slow is not sent again")
struct SlowLinkTests {
    /// Holds the chosen messages back for two seconds, and then delivers them in order. - Returns: those messages.
    private func delay(
        in cluster: TestCluster, _ isSlow: @escaping (PeerEnvelope) -> Bool, during start: () throws -> Void
    ) rethrows -> [PeerMessage] {
        var held: [PeerEnvelope] = []
        cluster.loses = { envelope in
            if isSlow(envelope) { held.append(envelope) }
            return isSlow(envelope)
        }
        try start()
        cluster.run(milliseconds: 2000)
        cluster.loses = { _ in false }
        for envelope in held { cluster.deliver(envelope) }
        cluster.run(milliseconds: 100)
        return held.map(\.message)
    }

    @Test("A forwarded write crosses a slow link once")
    func forward() throws {
        let cluster = try TestCluster.ready(3)
        let node = cluster.followers[0]
        try cluster.putAndWait("a", 1, on: node)
        let sent = try delay(in: cluster, { $0.from.node == node.node && $0.message.lane == .log }) {
            _ = try cluster.put("a", 2, on: node)
        }
        #expect(sent.count { if case .forward(let forward) = $0 { !forward.commands.isEmpty } else { false } } == 1)
        #expect(try node.value("a") == 2)
    }

    @Test("A read takes the first answer, however late it is")
    func read() throws {
        let cluster = try TestCluster.ready(3)
        let node = cluster.followers[0]
        var answers: [PeerEnvelope] = []
        cluster.loses = { envelope in
            guard case .raft(_, .readIndexResponse) = envelope.message else { return false }
            answers.append(envelope)
            return true
        }
        let token = cluster.read(.linearizable, on: node)
        cluster.run(milliseconds: 1000)
        cluster.loses = { _ in false }
        cluster.deliver(try #require(answers.first))
        #expect(node.reads[token] == .ready(try #require(node.replica).local.applied))
    }

    @Test("A leader that probes sends large entries once")
    func probe() throws {
        var settings = TestCluster.settings
        settings.raft.messageByteCountMax = 1024
        let cluster = try TestCluster.ready(3, settings: settings)
        let (leader, node) = (try #require(cluster.leader), cluster.followers[0])
        try cluster.putAndWait("a", 1, on: leader)
        let sent = try delay(in: cluster, { $0.to == node.node && $0.message.lane == .log }) {
            leader.handle(.unreachable(node.node), at: cluster.now)
            _ = try cluster.put("a", 2, on: leader)
        }
        #expect(sent.count { if case .raft(_, .append(let append)) = $0 { !append.entries.isEmpty } else { false } } == 1)
        #expect(try node.value("a") == 2)
    }
}
