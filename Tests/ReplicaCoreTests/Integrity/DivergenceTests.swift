import MetadataState
import Raft
import ReplicaCore
import ReplicaTestKit
import Testing

@Suite("A node whose history is not the cluster's stops, and keeps what it has")
struct DivergenceTests {
    private func isDiverged(_ node: TestNode) -> Bool { if case .diverged = node.stopReason { true } else { false } }

    @Test(
        "It stops at the first message of a leader that lacks its committed entries, and answers no read by that leader's word",
        arguments: [false, true])
    func contradicted(byReadIndex: Bool) throws {
        let cluster = try TestCluster.filled(3)
        let (node, other) = (cluster.followers[0], cluster.followers[1])
        let core = try #require(node.replica?.local.core)
        func send(_ body: Message.Body) {
            let envelope = PeerEnvelope(
                cluster: node.replica?.local.cluster, from: other.identity, to: node.node, toIncarnation: nil,
                message: .raft(core.term.next, body))
            node.handle(.received(envelope), at: cluster.now)
        }
        send(.heartbeat(Heartbeat(commit: .zero)))
        _ = node.takeOutbox()
        let token = cluster.read(.linearizable, on: node)
        let positions = node.takeOutbox().compactMap { if case .raft(_, .readIndex(let at)) = $0.message { at } else { nil } }
        if byReadIndex {
            send(.readIndexResponse(position: try #require(positions.first), index: core.commit))
        } else {
            let entry = Entry(index: core.commit, term: core.term.next, payload: [])
            send(
                .append(
                    AppendRequest(previousIndex: core.commit.previous, previousTerm: core.term, commit: .zero, entries: [entry])
                ))
        }
        #expect(isDiverged(node))
        #expect(node.reads[token] == node.stopReason.map { .failed(.stopped($0)) })
    }

    @Test("A follower that has more entries of the leader's own term than the leader is told so, and stops")
    func ahead() throws {
        let cluster = try TestCluster.filled(3)
        let (leader, node) = (try #require(cluster.leader), cluster.followers[0])
        let core = try #require(node.replica?.local.core)
        // As if another node had led the same term, before the others were rolled back.
        let entry = Entry(index: core.lastIndex.next, term: core.term, payload: [])
        let request = AppendRequest(
            previousIndex: core.lastIndex, previousTerm: core.term, commit: entry.index, entries: [entry])
        cluster.deliver(try #require(leader.replica).local.envelope(to: node.node, .raft(core.term, .append(request))))
        try cluster.run { isDiverged(node) }
        #expect(leader.isLeader && leader.stopReason == nil)
    }

    @Test("A sound store with another digest than the majority's is not rebuilt: its node stops, and only that one")
    func outvoted() throws {
        let cluster = try TestCluster.filled(3)
        let (leader, odd) = (try #require(cluster.leader), cluster.followers[0])
        // Two histories with the same indexes and terms, as after two members were rolled back.
        var isForging = true
        cluster.loses = { envelope in
            guard isForging, envelope.to == odd.node, case .raft(let term, .append(var request)) = envelope.message,
                let entry = request.entries.first, let place = Array(entry.payload).firstRange(of: "fork".utf8)
            else { return false }
            var bytes = Array(entry.payload)
            bytes.replaceSubrange(place, with: "FORK".utf8)
            request.entries[0] = Entry(index: entry.index, term: entry.term, payload: bytes)
            var forged = envelope
            forged.message = .raft(term, .append(request))
            isForging = false
            cluster.deliver(forged)
            return true
        }
        try cluster.putAndWait("fork", 1, on: leader)
        try cluster.run { isDiverged(odd) }
        cluster.run(milliseconds: 2000)
        #expect(cluster.nodes.count { $0.stopReason != nil } == 1)
        #expect(try odd.value("FORK") == 1 && odd.installCount == 0)
    }
}
