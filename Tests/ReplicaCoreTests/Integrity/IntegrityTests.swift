import InMemoryStorage
import KeyValueStore
import MetadataState
import Raft
import ReplicaCore
import ReplicaTestKit
import Testing

extension TestCluster {
    /// A cluster at the newest version, with some objects.
    static func filled(_ count: Int, _ change: (inout ReplicaSettings) -> Void = { _ in }) throws -> TestCluster {
        var settings = TestCluster.settings
        settings.version = .newest
        change(&settings)
        let cluster = try TestCluster.ready(count, settings: settings)
        try cluster.run { cluster.nodes.allSatisfy { $0.replica?.local.version == settings.version } }
        for number in 1...5 { try cluster.putAndWait("k\(number)", UInt64(number), on: cluster.nodes[0]) }
        try cluster.settle()
        return cluster
    }
}

extension TestNode {
    var health: StoreHealth { replica?.local.store ?? StoreHealth() }

    /// What a torn checkpoint leaves: the applied index and the running digest count a record that is not there.
    func loseRecord() throws {
        var cursor = try store.makeSnapshot().makeCursor(in: KeySchema.objects, from: nil, to: nil, tier: .all)
        try cursor.seekToFirst()
        let transaction = store.makeTransaction()
        transaction.delete(cursor.withKey { $0.copy(0..<$0.byteCount) }, in: KeySchema.objects)
        try store.commit(transaction, durability: .synced)
    }
}

@Suite("A replica whose records are not what its digest says stops serving, and rebuilds its store from a peer")
struct IntegrityTests {
    /// As the administration interface does it.
    private func verifyDeeply(on node: TestNode, _ cluster: TestCluster) throws -> [StoreVerdict] {
        let index = try cluster.putAndWait("marker", 1, on: node)
        var verdicts: [StoreVerdict] = []
        try cluster.run {
            node.handle(.checkStores(index), at: cluster.now)
            let replica = try #require(node.replica)
            verdicts = cluster.nodes.map { replica.integrity.verdict(of: $0.node, since: index, replica.local) }
            return !verdicts.contains(.checking)
        }
        return verdicts
    }

    private func restart(_ node: TestNode, _ cluster: TestCluster) throws {
        node.crash()
        try node.begin(at: cluster.now)
    }

