import MetadataState
import Raft
import ReplicaCore
import Testing

@Suite("The autopilot in a cluster")
struct AutopilotTests {
    private func history(_ cluster: TestCluster) -> [Decision.Kind] { cluster.leadersTopology.decisions.map(\.kind) }

    private func awaitVoters(_ cluster: TestCluster, _ condition: ([NodeID]) -> Bool) throws {
        try cluster.run { !cluster.leadersConfiguration.isJoint && condition(cluster.leadersConfiguration.voters) }
    }

    @Test("Short outages change nothing; after a long one the spare votes, and the old voter returns as a spare")
    func replacement() throws {
        let cluster = try TestCluster.east(learners: ["east"])
        try cluster.change(.setPlan(TestCluster.quickPlan()))
        let victim = cluster.followers[1]
        for _ in 0..<2 {
            cluster.isolated = [victim.node]
            cluster.run(milliseconds: 1900)
            #expect(cluster[4].replica?.local.autopilotStatus.state == .waiting)
            cluster.isolated = []
            cluster.run(milliseconds: 300)
        }
        #expect(history(cluster).isEmpty)
        victim.crash()
        try awaitVoters(cluster) { $0.contains(NodeID(4)) }
        #expect(cluster.leadersConfiguration.learners == [victim.node])
        #expect(history(cluster) == [.replace])
        #expect(cluster.leadersTopology.replacedAt != nil)
        try victim.begin(at: cluster.now)
        try cluster.run { victim.replica?.local.autopilotStatus.readySpares == [victim.node] }
        try cluster.expectSound()
    }

