import Raft
import ReplicaCore
import Testing

extension Situation {
    /// Healthy nodes with the ids 1, 2 and so on. The first three vote, and node 1 leads.
    fileprivate init(_ sites: [String] = ["east", "east", "east", "east"], voters: [String: Int] = ["east": 3]) {
        var topology = Topology()
        topology.plan = Plan(voters: voters)
        var nodes: [Node] = []
        for (place, site) in sites.enumerated() {
            nodes.append(Node(NodeID(UInt64(place + 1)), MemberProfile(site: site), isVoter: place < 3))
            nodes[place].healthyFor = 60_000
        }
        self.init(topology, at: 1_000_000_000, leader: NodeID(1), nodes: nodes)
        successors = [NodeID(2), NodeID(3)]
    }

    fileprivate subscript(id: Int) -> Node {
        get { nodes[id - 1] }
        set { nodes[id - 1] = newValue }
    }

    fileprivate mutating func silence(_ id: Int, for milliseconds: UInt64 = 600_000) {
        self[id].silentFor = milliseconds
        self[id].healthyFor = nil
    }

    fileprivate var step: Step? { advice.action?.step }
}

@Suite("What the autopilot decides")
struct SituationTests {
    private func voters(_ ids: UInt64...) -> Situation.Step { .setVoters(ids.map { NodeID($0) }) }

    @Test("A voter is replaced after the wait, and the status counts down to that")
    func replaces() {
        var situation = Situation()
        #expect(situation.advice.status.state == .steady)
        #expect(situation.advice.status.readySpares == [NodeID(4)])
        situation.silence(2, for: 30_000)
        #expect(situation.step == nil)
        #expect(situation.advice.status.next == "replace node 2 with node 4 in 9m 30s")
        #expect(situation.advice.status.reason == "node 2 has been silent for 30s")
        situation.silence(2)
        #expect(situation.step == voters(1, 3, 4))
    }

    @Test("Each guard alone holds a replacement back, and the status says why")
    func guards() {
        func expect(_ state: AutopilotStatus.State, _ words: String, _ change: (inout Situation) -> Void) {
            var situation = Situation()
            situation.silence(2)
            change(&situation)
            let status = situation.advice.status
            #expect(situation.step == nil, "\(words)")
            #expect(status.state == state && status.reason.contains(words), "\(status)")
        }
        expect(.off, "no plan") { $0.topology.plan = nil }
        expect(.paused, "paused for 2h") { $0.topology.pausedUntil = 1_007_200_000 }
        expect(.blocked, "nodes 2 and 3 are silent") { $0.silence(3, for: 1) }
        expect(.blocked, "no healthy spare") { $0[4].hasBodies = false }
        expect(.blocked, "no healthy spare") { $0[4].healthyFor = nil }
        expect(.blocked, "no healthy spare") { $0[4].isDraining = true }
        expect(.blocked, "no healthy spare") { $0[4].profile.role = .reader }
        expect(.blocked, "no healthy spare") { $0[4].profile.site = "west" }
        expect(.waiting, "healthy for 1m") { $0[4].healthyFor = 59_999 }
        expect(.waiting, "every 1h") { $0.topology.replacedAt = 996_400_001 }
        expect(.waiting, "under way") { $0.areMembersChanging = true }
    }

    @Test("Neither an old replacement nor one dated far in the future is in the way", arguments: [996_400_000, UInt64.max])
    func spacing(last: UInt64) {
        var situation = Situation()
        situation.silence(2)
        situation.topology.replacedAt = last
        #expect(situation.step == voters(1, 3, 4))
    }

    @Test("A spare of the same zone is preferred, and then one of a zone without voters")
    func zones() {
        var situation = Situation(Array(repeating: "east", count: 6))
        for (place, zone) in ["a", "b", "c", "a", "d", "b"].enumerated() { situation.nodes[place].profile.zone = zone }
        situation.silence(2)
        #expect(situation.step == voters(1, 3, 6))
        situation[6].hasBodies = false
        #expect(situation.step == voters(1, 3, 5))
    }

    @Test("A new layout is reached in one step or not at all, and the leader keeps its vote")
    func layouts() {
        var situation = Situation(
            ["east", "east", "east", "west", "west", "north"], voters: ["east": 2, "west": 2, "north": 1])
        #expect(situation.step == voters(1, 3, 4, 5, 6))
        situation[6].healthyFor = 1
        #expect(situation.step == nil)
        situation[6].healthyFor = nil
        #expect(situation.advice.status.reason == "site north needs 1 more healthy spare with all bodies")
    }

