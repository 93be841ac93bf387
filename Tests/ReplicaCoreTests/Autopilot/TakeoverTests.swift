import MetadataState
import Raft
import ReplicaCore
import Testing

@Suite("Whether a member could take over")
struct TakeoverTests {
    private static let cases: [(HealthObservation, String)] = [
        (.lacks(.leaderKey, among: .keys), "lacks an encryption key"), (.lacks(.vault, among: .keys), "cannot use the keys"),
        (.lacks(.diskSpace, among: .diskSpace), "has no disk space"), (.masterKey(isMissing: true), "lacks the master key"),
        (.lacks(.storeAccess, among: .storeAccess), "cannot use an outside"),
        (.outsideStore(isMissing: true), "has no settings"),
    ]

    private func observe(_ observation: HealthObservation, on nodes: [TestNode], in cluster: TestCluster) {
        for node in nodes { node.handle(.observed(observation), at: cluster.now) }
        cluster.run(milliseconds: 300)
    }

    @Test("A lack keeps a spare from replacing a dead voter, unless the living voters share it", arguments: cases)
    func replacement(observation: HealthObservation, words: String) throws {
        let cluster = try TestCluster.east(learners: ["east"])
        let (leader, victim, other) = (try #require(cluster.leader), cluster.followers[0], cluster.followers[1])
        // A leader without space would hand over.
        observe(observation, on: [cluster[4], words.contains("disk") ? other : leader], in: cluster)
        try cluster.change(.setPlan(TestCluster.quickPlan()))
        victim.crash()
        cluster.run(milliseconds: 3500)
        let status = try #require(leader.replica?.local.autopilotStatus)
        #expect(status.state == .blocked && status.readySpares.isEmpty && status.reason.contains("node 4 \(words)"))
        // The other two also make it unhealthy.
        guard case .lacks = observation else { return }
        observe(observation, on: [leader, other], in: cluster)
        try cluster.run { cluster.leadersConfiguration.voters.contains(NodeID(4)) }
    }

    @Test("A full cluster is shown as unhealthy, keeps its voters and its leader, and still replaces a dead voter")
    func fullCluster() throws {
        let cluster = try TestCluster.east(learners: ["east"])
        let leader = try #require(cluster.leader)
        observe(.disk(isFull: true), on: cluster.nodes, in: cluster)
        try cluster.change(.setPlan(TestCluster.quickPlan()))
        cluster.run(milliseconds: 3500)
        #expect(leader.replica?.local.shownStatus(of: NodeID(4), at: cluster.now) == .unhealthy)
        #expect(cluster.leader?.node == leader.node)
        #expect(cluster.leadersConfiguration.voters.map(\.rawValue) == [1, 2, 3])
        cluster.followers[0].crash()
        try cluster.run { cluster.leadersConfiguration.voters.contains(NodeID(4)) }
        observe(.disk(isFull: false), on: [cluster[4]], in: cluster)
        #expect(leader.replica?.local.shownStatus(of: NodeID(4), at: cluster.now) == .healthy)
    }

    @Test("A switch passes over a healthy member that lacks a key, even if all have lost another one")
    func switches() throws {
        let cluster = try TestCluster.east(learners: ["west", "west", "west"])
        observe(.lacks(.objectKey, among: .objectKey), on: cluster.nodes, in: cluster)
        observe(.lacks(.leaderKey, among: .leaderKey), on: [cluster[4]], in: cluster)
        for node in cluster.nodes {
            #expect(node.replica?.local.status(of: NodeID(4), at: cluster.now) == .healthy)
            #expect(node.replica?.local.obstacles(for: NodeID(4), at: cluster.now) == .leaderKey)
        }
        try cluster.expectRefusal(of: .switchSite("west"), .conflict, "node 4 lacks an encryption key that the leader")
        try cluster.startJoined(in: "west")
        #expect(try cluster.answer(to: .switchSite("west")) == .done)
        try cluster.run { cluster.leadersConfiguration.voters.map(\.rawValue) == [5, 6, 7] }
    }

    @Test("A site that has just hung gets no votes, although its last messages arrive after the command")
    func hung() throws {
        let cluster = try TestCluster.east(learners: ["west", "west", "west"])
        let leader = try #require(cluster.leader)
        for node in cluster.nodes { node.handle(.wallClock(milliseconds: 1_000_000), at: cluster.now) }
        cluster.recordsSent = true
        cluster.run(milliseconds: 500)
        let late = cluster.sent.filter { $0.to == leader.node && $0.from.node.rawValue > 3 }
        cluster.isolated = [NodeID(4), NodeID(5), NodeID(6)]
        cluster.tick()
        let command = cluster.command(.switchSite("west"), on: leader)
        cluster.tick()
        for envelope in late { leader.handle(.received(envelope), at: cluster.now) }
        try cluster.run { leader.commands[command] != nil }
        #expect(leader.commands[command].map { "\($0)".contains("is not responding") } == true)
        try cluster.putAndWait("key", 1, on: leader)
        cluster.isolated = []
        cluster.run(milliseconds: 500)
        #expect(try cluster.answer(to: .switchSite("west")) == .done)
    }

    @Test("A new node that lacks a key is taken back, unless the voter that it replaces lacks it too")
    func newNodes() throws {
        let cluster = try TestCluster.east(learners: [])
        let (leader, old) = (try #require(cluster.leader), cluster.followers[0])
        func outcome(adding id: UInt64, for old: TestNode?) throws -> String {
            let node = try cluster.add(MembershipTests.newcomer(id, settings: TestCluster.settings(inSite: "east")))
            node.handle(.observed(.lacks(.objectKey, among: .keys)), at: cluster.now)
            let command: OperatorCommand =
                old.map { .replace($0.node, with: node.node, address: []) } ?? .add(node.node, address: [])
            let token = cluster.command(command, on: leader)
            try cluster.run(upTo: 60_000) { leader.commands[token] != nil }
            return "\(try #require(leader.commands[token]))"
        }
        let before = cluster.leadersConfiguration
        #expect(try outcome(adding: 4, for: old).contains("node 4 lacks an encryption key"))
        #expect(try outcome(adding: 5, for: nil).contains("node 5 lacks an encryption key"))
        #expect(cluster.leadersConfiguration == before)
        observe(.lacks(.objectKey, among: .keys), on: [old], in: cluster)
        #expect(try outcome(adding: 6, for: old) == "done")
        cluster[6].crash()
        cluster.run(milliseconds: 3500)
        #expect(try outcome(adding: 7, for: cluster[6]).contains("node 7 lacks an encryption key"))
    }

    @Test("The only voter with a key is removed only by force")
    func lastHolder() throws {
        let cluster = try TestCluster.east(learners: [])
        let holder = cluster.followers[1]
        observe(.masterKey(isMissing: true), on: cluster.nodes.filter { $0.node != holder.node }, in: cluster)
        try cluster.expectRefusal(
            of: .remove(holder.node, isForced: false), .conflict, "every other voter lacks the master key")
        #expect(try cluster.answer(to: .remove(holder.node, isForced: true)) == .done)
    }

    @Test("Lacks and problems have different bits")
    func bits() {
        for problem in NodeProblem.allCases { #expect(Lacks(rawValue: 1 << UInt32(problem.rawValue)).all.isEmpty) }
    }
}
