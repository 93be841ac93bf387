import InMemoryStorage
import KeyValueStore
import MetadataState
import Raft
import ReplicaCore
import ReplicaTestKit
import Testing

@Suite("How a cluster is founded")
struct BootstrapTests {
    static let configured = TestCluster.configured(3)

    static func node(
        _ id: UInt64, incarnation: UInt64? = nil, configured: [ConfiguredNode] = configured
    ) -> TestNode {
        TestNode(
            NodeID(id), incarnation: incarnation ?? 100 + id, configured: configured, settings: TestCluster.settings)
    }

    static func genesis(_ node: TestNode) -> Genesis? { node.replica?.local.genesis }

    @Test("Nodes with empty disks and one configuration found a cluster and elect a leader", arguments: [1, 2, 3, 5])
    func fresh(count: Int) throws {
        let cluster = try TestCluster(count)
        try cluster.awaitLeader()
        try cluster.settle()
        let ids = Set(cluster.nodes.map { $0.replica?.local.cluster })
        #expect(ids.count == 1 && !ids.contains(nil))
        #expect(cluster.nodes.allSatisfy { $0.replica?.local.core.configuration.voters.count == count })
        try cluster.expectSound()
    }

    @Test("Empty nodes wait for members elsewhere, and found nothing if one has dialled", arguments: [false, true])
    func membersElsewhere(isDialled: Bool) throws {
        var settings = TestCluster.settings
        settings.bootstrapWaitMilliseconds = 1000
        let cluster = TestCluster()
        for id: UInt64 in 1...3 {
            try cluster.add(TestNode(NodeID(id), incarnation: 100 + id, configured: Self.configured, settings: settings))
        }
        cluster.run(milliseconds: 900)
        if isDialled { cluster[2].handle(.mistaken, at: cluster.now) }
        cluster.run(milliseconds: 2000)
        #expect(cluster.nodes.allSatisfy { (Self.genesis($0) == nil) == isDialled })
    }

    @Test("A node that is alone in its list waits for members elsewhere too", arguments: [false, true])
    func alone(isDialled: Bool) throws {
        var settings = TestCluster.settings
        settings.bootstrapWaitMilliseconds = 1000
        let cluster = TestCluster()
        try cluster.add(TestNode(NodeID(1), incarnation: 101, configured: TestCluster.configured(1), settings: settings))
        cluster.run(milliseconds: 900)
        if isDialled { cluster[1].handle(.mistaken, at: cluster.now) }
        cluster.run(milliseconds: 2000)
        #expect((cluster.leader == nil) == isDialled)
    }

    @Test("An empty node that has met a cluster does not bootstrap after a restart")
    func remembersCluster() throws {
        let cluster = TestCluster()
        let first = try cluster.add(Self.node(1))
        first.handle(.mistaken, at: cluster.now)
        first.crash()
        try first.begin(at: cluster.now)
        for id: UInt64 in [2, 3] { try cluster.add(Self.node(id)) }
        cluster.run(milliseconds: 2000)
        #expect(cluster.nodes.allSatisfy { Self.genesis($0) == nil })
    }

    @Test("Empty nodes that have met a cluster still join one that is restored from a backup")
    func joinsRestored() throws {
        let cluster = TestCluster()
        for id: UInt64 in [2, 3] {
            let node = try cluster.add(Self.node(id))
            node.handle(.mistaken, at: cluster.now)
            node.crash()
            try node.begin(at: cluster.now)
        }
        let restored = try cluster.add(Self.withData(1))
        try cluster.run { restored.replica?.local.core.configuration.voters.count == 3 }
    }

    @Test("An encounter bars only an empty node, and only an unrelated cluster is a rival")
    func encounters() {
        let (own, old, other) = (ClusterID(1), ClusterID(2), ClusterID(3))
        let cases: [(ClusterID?, Bool, ClusterID?, Encounter)] = [
            (nil, false, nil, .barsBootstrap), (nil, false, other, .barsBootstrap), (nil, true, other, .nothing),
            (own, true, nil, .nothing), (own, true, own, .nothing), (own, true, old, .nothing),
            (own, true, other, .rival(other)),
        ]
        for (cluster, hasData, met, expected) in cases {
            #expect(Encounter(own: cluster, hasData: hasData, other: met, predecessors: [old]) == expected)
        }
    }

    @Test("As long as one configured node is not heard from nothing is founded, and the state says who is missing")
    func missing() throws {
        let cluster = TestCluster()
        for id: UInt64 in [1, 2] { try cluster.add(Self.node(id)) }
        cluster.run(milliseconds: 2000)
        #expect(cluster.nodes.allSatisfy { Self.genesis($0) == nil })
        guard case .bootstrapping(let bootstrap)? = cluster[1].replica?.local.phase else {
            Issue.record("it gathers")
            return
        }
        #expect(bootstrap.state == .gathering(missing: [NodeID(3)]))
        try cluster.add(Self.node(3))
        try cluster.awaitLeader()
    }

