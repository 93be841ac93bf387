import ReplicaCore
import Testing

@Suite("A snapshot from a distant leader")
struct ChunkWindowTests {
    /// Delivers the chunks every 80 ms, as `network` returns them. - Returns: the most that were under way at once.
    private func transfer(network: ([PeerEnvelope]) -> [PeerEnvelope] = { $0 }) throws -> Int {
        let (cluster, late) = try SnapshotTests.withLateNode()
        var held: [PeerEnvelope] = []
        cluster.loses = { envelope in
            guard case .snapshotChunk = envelope.message else { return false }
            held.append(envelope)
            return true
        }
        try late.begin(at: cluster.now)
        try cluster.run { !held.isEmpty }
        var most = 0
        for _ in 0..<1000 where late.installCount == 0 {
            cluster.run(milliseconds: 80)
            most = max(most, held.count)
            for envelope in network(held) { late.handle(.received(envelope), at: cluster.now) }
            held = []
        }
        try cluster.settle()
        #expect(try late.value("k59") == 59)
        #expect(!late.notes.contains { if case .snapshotReceptionFailed = $0 { true } else { false } })
        return most
    }

    @Test("Many chunks are asked for at once")
    func window() throws {
        #expect(try transfer() == ChunkWindow.countMax)
    }

    @Test("Chunks that are reordered, repeated or lost still make the snapshot")
    func disorder() throws {
        let most = try transfer { chunks in
            let kept = chunks.enumerated().filter { $0.offset != 3 }.map(\.element)
            return Array(kept.reversed()) + kept
        }
        #expect(most > 3)
    }
}
