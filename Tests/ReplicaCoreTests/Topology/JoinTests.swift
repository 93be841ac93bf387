import BodyIdentity
import InMemoryStorage
import KeyValueStore
import MetadataState
import Raft
import ReplicaCore
import Testing

@Suite("Joining with a token, and leaving")
struct JoinTests {
    @Test("A disk gets one id, however often it asks, and the site of its token")
    func idempotent() throws {
        let cluster = try TestCluster.east()
        let token = JoinToken(hash: TestCluster.tokenHash(7), role: .reader, site: "west", nodeCountMax: 1)
        try cluster.change(.addToken(token, milliseconds: 60_000))
        var request = JoinRequest(disk: 50, token: 7)
        let leader = try #require(cluster.leader)
        let both = [cluster.command(.join(request), on: leader), cluster.command(.join(request), on: leader)]
        let grant = try cluster.admit(request)
        for asked in both { #expect(leader.commands[asked] == .joined(grant)) }
        #expect(grant.profile == MemberProfile(site: "west", role: .reader))
        request.address = [65]
        #expect(try cluster.admit(request).members.last?.address == [65])
        #expect(cluster.leadersConfiguration.learners == [NodeID(4)])
    }

    @Test("A join that is not allowed is told why, and changes nothing")
    func refusals() throws {
        let cluster = try TestCluster.east()
        let token = JoinToken(hash: TestCluster.tokenHash(7), role: .member, site: "east", nodeCountMax: 1)
        try cluster.change(.addToken(token, milliseconds: 2000))
        func expect(_ kind: TopologyRefusal.Kind, _ words: String, _ change: (inout JoinRequest) -> Void = { _ in }) throws {
            var request = JoinRequest(disk: 50, token: 7)
            change(&request)
            try cluster.expectRefusal(of: .join(request), kind, words)
        }
        try expect(.denied, "another cluster") { $0.tokenHash[31] = 8 }
        try expect(.denied, "for site east") { $0.site = "west" }
        try expect(.invalid, "letters") { $0.zone = "a b" }
        try expect(.invalid, "incarnation") { $0.incarnation = Incarnation(0) }
        try expect(.conflict, "too old") { $0.version = .oldestServed }
        try expect(.conflict, "node 2 is already running") { $0.address = Array("node-2".utf8) }
        try expect(.conflict, "not promoted") { $0.node = NodeID(9) }
        try expect(.denied, "member token") { ($0.node, $0.tokenHash) = (NodeID(9), TestCluster.tokenHash(1)) }
        let first = try cluster.admit(JoinRequest(disk: 51, token: 7))
        try expect(.denied, "limit of 1 node")
        #expect(try cluster.answer(to: .leave(first.node)) == .done)
        #expect(try cluster.admit(JoinRequest(disk: 52, token: 7)).node == NodeID(5))
        cluster.run(milliseconds: 2000)
        try expect(.denied, "expired")
        try cluster.change(.revokeToken(id: token.id))
        try expect(.denied, "revoked")
    }

    @Test("A member does not create the default site by omission, but a reader may")
    func withoutSite() throws {
        let cluster = try TestCluster.east()
        #expect(try cluster.admit(JoinRequest(disk: 50, token: MemberRole.reader.rawValue)).profile.site == "default")
        try cluster.expectRefusal(of: .join(JoinRequest(disk: 51)), .conflict, "(--site); the members are in east")
        _ = try cluster.admit(JoinRequest(disk: 51, site: "default"))
        #expect(try cluster.admit(JoinRequest(disk: 52)).profile.site == "default")
    }

    @Test("A node cannot rejoin while the cluster counts on its log, or with the state that it was removed with")
    func rejoining() throws {
        let cluster = try TestCluster.east()
        let learner = try cluster.startJoined()
        let voter = cluster.followers[1]
        let own = try #require(voter.replica?.local.cluster)
        func request(_ node: TestNode, from origin: ClusterID, token: UInt8 = 0) -> JoinRequest {
            var request = JoinRequest(disk: node.identity.incarnation.rawValue, token: token)
            (request.node, request.cluster) = (node.node, origin)
            return request
        }
        // A new leader does not know what the voter has acknowledged.
        voter.crash()
        let former = try #require(cluster.leader)
        former.crash()
        try former.begin(at: cluster.now)
        let leader = try cluster.awaitLeader()
        try cluster.putAndWait("key", 1, on: leader)
        cluster.run(milliseconds: 500)
        for node in [voter, learner] {
            try cluster.expectRefusal(of: .join(request(node, from: ClusterID(~own.rawValue))), .conflict, "remove-node")
            try cluster.expectRefusal(of: .join(request(node, from: own, token: 1)), .denied, "member token")
            #expect(try cluster.admit(request(node, from: own)).node == node.node)
        }
        #expect(try cluster.answer(to: .leave(learner.node)) == .done)
        try cluster.expectRefusal(of: .join(request(learner, from: own)), .conflict, "was removed")
    }

    @Test("Without a state, only a reader believes a peer that calls it removed", arguments: MemberRole.allCases)
    func stalePeer(role: MemberRole) throws {
        let cluster = try TestCluster.east()
        var settings = TestCluster.settings(inSite: "east")
        settings.profile?.role = role
        let node = try cluster.add(TestNode(NodeID(4), incarnation: 50, configured: [], settings: settings))
        node.handle(.turnedAway, at: cluster.now)
        cluster.run(milliseconds: 4000)
        #expect(node.stopReason == (role == .reader ? .removed : nil))
    }

    @Test("A node can change its zone, but not the site that its token names", arguments: [nil, "west"] as [String?])
    func tokensSite(site: String?) throws {
        let cluster = try TestCluster.east()
        try cluster.change(
            .addToken(JoinToken(hash: TestCluster.tokenHash(7), role: .member, site: site), milliseconds: 60_000))
        let id = try cluster.admit(JoinRequest(disk: 50, token: 7, site: "west")).node
        var settings = TestCluster.settings(inSite: "east")
        settings.profile?.zone = "b"
        _ = try cluster.add(TestNode(id, incarnation: 50, configured: [], settings: settings))
        try cluster.run { cluster.leadersTopology.profile(of: id).zone == "b" }
        #expect(cluster.leadersTopology.profile(of: id).site == site ?? "east")
    }

    @Test("A leader whose clock is a day ahead does not expire a token")
    func wrongClock() throws {
        let cluster = try TestCluster.east()
        func setClocks(leaderAhead: UInt64) {
            let time: UInt64 = 1_700_000_000_000 + cluster.now.milliseconds(since: .zero)
            for node in cluster.nodes {
                node.handle(.wallClock(milliseconds: node.isLeader ? time + leaderAhead : time), at: cluster.now)
            }
            cluster.run(milliseconds: 500)
        }
        setClocks(leaderAhead: 0)
        try cluster.change(.addToken(JoinToken(hash: TestCluster.tokenHash(7), role: .member), milliseconds: 3_600_000))
        setClocks(leaderAhead: 86_400_000)
        #expect(try cluster.admit(JoinRequest(disk: 50, token: 7, site: "east")).node == NodeID(4))
    }

    @Test("A node joins while an operator adds another, and gets a different id")
    func duringAnAdd() throws {
        let cluster = try TestCluster.east()
        let leader = try #require(cluster.leader)
        let add = cluster.command(.add(NodeID(4), address: [65]), on: leader)
        #expect(try cluster.admit(JoinRequest(disk: 50, site: "east")).node == NodeID(5))
        #expect(leader.commands[add] == nil)
    }

    @Test("A join gets no id that commands would refuse")
    func greatestId() throws {
        let cluster = try TestCluster.east()
        _ = cluster.command(.add(NodeID(UInt64(Int64.max)), address: [65]), on: try #require(cluster.leader))
        try cluster.expectRefusal(of: .join(JoinRequest(disk: 50, site: "east")), .conflict, "no id is left")
    }

    @Test("No command gives a reader a vote, and a voter cannot simply leave")
    func roles() throws {
        let cluster = try TestCluster.east()
        let reader = try cluster.startJoined(as: .reader).node
        let commands: [OperatorCommand] = [
            .add(reader, address: [65]), .replace(NodeID(1), with: reader, address: [65]),
            .setVoters([NodeID(1), NodeID(2), reader]),
        ]
        for command in commands { try cluster.expectRefusal(of: command, .conflict, "readers never vote") }
        try cluster.expectRefusal(of: .changeTopology(.setPlan(Plan(voters: ["east": 4]))), .conflict, "has 3 members")
        try cluster.expectRefusal(of: .leave(NodeID(1)), .conflict, "is a voter")
    }

    @Test("Readers that leave take their records with them, and their ids stay used")
    func nothingGrows() throws {
        let cluster = try TestCluster.east()
        let leader = try #require(cluster.leader)
        var sizes: Set<Int> = []
        for _ in 0..<3 {
            let reader = try cluster.startJoined(as: .reader)
            try cluster.putAndWait("key", 1, on: reader)
            #expect(try cluster.answer(to: .leave(reader.node), on: reader) == .done)
            reader.crash()
            try cluster.settle()
            sizes.insert(cluster.leadersTopology.encode().count)
            let key = ReplicationKeys.sessionPrefix + [0, 0, 0, 0, 0, 0, 0, UInt8(reader.node.rawValue)]
            let session = try leader.store.makeSnapshot().withValue(key, in: KeySchema.system, tier: .all) { $0.byteCount }
            #expect(session == nil)
        }
        #expect(sizes.count == 1)
        #expect(leader.replica?.local.members.count == 3)
        #expect(cluster.leadersTopology.assigned == [4...6])
        try cluster.expectRefusal(of: .add(NodeID(5), address: [65]), .conflict, "needs a new id, well above 6")
        try cluster.expectSound()
    }

    @Test("A silent member holds an upgrade back, and a silent reader does not", arguments: MemberRole.allCases)
    func upgrade(role: MemberRole) throws {
        let cluster = try TestCluster.east()
        _ = try cluster.admit(JoinRequest(disk: 50, token: role.rawValue, site: "east"))
        let next = ClusterVersion(ClusterVersion.newest.rawValue + 1)
        for node in cluster.nodes {
            node.crash()
            node.settings.version = next
            try node.begin(at: cluster.now)
        }
        let leader = try cluster.awaitLeader()
        cluster.run(milliseconds: 1000)
        let expected: ClusterVersion = role == .reader ? next : .newest
        #expect(leader.replica?.local.version == expected)
    }

    @Test("A restore keeps the topology and does not wait for a silent reader, which is removed when it returns")
    func restore() throws {
        let cluster = try TestCluster.east()
        let leader = try #require(cluster.leader)
        let backup = try TestBackup(1, of: leader.store, try #require(leader.machine))
        for node in cluster.nodes { node.files[backup.file.id] = backup.checkpoint }
        let reader = try cluster.startJoined(as: .reader)
        let id = RestoreID(high: 1, low: 2)
        for step in [RestoreStep.begin(id), .replace(backup.replacement(id))] {
            let token = cluster.propose(step.encoded(), kind: .restore, on: leader)
            try cluster.run { leader.outcomes[token] != nil }
        }
        cluster.run(milliseconds: 500)
        #expect(leader.machine?.restore.unsettled.count == 1)
        cluster.isolated = [reader.node]
        try cluster.run { leader.machine?.restore.unsettled.isEmpty == true }
        let stored = try ReplicatedStateMachine(loading: leader.store.makeSnapshot()).topology
        #expect(stored.isReader(reader.node))
        cluster.isolated = []
        try cluster.run { cluster.leadersConfiguration.members.count == 3 }
        try cluster.expectSound()
    }
}
