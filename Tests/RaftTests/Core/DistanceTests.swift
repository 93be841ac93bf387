import Raft
import Testing

@Suite("Members that are far away")
struct DistanceTests {
    /// Node 1 dies, and each message between the others takes four ticks. - Returns: the terms that it took; nil: no leader.
    private func failover(roundTripTicks: Int?) throws -> UInt64? {
        var lab = try Lab(voters: 3) { settings in
            (settings.usesPreVote, settings.electionTicks) = (true, 1000)
            settings.fastRetryTicks = 5...7
        }
        try lab.elect(1)
        let before = lab[2].term
        lab.act(2) { core in
            core.roundTripTicks[NodeID(3)] = roundTripTicks
            core.connectionLost(to: NodeID(1))
        }
        var wire: [[Message]] = Array(repeating: [], count: 4)
        for _ in 0..<200 {
            for message in wire.removeFirst() where message.to != NodeID(1) {
                try lab.act(Int(message.to.rawValue)) { try $0.step(message) }
            }
            if lab[2].role == .leader { return lab[2].term.rawValue - before.rawValue }
            for node in 2...3 {
                lab.act(node) { $0.tick() }
                lab.write(node)
            }
            wire.append(lab.messages)
            lab.messages = []
        }
        return nil
    }

    @Test("A campaign waits for its votes, whether or not the round trip is known")
    func campaigns() throws {
        #expect(try failover(roundTripTicks: 8) == 1)
        #expect(try failover(roundTripTicks: nil) != nil)
    }

    @Test("After repeated split votes, a candidate waits ever longer")
    func backOff() throws {
        var lab = try Lab(voters: 3) { settings in
            (settings.fastCampaignTicks, settings.fastRetryTicks, settings.electionTicks) = (0...0, 5...5, 1000)
        }
        try lab.elect(1)
        lab.act(2) { $0.connectionLost(to: NodeID(1)) }
        var waits: [Int] = []
        for _ in 0..<6 {
            let (term, refusal) = (lab[2].term, VoteResponse(isPreVote: false, isGranted: false))
            lab.write(2)
            try lab.act(2) { try $0.step(Message(from: NodeID(3), to: NodeID(2), term: term, .voteResponse(refusal))) }
            var ticks = 0
            while lab[2].term == term, ticks < 100 {
                lab.act(2) { $0.tick() }
                ticks += 1
            }
            waits.append(ticks)
        }
        #expect(waits == [5, 5, 10, 20, 40, 40])
    }

    @Test("A node that nobody answers keeps asking at the same pace")
    func noBackOffAlone() throws {
        var lab = try Lab(voters: 3) { settings in
            settings.usesPreVote = true
            (settings.fastCampaignTicks, settings.fastRetryTicks) = (0...0, 5...5)
        }
        try lab.elect(1)
        lab.act(2) { $0.connectionLost(to: NodeID(1)) }
        for _ in 0..<50 { lab.act(2) { $0.tick() } }
        #expect(lab.messages.filter { $0.to == NodeID(3) }.count == 11)
    }

    @Test("A distant peer's window opens tick by tick for one round trip, and a nearby peer's stays at two")
    func window() throws {
        var lab = try Lab(voters: 3)
        try lab.elect(1)
        lab.act(1) { $0.roundTripTicks = [NodeID(3): 8] }
        for tick in 0..<12 {
            for _ in 0..<5 { try lab.act(1) { _ = try $0.propose([1]) } }
            let expected = 2 + 2 * min(tick, 8)
            #expect(lab[1].progress(of: NodeID(2))?.inflights.count == 2)
            #expect(lab[1].progress(of: NodeID(3))?.inflights.count == expected)
            lab.act(1) { $0.tick() }
        }
        try lab.settle()
        #expect(lab[3].commit == lab[1].lastIndex)
    }

    @Test("A learner gives up on a silent leader")
    func silentLeader() throws {
        var lab = try Lab(voters: 1, learners: [2])
        try lab.elect(1)
        for _ in 0..<(2 * lab.settings.electionTicks) {
            #expect(lab[2].leader == NodeID(1))
            lab.act(2) { core in
                core.tick()
                core.forgetSilentLeader()
            }
        }
        #expect(lab[2].leader == nil)
    }

    @Test("A remote learner gets one append per tick, while voters and nearby learners get each entry at once")
    func pacing() throws {
        var lab = try Lab(voters: 2, learners: [3, 4]) { $0.heartbeatTicks = 100 }
        try lab.elect(1)
        lab.act(1) { core in
            core.roundTripTicks = [NodeID(2): 8, NodeID(3): 8]
            core.tick()
        }
        for _ in 0..<5 {
            try lab.act(1) { _ = try $0.propose([1]) }
            try lab.settle()
        }
        let lacking: [Int] = (2...4).map { lab[1].lastIndex - lab[$0].commit }
        #expect(lacking == [0, 5, 0])
        lab.act(1) { $0.tick() }
        #expect(lab.messages.map(\.to) == [NodeID(3)])
        try lab.settle()
        #expect(lab[3].commit == lab[1].lastIndex)
    }

    @Test("A read sends nothing to learners, and their answers to later heartbeats do not confirm it")
    func reads() throws {
        var lab = try Lab(voters: 3, learners: [4, 5])
        try lab.elect(1)
        try lab.act(1) { _ = try $0.readIndex() }
        #expect(lab.messages.map(\.to) == [NodeID(2), NodeID(3)])
        for (nodes, count) in [([1, 4, 5], 0), ([1, 2], 1)] {
            for _ in 0..<lab.settings.heartbeatTicks { lab.act(1) { $0.tick() } }
            try lab.settle(among: nodes)
            #expect(lab.reads(1).count == count)
        }
    }
}