    @Test("Voters beyond the plan are reported, and their number stays")
    func neverFewer() {
        #expect(Situation(voters: ["east": 1]).advice.status.state == .blocked)
        #expect(Situation(["east", "east", "east", "west"], voters: ["west": 1]).step == voters(1, 3, 4))
    }

    @Test("Spares and readers are reaped after their own times, and voters never")
    func reaping() {
        var situation = Situation()
        situation.silence(2, for: 900_000_000)
        situation.silence(4, for: 259_199_999)
        #expect(situation.step == nil)
        situation.silence(4, for: 259_200_000)
        #expect(situation.step == .remove(NodeID(4)))
        situation[4].profile.role = .reader
        situation.silence(4, for: 299_999)
        #expect(situation.step == nil)
        situation.silence(4, for: 300_000)
        #expect(situation.step == .remove(NodeID(4)))
    }

    @Test("A member that may have the only copy of a body is not reaped, but a reader is", arguments: [false, true])
    func onlyHolder(isMarked: Bool) {
        var situation = Situation(Array(repeating: "east", count: 5))
        situation[5].profile.role = .reader
        situation.hasLostBodies = isMarked
        for id in 1...3 { situation[id].hasBodies = isMarked }
        situation.silence(4, for: 900_000_000)
        #expect(situation.step == nil)
        #expect(situation.advice.status.state == .blocked && situation.advice.status.reason.contains("may have bodies"))
        situation.silence(5)
        #expect(situation.step == .remove(NodeID(5)))
    }

    @Test("A silent site keeps its members, also while it comes back")
    func silentSite() {
        var situation = Situation(["east", "east", "east", "west", "west", "west"])
        situation[6].profile.role = .reader
        for id in [4, 5] { situation.silence(id, for: 900_000_000) }
        #expect(situation.step == nil)
        #expect(situation.advice.status.silentSites == ["west"])
        situation[4].silentFor = nil
        situation.sitesBackFor["west"] = 1000
        #expect(situation.step == nil)
        situation.sitesBackFor["west"] = 259_200_000
        #expect(situation.step == .remove(NodeID(5)))
    }

    @Test("A slow leader is marked and steps aside, and the mark doubles on repetition")
    func slowLeader() {
        var situation = Situation()
        situation[1].slowFor = 7999
        #expect(situation.step == nil)
        situation[1].slowFor = 8000
        #expect(situation.step == .markSlow(NodeID(1), milliseconds: 600_000))
        situation.topology.slowMark = SlowMark(node: NodeID(1), until: 1_000_600_000, milliseconds: 600_000)
        situation[2].slowFor = 1
        #expect(situation.step == .transfer(to: NodeID(3)))
        situation.time += 600_000
        #expect(situation.step == .markSlow(NodeID(1), milliseconds: 1_200_000))
        situation.time += 600_000
        #expect(situation.step == .markSlow(NodeID(1), milliseconds: 600_000))
        situation[3].healthyFor = nil
        #expect(situation.step == nil)
    }

    @Test("While a mark lasts, no other node is marked and the preferred site does not get the leadership back")
    func noBouncing() {
        var situation = Situation(["west", "east", "west"], voters: ["east": 1, "west": 2])
        situation.topology.plan?.leaderSites = ["east"]
        #expect(situation.step == .transfer(to: NodeID(2)))
        situation[2].healthyFor = 59_999
        #expect(situation.step == nil)
        situation[2].healthyFor = 60_000
        situation[1].slowFor = 60_000
        situation.topology.slowMark = SlowMark(node: NodeID(2), until: 1_000_000_001, milliseconds: 600_000)
        #expect(situation.step == nil)
    }

    @Test("A dead voter without a spare does not keep another site from getting its voters")
    func growsDespiteDeadVoter() {
        var situation = Situation(["east", "east", "east", "west", "west"], voters: ["east": 3, "west": 2])
        situation.silence(2, for: 1000)
        #expect(situation.step == nil)
        situation.silence(2)
        #expect(situation.step == voters(1, 2, 3, 4, 5))
    }

    @Test("A countdown does not hide that the plan is blocked")
    func blockedFirst() {
        var situation = Situation(voters: ["east": 5])
        situation[1].slowFor = 1
        #expect(situation.advice.status.state == .blocked)
    }
}