    @Test("A node that is configured otherwise keeps the cluster from being founded, and is named")
    func differentConfiguration() throws {
        let cluster = TestCluster()
        for id: UInt64 in [1, 2] { try cluster.add(Self.node(id)) }
        var other = Self.configured
        other[0].address = Array("elsewhere".utf8)
        try cluster.add(Self.node(3, configured: other))
        cluster.run(milliseconds: 2000)
        #expect(cluster.nodes.allSatisfy { Self.genesis($0) == nil })
        #expect(cluster[1].notes.contains(.bootstrap(.differentConfiguration(NodeID(3)))))
    }

    @Test("A founder that comes late, or crashed while founding, founds the very same cluster")
    func late() throws {
        let cluster = TestCluster()
        // The third one reports, but does not hear that the others have founded.
        var cuts = false
        cluster.loses = { cuts && $0.to == NodeID(3) }
        for id: UInt64 in [1, 2, 3] { try cluster.add(Self.node(id)) }
        cluster[3].crash()
        cuts = true
        try cluster.run { Self.genesis(cluster[1]) != nil || cluster.now.nanoseconds > 1_003_000_000_000 }
        cuts = false
        try cluster[3].begin(at: cluster.now)
        try cluster.awaitLeader()
        try cluster.run { Self.genesis(cluster[3]) != nil }
        #expect(Self.genesis(cluster[1]) == Self.genesis(cluster[2]))
        #expect(Self.genesis(cluster[1]) == Self.genesis(cluster[3]))
        try cluster.settle()
        try cluster.expectSound()
    }

    /// The story: a third disk is wiped while the cluster is being founded; one node has heard of the old disk, the other of
    /// the new one.
    @Test("Two nodes never found two clusters, whatever disks of a third one they have heard of")
    func twoDisks() throws {
        let cluster = TestCluster()
        // Node 1 hears the first disk of node 3 and nothing else of it, node 2 only the second.
        let (first, second) = (Incarnation(103), Incarnation(203))
        cluster.loses = { envelope in
            if envelope.from.node == NodeID(3) {
                return envelope.to == NodeID(1) ? envelope.from.incarnation == second : envelope.from.incarnation == first
            }
            return false
        }
        let old = try cluster.add(Self.node(3))
        try cluster.add(Self.node(1))
        cluster.run(milliseconds: 200)
        old.crash()
        try cluster.replace(3, by: Self.node(3, incarnation: second.rawValue))
        try cluster.add(Self.node(2))
        cluster.run(milliseconds: 3000)
        #expect(Set(cluster.nodes.compactMap { $0.replica?.local.cluster }).count <= 1)
    }

    @Test("A wiped disk under a member's id is refused, does not vote, and the cluster goes on without it")
    func wipedDisk() throws {
        let cluster = try TestCluster.ready(3)
        let wiped = try #require(cluster.followers.first?.node.rawValue)
        cluster[wiped].crash()
        try cluster.replace(wiped, by: Self.node(wiped, incarnation: 999))
        cluster.run(milliseconds: 3000)
        guard case .waiting? = cluster[wiped].replica?.local.phase else {
            Issue.record("\(String(describing: cluster[wiped].replica?.local.phase))")
            return
        }
        let leader = try #require(cluster.leader)
        #expect(leader.notes.contains(.refusedPeer(NodeIdentity(NodeID(wiped), Incarnation(999)), .wrongIncarnation)))
        try cluster.putAndWait("k", 1, on: leader)
        #expect(cluster[wiped].replica?.local.core.term == .zero, "it has promised nothing")
        // With another one down there is no quorum: the wiped one counts for nothing.
        let other = try #require(cluster.followers.first { $0.node.rawValue != wiped })
        other.crash()
        let token = try cluster.put("k", 2, on: leader, within: 1000)
        try cluster.run { leader.outcomes[token] != nil }
        #expect(leader.outcomes[token] == .unknown(.timedOut))
    }

    /// A node with the data of a single node, as after a restore.
    static func withData(_ id: UInt64, incarnation: UInt64? = nil) throws -> TestNode {
        let store = InMemoryStore(families: KeySchema.families)
        var machine = try MetadataStateMachine(loading: store.makeSnapshot())
        let transaction = store.makeTransaction()
        var effects = ApplyEffects()
        for (number, change) in TestOperations.setUp.enumerated() {
            _ = try machine.apply(
                MetadataOperation(opID: 1, timestamp: 1, change: change), at: UInt64(number + 5), in: transaction,
                effects: &effects)
        }
        machine.finishBatch(in: transaction)
        try store.commit(transaction, durability: .synced)
        return TestNode(
            NodeID(id), incarnation: incarnation ?? 100 + id, configured: configured, settings: TestCluster.settings,
            store: store)
    }

    static func state(_ node: TestNode) -> BootstrapState? {
        if case .bootstrapping(let bootstrap)? = node.replica?.local.phase { bootstrap.state } else { nil }
    }

