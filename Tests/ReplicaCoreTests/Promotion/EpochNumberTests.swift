import InMemoryStorage
import KeyValueStore
import MetadataState
import PromotionCore
import Raft
import ReplicaCore
import ReplicaTestKit
import Testing

@Suite("Epochs, and the numbers that derive from them")
struct EpochNumberTests {
    static let now: UInt64 = 1_800_000_000_000
    static let first = Epoch(above: .zero, at: now, random: 0x1234_5678_9abc_def0)
    static let exactMax: UInt64 = 1 << 53

    private func lastRevision(_ store: some KeyValueStore) throws -> UInt64 {
        try MetadataReader(store.makeSnapshot(), tier: .all).coordination()?.lastRevision ?? 0
    }

    private func succession(at index: LogIndex, _ epoch: Epoch) -> Succession {
        var made = Succession(
            predecessor: ClusterID(77), successor: ClusterID(88), fork: LogEnd(term: Term(2), index: index), committed: index,
            founder: NodeID(1), survivors: [ApplyBench.genesis.members[0]])
        made.epoch = epoch
        return made
    }

    private func promoted(_ epoch: Epoch, at version: ClusterVersion = .oldestServed) throws -> ApplyBench {
        var bench = try ApplyBench()
        try bench.apply(.raiseVersion(version))
        try bench.operation(3, sequenceNumber: 50, mark: 1, TestOperations.put("key", 1))
        let (transaction, made) = (bench.store.makeTransaction(), succession(at: bench.index, epoch))
        try bench.machine.refound(made, at: Self.now, lacking: [], in: transaction)
        try bench.store.commit(transaction, durability: .synced)
        try bench.reload()
        return bench
    }

    @Test("Each decision outranks the last and stays exact in JSON, whatever the clock says", arguments: [0, now, UInt64.max])
    func order(clock: UInt64) {
        var (known, index) = (Self.first, LogIndex(9))
        for number in UInt64(1)...2000 {
            let next = Epoch(above: known, at: clock, random: number &* 0x9e37_79b9_7f4a_7c15)
            let start = succession(at: index, next).firstIndex
            #expect(next > known && next.revision > known.revision && start > index)
            (known, index) = (next, start)
        }
        #expect(known.revision < Self.exactMax && index.rawValue < Self.exactMax)
    }

    @Test("Text and bytes survive encoding, and numbers that would exhaust the range are refused")
    func encoding() throws {
        #expect(Epoch("\(Self.first)") == Self.first)
        for text in ["", "1-2", "1-2-3-4", "1--3", "1-2-x", "\(UInt64.max)-2-3", "1-\(Self.exactMax)-3"] {
            #expect(Epoch(text) == nil)
        }
        let call = PromotionCall.raise(Self.first, of: ClusterID(7))
        #expect(try PromotionCall(decoding: call.encoded()) == call)
        let huge = Epoch(milliseconds: 1, revision: .max, random: 0)
        #expect(throws: DecodingFault.self) {
            try PromotionCall(decoding: PromotionCall.raise(huge, of: ClusterID(7)).encoded())
        }
        #expect(TopologyChange.raiseEpoch(huge).defect != nil)

        var topology = try promoted(Self.first).machine.topology
        topology.returnable = ApplyBench.genesis.members
        let bytes = topology.encode()
        #expect(try Topology.decode(bytes) == topology)
        #expect(bytes.indices.allSatisfy { (try? Topology.decode(Array(bytes[..<$0]))) == nil })
    }

    @Test("Rivals from one state begin far apart, and the later one has the greater revisions")
    func rivals() throws {
        let (east, west) = try (promoted(Self.first), promoted(Epoch(above: .zero, at: Self.now + 1000, random: 7)))
        #expect(east.index.rawValue > west.index.rawValue + MetadataStateMachine.promotionGap)
        #expect(try lastRevision(west.store) > lastRevision(east.store))
        #expect(east.machine.topology.epoch == Self.first && east.machine.topology.origin == ClusterID(77))
    }

    @Test("The successor of an older state begins with its epoch too", arguments: [1, 8, 13] as [UInt32])
    func olderState(version: UInt32) throws {
        let bench = try promoted(Self.first, at: ClusterVersion(version))
        #expect(bench.machine.state.version == .oldestServed && bench.machine.topology.epoch == Self.first)
        #expect(try lastRevision(bench.store) >= Self.first.revision)
    }

    @Test("Only a higher epoch lifts the revisions, and only as far as it or the clock says")
    func raising() throws {
        var bench = try ApplyBench()
        try bench.apply(.raiseVersion(.oldestServed))
        func raise(_ epoch: Epoch, at time: UInt64) throws -> UInt64 {
            try bench.apply(.topology(TopologyUpdate([.raiseEpoch(epoch)], at: time)))
            try bench.reload()
            return try lastRevision(bench.store)
        }
        let later = (1...2).map { Epoch(above: .zero, at: Self.now + $0, random: 0) }
        #expect(try raise(Self.first, at: 5) == Self.first.revision)
        #expect(try raise(later[0], at: 5) == later[0].revision)
        for stale in [Self.first, later[0]] { #expect(try raise(stale, at: Self.now + 9) == later[0].revision) }
        #expect(try raise(later[1], at: Self.now + 9) == Self.first.revision + 9000)
        #expect(bench.machine.topology.mayRejoin(NodeIdentity(NodeID(2), Incarnation(102))))
        #expect(!bench.machine.topology.mayRejoin(NodeIdentity(NodeID(2), Incarnation(5))))
    }

    @Test("No write passes through a reinstated node until the epoch is committed", arguments: [true, false])
    func writesWait(isLeader: Bool) throws {
        let cluster = try TestCluster.east()
        let leader = try cluster.awaitLeader()
        let follower = try #require(cluster.nodes.first { !$0.isLeader })
        (isLeader ? leader : follower).handle(.decided(Self.first), at: cluster.now)
        let writers = isLeader ? [leader, follower] : [follower]
        let writes = try writers.map { cluster.propose(try TestOperations.put("key", 1), on: $0) }
        cluster.run(milliseconds: 200)
        #expect(zip(writers, writes).allSatisfy { $0.outcomes[$1] == nil })
        try cluster.change(.raiseEpoch(Self.first))
        try cluster.run { zip(writers, writes).allSatisfy { $0.outcomes[$1] != nil } }
        #expect(try lastRevision(follower.store) > Self.first.revision)
    }
}