    @Test("Silence is counted anew in each term, even by the same leader")
    func newTerm() throws {
        let cluster = try TestCluster.east(learners: ["east"])
        try cluster.change(.setPlan(TestCluster.quickPlan()))
        let (first, second) = (try #require(cluster.leader), cluster.followers[0])
        cluster.followers[1].crash()
        cluster.run(milliseconds: 2000)
        for node in [second, first] { #expect(try cluster.answer(to: .transferLeadership(to: node.node)) == .done) }
        cluster.run(milliseconds: 1500)
        #expect(history(cluster).isEmpty)
        try awaitVoters(cluster) { $0.contains(NodeID(4)) }
    }

    @Test("A reader that never came is reaped when the pause ends")
    func pause() throws {
        let cluster = try TestCluster.east()
        try cluster.change(.setPlan(TestCluster.quickPlan()))
        try cluster.change(.pause(milliseconds: 2000))
        _ = try cluster.admit(JoinRequest(disk: 50, token: MemberRole.reader.rawValue))
        cluster.run(milliseconds: 1900)
        #expect(cluster.leadersConfiguration.learners == [NodeID(4)])
        try cluster.run { cluster.leadersConfiguration.learners.isEmpty }
        #expect(history(cluster) == [.reap])
    }

    @Test("A pause stops a change that still waits for the spare's bodies")
    func latePause() throws {
        let cluster = try TestCluster.east(learners: ["east"])
        cluster[4].handle(.bodies(BodyReport(missingCount: 0, missingByteCount: 0, index: LogIndex(1))), at: cluster.now)
        try cluster.change(.setPlan(TestCluster.quickPlan(["east": 4])))
        try cluster.run { cluster.leader?.replica?.membershipProgress?.kind == .setVoters }
        try cluster.change(.pause(milliseconds: .max))
        cluster[4].handle(.bodies(.whole), at: cluster.now)
        cluster.run(milliseconds: 500)
        #expect(cluster.leadersConfiguration.voters.count == 3)
        try cluster.change(.resume)
        try awaitVoters(cluster) { $0.count == 4 }
    }

    @Test("A plan that cannot be met is refused")
    func badPlans() throws {
        let cluster = try TestCluster.east()
        let cases: [(Plan, TopologyRefusal.Kind, String)] = [
            (Plan(voters: [:]), .invalid, "no voters"), (Plan(voters: ["east": 0]), .invalid, "at least one"),
            (Plan(voters: ["a": .max, "b": .max]), .invalid, "at most 15"),
            (Plan(voters: ["east": 3], leaderSites: ["west"]), .invalid, "leader site west"),
            (Plan(voters: ["eats": 3]), .conflict, "the members are in east"),
            (Plan(voters: ["east": 5]), .conflict, "needs 5"), (Plan(voters: ["east": 1]), .conflict, "never lowers"),
        ]
        for (plan, kind, words) in cases { try cluster.expectRefusal(of: .changeTopology(.setPlan(plan)), kind, words) }
        try cluster.expectRefusal(of: .changeTopology(.resume), .conflict, "no plan")
        try cluster.expectRefusal(of: .changeTopology(.chooseVoters), .invalid, "only the leader")
    }

    @Test("A switch moves the votes and the plan, and fails no write", arguments: [false, true])
    func switches(hasPlan: Bool) throws {
        let cluster = try TestCluster.east(learners: ["west", "west", "west"])
        if hasPlan { try cluster.change(.setPlan(TestCluster.quickPlan(leaderSites: ["east"]))) }
        let old = try #require(cluster.leader)
        let command = cluster.token()
        old.handle(.ask(command, .switchSite("west"), deadline: cluster.now.adding(milliseconds: 10_000)), at: cluster.now)
        for _ in 0..<10 {
            try cluster.putAndWait("key", 1, on: old)
            cluster.tick()
        }
        try cluster.run { old.commands[command] != nil }
        #expect(old.commands[command] == .done)
        try cluster.awaitLeader()
        #expect(try cluster.answer(to: .switchSite("west")) == .done)
        cluster.run(milliseconds: 600)
        #expect(cluster.leadersConfiguration.voters.map(\.rawValue) == [4, 5, 6])
        #expect(cluster.leadersConfiguration.learners.map(\.rawValue) == [1, 2, 3])
        let plan = hasPlan ? TestCluster.quickPlan(["west": 3]) : nil
        #expect(cluster.leadersTopology.plan == plan)
        #expect(history(cluster) == [.switchSite])
        #expect(try old.versionCount() == 10)
    }

    @Test("A switch to a site that lacks members, bodies or the log is refused")
    func badSwitches() throws {
        let cluster = try TestCluster.east(learners: ["west", "west"])
        try cluster.expectRefusal(of: .switchSite("west"), .conflict, "has 2 members")
        let last = try cluster.startJoined(in: "west")
        last.handle(.bodies(BodyReport(missingCount: 2, missingByteCount: 9, index: LogIndex(.max))), at: cluster.now)
        cluster.deliver()
        try cluster.expectRefusal(of: .switchSite("west"), .conflict, "node 6 lacks 2 of the bodies")
        last.handle(.bodies(.whole), at: cluster.now)
        last.holdsLog = true
        try cluster.putAndWait("key", 1, on: cluster[1])
        cluster.run(milliseconds: 1000)
        try cluster.expectRefusal(of: .switchSite("west"), .conflict, "node 6 has not caught up")
        last.crash()
        cluster.run(milliseconds: 700)
        try cluster.expectRefusal(of: .switchSite("west"), .conflict, "no response from node 6")
    }

    @Test("A switch does not undo a plan with voters in several sites")
    func switchOfSpreadVoters() throws {
        let cluster = try TestCluster.east(learners: ["west", "west", "west"])
        try cluster.change(.setPlan(TestCluster.quickPlan(["east": 1, "west": 2])))
        try cluster.run { history(cluster) == [.promote] && !cluster.leadersConfiguration.isJoint }
        try cluster.awaitLeader()
        try cluster.expectRefusal(of: .switchSite("west"), .conflict, "several sites (east, west)")
    }

    @Test("A switch without a leader is soon refused, and does not happen when one returns")
    func switchWithoutLeader() throws {
        let cluster = try TestCluster.east(learners: ["west", "west", "west"])
        let standby = cluster[4]
        cluster.isolated = [NodeID(1), NodeID(2), NodeID(3)]
        try cluster.run { standby.replica?.local.core.leader == nil }
        let command = cluster.token()
        standby.handle(
            .ask(command, .switchSite("west"), deadline: cluster.now.adding(milliseconds: 3_600_000)), at: cluster.now)
        cluster.run(milliseconds: 9000)
        #expect(standby.commands[command] == nil)
        cluster.run(milliseconds: 2000)
        #expect(standby.commands[command] == .refused(.notLeader(nil)))
        cluster.isolated = []
        try cluster.awaitLeader()
        cluster.run(milliseconds: 2000)
        #expect(cluster.leadersConfiguration.voters.map(\.rawValue) == [1, 2, 3])
    }

    @Test("The leadership moves to the preferred site, and an operator can overrule the plan only during a pause")
    func leaderSites() throws {
        let cluster = try TestCluster.east(learners: ["west"])
        try cluster.change(.setPlan(TestCluster.quickPlan(["east": 3, "west": 1], leaderSites: ["west"])))
        try cluster.run { cluster[4].isLeader }
        try cluster.settle()
        #expect(history(cluster) == [.promote, .moveLeader])
        try cluster.expectRefusal(of: .transferLeadership(to: NodeID(1)), .conflict, "prefers a leader in site west")
        try cluster.expectRefusal(of: .setVoters([NodeID(1), NodeID(2), NodeID(3)]), .conflict, "do not match the plan")
        try cluster.change(.pause(milliseconds: .max))
        #expect(try cluster.answer(to: .transferLeadership(to: NodeID(1))) == .done)
    }

    @Test("A draining leader hands over without a plan, and a restart ends the drain")
    func drain() throws {
        let cluster = try TestCluster.east()
        let old = try #require(cluster.leader)
        let (drained, other) = (cluster.followers[0], cluster.followers[1])
        for node in [drained, old] { try cluster.change(.drain(node.node)) }
        try cluster.run { other.isLeader }
        try cluster.settle()
        #expect(history(cluster) == [.moveLeader])
        try cluster.expectRefusal(of: .transferLeadership(to: old.node), .conflict, "is draining")
        old.crash()
        try old.begin(at: cluster.now)
        #expect(old.replica?.local.isDraining(old.node) == false)
    }

    @Test("If every leader is slow, the leadership moves once, and only with a plan", arguments: [false, true])
    func slow(hasPlan: Bool) throws {
        let cluster = try TestCluster.east()
        if hasPlan { try cluster.change(.setPlan(TestCluster.quickPlan())) }
        let old = try #require(cluster.leader)
        for _ in 0..<15 {
            for node in cluster.nodes {
                let timings = NodeTimings(fsyncMicroseconds: node.isLeader ? 100_000 : 1000, loopDelayMicroseconds: 100)
                node.handle(.observed(.timings(timings)), at: cluster.now)
            }
            cluster.run(milliseconds: 200)
        }
        let expected: [Decision.Kind] = hasPlan ? [.markSlow, .moveLeader] : []
        #expect(history(cluster) == expected)
        #expect(old.isLeader != hasPlan)
    }

    /// The nodes lack a body of the newest entry, as under a stream of large writes.
    private func trail(_ nodes: [UInt64], in cluster: TestCluster) throws {
        let index = try cluster.putAndWait("key", 1, on: cluster[4])
        let report = BodyReport(missingCount: 1, missingByteCount: index.rawValue, index: index, heldIndex: index.previous)
        for node in nodes { cluster[node].handle(.bodies(report), at: cluster.now) }
        cluster.run(milliseconds: 100)
    }

    @Test("A switch waits for the bodies of earlier entries, but not for the stream of new ones")
    func switchesUnderLoad() throws {
        let cluster = try TestCluster.east(learners: ["west", "west", "west"])
        let old = try #require(cluster.leader)
        try trail([4, 5, 6], in: cluster)
        let command = cluster.command(.switchSite("west"), on: old)
        try trail([4, 5], in: cluster)
        #expect(cluster.leadersConfiguration.learners.map(\.rawValue) == [4, 5, 6])
        try trail([6], in: cluster)
        try trail([4], in: cluster)
        #expect(cluster.leadersConfiguration.isJoint)
        try trail([5], in: cluster)
        #expect(old.commands[command] == .done)
    }

    @Test("A spare is ready while it lacks only new bodies")
    func spareUnderLoad() throws {
        let cluster = try TestCluster.east(learners: ["east"])
        try trail([4], in: cluster)
        try cluster.change(.setPlan(TestCluster.quickPlan()))
        try cluster.run { cluster.leader?.replica?.local.autopilotStatus.readySpares == [NodeID(4)] }
        try cluster.run { cluster.leader?.replica?.local.autopilotStatus.readySpares == [] }
    }

    @Test("A voter that responds but is unhealthy keeps its vote, and the status says that the plan is not met")
    func unhealthyVoter() throws {
        let cluster = try TestCluster.east(learners: ["east"])
        try cluster.change(.setPlan(TestCluster.quickPlan()))
        let (leader, voter) = (try #require(cluster.leader), cluster.followers[0])
        for state in [AutopilotStatus.State.steady, .waiting, .blocked, .steady] {
            voter.handle(.observed(.masterKey(isMissing: state != .steady)), at: cluster.now)
            try cluster.run { leader.replica?.local.autopilotStatus.state == state }
        }
        #expect(history(cluster).isEmpty)
    }

    @Test("An operator's command takes over from the autopilot, and a spare that is too slow for it stays a member")
    func slowSpare() throws {
        let cluster = try TestCluster.east(learners: ["east"])
        cluster[4].handle(.bodies(BodyReport(missingCount: 0, missingByteCount: 0, index: LogIndex(1))), at: cluster.now)
        try cluster.change(.setPlan(TestCluster.quickPlan(["east": 4])))
        try cluster.run { cluster.leader?.replica?.membershipProgress?.kind == .setVoters }
        try cluster.expectRefusal(of: .add(NodeID(4), address: [65]), .conflict, "remains a spare")
    }

    @Test("A plan is amended only if nobody else has changed it, and a repetition succeeds")
    func amends() throws {
        let cluster = try TestCluster.east()
        let (first, second) = (TestCluster.quickPlan(), Plan(voters: ["east": 3]))
        for _ in 0..<2 { try cluster.change(.amendPlan(from: nil, to: first)) }
        try cluster.expectRefusal(of: .changeTopology(.amendPlan(from: nil, to: second)), .conflict, "at the same time")
        try cluster.expectRefusal(
            of: .changeTopology(.amendPlan(from: first, to: Plan(voters: ["east": 5]))), .conflict, "needs 5")
        try cluster.change(.amendPlan(from: first, to: second))
        #expect(cluster.leadersTopology.plan == second)
    }

    @Test("Transfers that keep failing become rarer, because each holds writes up")
    func backOff() throws {
        let cluster = try TestCluster.east()
        cluster.loses = { if case .raft(_, .timeoutNow) = $0.message { true } else { false } }
        try cluster.change(.drain(try #require(cluster.leader).node))
        // After 0, 0.6 and 1.8 seconds.
        cluster.run(milliseconds: 4000)
        #expect(history(cluster) == [.moveLeader, .moveLeader, .moveLeader])
    }
}