    @Test(
        "Nodes of which several have data found nothing, whenever they start, until only one has",
        arguments: [[1, 2, 3], [3, 1], [2, 3]] as [[UInt64]], [0, 5000] as [UInt64])
    func severalWithData(ids: [UInt64], pause: UInt64) throws {
        let cluster = TestCluster()
        // The empty one first: with it, each of the others has a majority.
        for id: UInt64 in [1, 2, 3] where !ids.contains(id) { try cluster.add(Self.node(id)) }
        for id in ids {
            try cluster.add(Self.withData(id))
            cluster.run(milliseconds: pause)
        }
        cluster.run(milliseconds: 5000)
        #expect(cluster.nodes.allSatisfy { Self.genesis($0) == nil })
        for id in ids {
            let expected = BootstrapState.withData(.othersHaveData(ids.filter { $0 != id }.sorted().map { NodeID($0) }))
            #expect(Self.state(cluster[id]) == expected && cluster[id].notes.contains(.bootstrap(expected)))
        }
        for id in ids.dropFirst() {
            cluster[id].crash()
            try cluster.replace(id, by: Self.node(id, incarnation: 200 + id))
        }
        try cluster.run { cluster[ids[0]].replica?.local.core.configuration.voters.count == 3 }
        try cluster.settle()
        #expect(cluster.nodes.allSatisfy { Self.genesis($0)?.index == LogIndex(6) })
    }

    @Test("A backup that is restored in the place of a member founds no second cluster, even while it is cut off")
    func besideCluster() throws {
        let cluster = try TestCluster.ready(3)
        cluster[1].crash()
        cluster.isolated = [NodeID(1)]
        try cluster.replace(1, by: Self.withData(1, incarnation: 999))
        cluster.run(milliseconds: 5000)
        #expect(Self.state(cluster[1]) == .withData(.unheard([NodeID(2), NodeID(3)])))
        cluster.isolated = []
        cluster.run(milliseconds: 5000)
        #expect(Self.state(cluster[1]) == .withData(.clusterExists([NodeID(2), NodeID(3)])))
    }

    @Test("A node that was alone is the only voter at first, keeps what it has, and takes the others in by itself")
    func migrated() throws {
        let cluster = TestCluster()
        let alone = try cluster.add(Self.withData(1))
        // Without a connection of its own it could not answer them.
        #expect(alone.contacts.map(\.node) == [NodeID(2), NodeID(3)])
        #expect(alone.notes.contains(.bootstrap(.withData(.unheard([NodeID(2), NodeID(3)])))))
        for id: UInt64 in [2, 3] { try cluster.add(Self.node(id)) }
        try cluster.awaitLeader()
        #expect(Self.genesis(alone)?.index == LogIndex(6))
        // Two empty nodes must not outvote the data.
        #expect(Self.genesis(alone)?.configuration.voters == [NodeID(1)])
        try cluster.putAndWait("alone", 1, on: alone)
        try cluster.run { alone.replica?.local.core.configuration.voters.count == 3 }
        // No node gets a vote without a word in the log.
        for (node, address) in [(NodeID(2), "node-2"), (NodeID(3), "node-3")] {
            #expect(alone.notes.contains(.command(.add(node, address: Array(address.utf8)), by: .configuration, .done)))
        }
        try cluster.settle()
        #expect(try cluster.nodes.allSatisfy { try $0.value("alone") == 1 })
        try cluster.putAndWait("together", 1, on: cluster[3])
        // An operator's removal is not undone by the configuration.
        let token = cluster.command(.remove(NodeID(2), isForced: false), on: try #require(cluster.leader))
        try cluster.run { cluster.nodes.contains { $0.commands[token] != nil } }
        cluster.run(milliseconds: 3000)
        #expect(cluster[3].replica?.local.core.configuration.voters == [NodeID(1), NodeID(3)])
        try cluster.expectSound()
    }

    @Test("The configuration does not give the vote back to a node that was made a spare")
    func configuredSpare() throws {
        let cluster = TestCluster()
        for node in [try Self.withData(1), Self.node(2), Self.node(3)] {
            node.settings.version = .newest
            try cluster.add(node)
        }
        try cluster.run { cluster.leadersConfiguration.voters.count == 3 }
        #expect(try cluster.answer(to: .setVoters([NodeID(1), NodeID(2)])) == .done)
        cluster.run(milliseconds: 1000)
        #expect(cluster.leadersConfiguration.learners == [NodeID(3)])
    }

    @Test("An empty node without a configuration, or of another one, waits")
    func waits() throws {
        let cluster = try TestCluster.ready(3)
        try cluster.add(Self.node(4, configured: []))
        try cluster.add(Self.node(5, configured: TestCluster.configured(5)))
        cluster.run(milliseconds: 1000)
        for id: UInt64 in [4, 5] {
            guard case .waiting? = cluster[id].replica?.local.phase else {
                if case .bootstrapping? = cluster[id].replica?.local.phase { continue }
                Issue.record("node \(id) is not waiting")
                continue
            }
        }
        #expect(cluster.leader?.replica?.local.core.configuration.voters.count == 3)
    }
}