    private func expectRepaired(_ cluster: TestCluster, _ location: SourceLocation = #_sourceLocation) throws {
        let running = cluster.nodes.filter(\.isRunning)
        try cluster.run(location) { try running.allSatisfy { try $0.check().isConsistent && $0.health == StoreHealth() } }
        for node in running { try cluster.putAndWait("after", 9, on: node, location) }
        try cluster.settle(location)
        try cluster.expectSound(location)
        for node in running { #expect(try node.value("k1") == 1 && node.stopReason == nil, sourceLocation: location) }
    }

    @Test("Sound stores are checked once at the start and once in each period, paced; an operator's check is not paced")
    func scrub() throws {
        let cluster = try TestCluster.filled(3) { $0.scrubPeriodMilliseconds = 10_000 }
        let node = cluster[2]
        #expect(node.checks.map(\.isPaced) == [true])
        cluster.run(milliseconds: 10_000)
        #expect(node.checks.map(\.isPaced) == [true, true])
        #expect(try verifyDeeply(on: cluster[1], cluster) == [.sound, .sound, .sound])
        cluster.run(milliseconds: 2000)
        #expect(node.checks.map(\.isPaced) == [true, true, false])
    }

    @Test("A deep verification names the damaged member, which is repaired while writes go on", arguments: [false, true])
    func found(isLeader: Bool) throws {
        let cluster = try TestCluster.filled(3)
        let damaged = try #require(isLeader ? cluster.leader : cluster.followers.first)
        let other = try #require(cluster.followers.last)
        try damaged.loseRecord()
        #expect(try verifyDeeply(on: other, cluster) == cluster.nodes.map { $0 === damaged ? .damaged : .sound })
        try cluster.run {
            _ = try cluster.put("busy", 1, on: other)
            return damaged.installCount == 1
        }
        try expectRepaired(cluster)
        #expect(damaged.replica?.integrity.rebuildCount == 1)
    }

    @Test("Until it is rebuilt it serves nothing, also after a restart, and still counts for the quorum")
    func withheld() throws {
        let cluster = try TestCluster.filled(3)
        let (leader, damaged, third) = (try #require(cluster.leader), cluster.followers[0], cluster.followers[1])
        cluster.loses = { if case .snapshotChunk = $0.message { true } else { false } }
        try damaged.loseRecord()
        try restart(damaged, cluster)
        try cluster.run { damaged.health.isWithheld }
        try restart(damaged, cluster)
        #expect(damaged.health.isWithheld)
        #expect(damaged.health.damage?.hasPrefix("system: the counters") == true, "it names no key")
        let (read, write) = (cluster.read(.eventual, on: damaged), try cluster.put("no", 1, on: damaged))
        #expect(damaged.reads[read] == .failed(.storeDamaged))
        #expect(damaged.outcomes[write] == .refused(.storeDamaged))
        third.crash()
        try cluster.putAndWait("with the damaged one", 6, on: leader)
        cluster.loses = { _ in false }
        try expectRepaired(cluster)
        #expect(try damaged.value("with the damaged one") == 6)
    }

    @Test("The log keeps the entries behind the snapshot, and a crash right after the rebuild loses none")
    func keepsLog() throws {
        let cluster = try TestCluster.filled(3)
        let (leader, damaged) = (try #require(cluster.leader), cluster.followers[0])
        cluster.loses = { if case .snapshotChunk = $0.message { true } else { false } }
        try damaged.loseRecord()
        try restart(damaged, cluster)
        try cluster.run { damaged.replica?.receivedShare != nil }
        let index = try cluster.putAndWait("behind", 7, on: leader)
        cluster.loses = { _ in false }
        try cluster.run { damaged.installCount == 1 }
        try restart(damaged, cluster)
        #expect(damaged.replica?.local.core.lastIndex == index)
        try expectRepaired(cluster)
    }

    @Test("A node that starts with known damage applies nothing before it is rebuilt: the entry that failed would fail again")
    func appliesNothing() throws {
        let cluster = try TestCluster.filled(3)
        let (leader, damaged) = (try #require(cluster.leader), cluster.followers[0])
        cluster.loses = { if case .snapshotChunk = $0.message { true } else { false } }
        try damaged.loseRecord()
        try restart(damaged, cluster)
        try cluster.run { damaged.replica?.receivedShare != nil }
        let applied = damaged.machine?.appliedIndex
        for number in 1...3 { try cluster.putAndWait("committed", UInt64(number), on: leader) }
        try restart(damaged, cluster)
        cluster.run(milliseconds: 500)
        #expect(damaged.machine?.appliedIndex == applied)
    }

    @Test("A node that waits for its snapshot still learns of changes of members")
    func membersChange() throws {
        let cluster = try TestCluster.filled(5)
        let (leader, damaged, removed) = (try #require(cluster.leader), cluster.followers[0], cluster.followers[1])
        cluster.loses = { if case .snapshotChunk = $0.message { true } else { false } }
        try damaged.loseRecord()
        try restart(damaged, cluster)
        try cluster.run { damaged.replica?.receivedShare != nil }
        _ = cluster.command(.remove(removed.node, isForced: false), on: leader)
        try cluster.run { damaged.replica?.local.core.configuration.voters.count == 4 }
        removed.crash()
        cluster.loses = { _ in false }
        try expectRepaired(cluster)
    }

    @Test("A leader finds its own damage before it would pass it on, and the one sound member repairs both")
    func twoDamaged() throws {
        let cluster = try TestCluster.filled(3)
        let (leader, follower) = (try #require(cluster.leader), cluster.followers[0])
        for node in [leader, follower] { try node.loseRecord() }
        try restart(follower, cluster)
        try expectRepaired(cluster)
        #expect(cluster.nodes.map(\.installCount) == cluster.nodes.map { $0 === leader || $0 === follower ? 1 : 0 })
    }

    @Test("Where no sound copy exists, the damage is known and the nodes go on serving", arguments: [1, 3])
    func allDamaged(count: Int) throws {
        let cluster = try TestCluster.filled(count)
        for node in cluster.nodes {
            try node.loseRecord()
            try restart(node, cluster)
        }
        try cluster.run { cluster.nodes.allSatisfy { $0.health.damage != nil && !$0.health.isWithheld } }
        for node in cluster.nodes { try cluster.putAndWait("still", 1, on: node) }
        #expect(cluster.nodes.allSatisfy { $0.installCount == 0 })
        // Nor does a member that falls silent count as sound.
        cluster.followers.first?.crash()
        cluster.run(milliseconds: 2000)
        try cluster.putAndWait("without one", 1, on: try cluster.awaitLeader())
    }

    @Test("A check that cannot read the store is no verdict, and is repeated")
    func failed() throws {
        let cluster = try TestCluster.filled(3)
        let node = cluster.followers[0]
        node.checkOutcome = .failed("too many open files")
        try restart(node, cluster)
        try cluster.run { node.notes.contains(.storeCheckFailed(detail: "too many open files")) }
        #expect(node.health == StoreHealth() && node.replica?.integrity.soundAt == .zero)
        node.checkOutcome = nil
        try cluster.run { node.replica?.integrity.soundAt != .zero }
    }
}
