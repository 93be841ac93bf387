import Raft
import ReplicaCore
import Testing

@Suite("A plan with fewer voters")
struct ShrinkingTests {
    private let large = TestCluster.quickPlan(["east": 1, "west": 3])
    private let small = TestCluster.quickPlan()

    /// As after a promotion of one old voter and three standbys.
    private func spread() throws -> TestCluster {
        let cluster = try TestCluster.east(learners: ["west", "west", "west"])
        try cluster.change(.setPlan(large))
        try cluster.run { cluster.leadersConfiguration.voters.count == 4 && !cluster.leadersConfiguration.isJoint }
        cluster.run(milliseconds: 1000)
        return cluster
    }

    @Test("The surplus voters become learners, whichever site leads", arguments: [false, true])
    func shrinks(westLeads: Bool) throws {
        let cluster = try spread()
        if westLeads { #expect(try cluster.answer(to: .transferLeadership(to: NodeID(5))) == .done) }
        cluster.run(milliseconds: 1000)
        try cluster.change(.amendPlan(from: large, to: small))
        cluster.run(milliseconds: 1000)
        #expect(cluster.leadersConfiguration.voters.map(\.rawValue) == [1, 2, 3])
        #expect(cluster.leadersConfiguration.learners.map(\.rawValue) == [4, 5, 6])
        #expect(cluster.leadersTopology.plan == small)
        try cluster.change(.amendPlan(from: large, to: small))
        try cluster.expectSound()
    }

    @Test("It is refused if it is outdated, leaves too few voters, or would count on a dead one")
    func refusals() throws {
        let cluster = try spread()
        try cluster.expectRefusal(of: .changeTopology(.amendPlan(from: nil, to: small)), .conflict, "at the same time")
        try cluster.expectRefusal(of: .changeTopology(.setPlan(Plan(voters: ["east": 2]))), .conflict, "to go below 3")
        cluster[6].crash()
        cluster.run(milliseconds: 1000)
        try cluster.expectRefusal(of: .changeTopology(.setPlan(Plan(voters: ["west": 3]))), .conflict, "node 6 must first")
    }

    @Test("It does not count on a voter that has only just fallen silent")
    func justSilent() throws {
        let cluster = try spread()
        cluster[6].crash()
        #expect(try cluster.answer(to: .changeTopology(.setPlan(Plan(voters: ["west": 3])))) != .done)
        #expect(cluster.leadersTopology.plan == large)
    }

    @Test("A plan that is changed while the command waits for bodies stays in force")
    func overtaken() throws {
        let cluster = try spread()
        let (leader, token) = (try #require(cluster.leader), cluster.token())
        let spare = cluster[cluster.leadersConfiguration.learners[0].rawValue]
        spare.handle(.bodies(BodyReport(missingCount: 0, missingByteCount: 0, index: LogIndex(1))), at: cluster.now)
        cluster.run(milliseconds: 1000)
        leader.handle(.command(token, .changeTopology(.amendPlan(from: large, to: small))), at: cluster.now)
        try cluster.change(.setPlan(nil))
        spare.handle(.bodies(.whole), at: cluster.now)
        try cluster.run { leader.commands[token] != nil }
        #expect(leader.commands[token] == .refused(.busy))
        #expect(cluster.leadersTopology.plan == nil && cluster.leadersConfiguration.voters.count == 4)
    }

    @Test("A leader that dies leaves the plan and the voters in agreement", arguments: 0..<4)
    func crash(tickCount: Int) throws {
        let cluster = try spread()
        let leader = try #require(cluster.leader)
        leader.handle(.command(cluster.token(), .changeTopology(.setPlan(small))), at: cluster.now)
        for _ in 0..<tickCount { cluster.tick() }
        leader.crash()
        cluster.run(milliseconds: 1500)
        #expect(!cluster.leadersConfiguration.isJoint)
        #expect(cluster.leadersTopology.plan?.voterCount == cluster.leadersConfiguration.voters.count)
    }

    @Test("Adjusting the times of a plan keeps a voter that the operator has added")
    func keepsAddedVoter() throws {
        let cluster = try TestCluster.east(learners: ["east"])
        try cluster.change(.setPlan(small))
        #expect(try cluster.answer(to: .add(NodeID(4), address: [])) == .done)
        try cluster.change(.setPlan(Plan(voters: small.voters)))
        cluster.run(milliseconds: 1000)
        #expect(cluster.leadersConfiguration.voters.count == 4)
    }
}
