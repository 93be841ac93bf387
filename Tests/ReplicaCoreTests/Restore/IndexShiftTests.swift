import BodyIdentity
import InMemoryStorage
import KeyValueStore
import MetadataState
import PromotionCore
import Raft
import ReplicaCore
import ReplicaTestKit
import Testing

@Suite("A state from a longer log keeps counting from its own index")
struct IndexShiftTests {
    /// Of a cluster that has written the keys 1 to 50.
    private func longBackup() throws -> RestoreBench.Backup {
        var lost = try RestoreBench(version: .newest)
        try lost.put(1...50)
        return try lost.backup()
    }

    @Test("New versions are the newest, also after a restart and further restores")
    func order() throws {
        let backup = try longBackup()
        var bench = try RestoreBench(version: .newest)
        let entry = bench.machine.appliedIndex.next.next
        try bench.restore(backup)
        #expect(bench.machine.appliedIndex == entry && bench.machine.applied.index == backup.index.rawValue + IndexShift.gap)
        try bench.operation(3, try TestOperations.put("key-50", 7))
        #expect(try bench.value(50) == 7 && bench.value(49) == 49)
        try bench.check()

        let (shift, before) = (bench.machine.restore.shift, bench.machine.applied.index)
        try bench.restore(backup, RestoreBench.second)
        #expect(bench.machine.restore.shift == shift && bench.machine.applied.index == before + 2)
        #expect(shift.entry(reaching: before + 2) == bench.machine.appliedIndex)
        #expect(shift.entry(reaching: backup.index.rawValue).next == entry, "an index of the lost cluster has been reached")
        try bench.check()
    }

    @Test("It is refused while a member could not follow, and for an impossible index")
    func refused() throws {
        let backup = try longBackup()
        let impossible = RestoreBench.Backup(bytes: backup.bytes, index: LogIndex(1 << 61), digest: backup.digest)
        for (version, file) in [(ClusterVersion.oldestServed, backup), (.newest, impossible)] {
            var bench = try RestoreBench(version: version)
            try bench.step(2, .begin(RestoreBench.first))
            #expect(try bench.step(2, bench.replacement(of: file))?.code == .invalidArgument)
        }
    }

    @Test("A promotion keeps the distance, and its log begins where the survivors expect it")
    func promotion() throws {
        var bench = try RestoreBench(version: .newest)
        try bench.restore(try longBackup())
        var machine = bench.machine
        let (fork, shift, transaction) = (machine.appliedIndex, machine.restore.shift, bench.store.makeTransaction())
        var succession = Succession(
            predecessor: ClusterID(77), successor: ClusterID(88), fork: LogEnd(term: Term(2), index: fork), committed: fork,
            founder: NodeID(1), survivors: [ApplyBench.genesis.members[0]])
        succession.epoch = Epoch(above: .zero, at: 1000, random: 5)
        try machine.refound(succession, at: 1000, lacking: [], in: transaction)
        try bench.store.commit(transaction, durability: .synced)
        let loaded = try ReplicatedStateMachine(loading: bench.store.makeSnapshot())
        #expect(loaded.appliedIndex == succession.firstIndex && loaded.state.genesis?.index == succession.firstIndex)
        #expect(loaded.applied.index == succession.firstIndex.rawValue + shift.distance)
    }

    @Test("A node that has yet to apply the restore serves a read with a later minimum index once it gets there")
    func minimumIndex() throws {
        var settings = TestCluster.settings
        settings.version = .newest
        let (cluster, long) = (try TestCluster.ready(3, settings: settings), try longBackup())
        let (leader, reader) = (try #require(cluster.leader), try #require(cluster.followers.first))
        try cluster.run { cluster.nodes.allSatisfy { $0.replica?.local.version == .newest } }
        let store = try StoreBytes.load(long.bytes)
        let backup = try TestBackup(1, of: store, try ReplicatedStateMachine(loading: store.makeSnapshot()))
        for node in cluster.nodes { node.files[backup.file.id] = backup.checkpoint }
        reader.holdsApply = true
        for step in [RestoreStep.begin(ApplyBench.restore), .replace(backup.replacement(ApplyBench.restore))] {
            let token = cluster.propose(step.encoded(), kind: .restore, on: leader)
            try cluster.run { leader.outcomes[token] != nil }
        }
        let index = try #require(leader.machine).applied.index
        let reached = cluster.read(.eventual, on: reader, minimumIndex: LogIndex(index))
        let beyond = cluster.read(.eventual, on: reader, minimumIndex: LogIndex(index + 1000), within: 500)
        #expect(index > IndexShift.gap && reader.reads[reached] == nil)
        reader.releaseApply(at: cluster.now)
        cluster.run(milliseconds: 600)
        guard case .ready? = reader.reads[reached], case .failed(.behind(let applied))? = reader.reads[beyond] else {
            Issue.record("\(reader.reads)")
            return
        }
        #expect(applied.rawValue >= index)
    }
}
