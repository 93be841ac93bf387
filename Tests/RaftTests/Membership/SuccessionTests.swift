import Raft
import Testing

/// docs/decisions/0003-membership-when-applied.md
@Suite("Elections while a committed change is not applied everywhere")
struct SuccessionTests {
    /// A log of four voters with entries of these terms from index 2 on. The first one demotes node 4.
    private func stored(terms: [UInt64], commit: UInt64) -> StoredLog {
        var stored = Lab.stored(Configuration(voters: [NodeID(1), NodeID(2), NodeID(3), NodeID(4)]))
        let change = ConfigurationChange([MembershipStep(.addLearner, NodeID(4))]).encoded()
        for term in terms.map({ Term($0) }) {
            let (index, isFirst) = (stored.lastIndex.next, stored.newestEntries.isEmpty)
            stored.newestEntries.append(
                Entry(index: index, term: term, type: isFirst ? .configurationChange : .normal, payload: isFirst ? change : []))
            if stored.termRuns.last?.term != term { stored.termRuns.append(TermRun(firstIndex: index, term: term)) }
            stored.lastIndex = index
        }
        stored.changes = Array(stored.newestEntries.prefix(1))
        (stored.term, stored.commit, stored.applied) = (Term(5), LogIndex(commit), LogIndex(commit))
        return stored
    }

    private func report(to node: UInt64, entryTerm: UInt64 = 2, in term: Term) -> Message {
        Message(from: NodeID(3), to: NodeID(node), term: term, .committed(index: LogIndex(2), term: Term(entryTerm)))
    }

    @Test(
        "A demoted node with the longest log blocks the election unless it reports commits", arguments: [false, true],
        [false, true])
    func demotedNode(reportsCommits: Bool, hasOtherTail: Bool) throws {
        var lab = try Lab(voters: 4) { ($0.usesPreVote, $0.reportsCommits) = (true, reportsCommits) }
        try lab.restart(2, stored(terms: hasOtherTail ? [2, 3] : [2], commit: 1), start: 2)
        try lab.restart(4, stored(terms: [2, 2, 4], commit: 2), start: 2)
        for _ in 0..<200 where lab[2].role != .leader {
            for node in 2...4 { lab.act(node) { $0.tick() } }
            try lab.settle(among: [2, 3, 4])
        }
        #expect((lab[2].role == .leader) == reportsCommits)
        #expect(lab[2].configuration.learners == (reportsCommits ? [NodeID(4)] : []))
    }

    @Test(
        "A report counts only for entries of its term, and not from a later term",
        arguments: [(2, 5, true), (2, 4, true), (3, 5, false), (2, 6, false)] as [(UInt64, UInt64, Bool)])
    func matching(entryTerm: UInt64, senderTerm: UInt64, counts: Bool) throws {
        var lab = try Lab(voters: 4)
        try lab.restart(2, stored(terms: [2, 2], commit: 1), start: 2)
        try lab.act(2) { try $0.step(report(to: 2, entryTerm: entryTerm, in: Term(senderTerm))) }
        #expect(lab[2].commit == LogIndex(counts ? 2 : 1))
    }

    @Test("A candidate learns of its own demotion once its term is durable, and then neither wins nor campaigns")
    func ownDemotion() throws {
        var lab = try Lab(voters: 4)
        try lab.restart(4, stored(terms: [2], commit: 1), start: 2)
        lab.act(4) { $0.campaign() }
        let message = report(to: 4, in: lab[4].term)
        try lab.act(4) { try $0.step(message) }
        #expect(lab[4].commit == Lab.start)
        lab.write(4)
        try lab.act(4) { try $0.step(message) }
        try lab.settle()
        for _ in 0..<100 { lab.act(4) { $0.tick() } }
        #expect(lab[4].role == .follower && lab[4].term == message.term && lab.messages.isEmpty)
    }

    @Test("A leader ignores a report")
    func leader() throws {
        var lab = try Lab(voters: 4)
        try lab.restart(2, stored(terms: [2], commit: 1), start: 2)
        lab.act(2) { $0.campaign() }
        try lab.deliver()
        for node in 1...4 { lab.write(node) }
        try lab.deliver()
        lab.write(2)
        let message = report(to: 2, in: lab[2].term)
        try lab.act(2) { try $0.step(message) }
        #expect(lab[2].role == .leader && lab[2].commit == Lab.start)
    }

    @Test(
        "A successor that is named before it has applied the change campaigns afterwards, if the leader lost its vote",
        arguments: [1, 4] as [UInt64])
    func successor(leader: UInt64) throws {
        var lab = try Lab(voters: 4)
        try lab.restart(2, stored(terms: [5], commit: 1), start: 2)
        let bodies: [Message.Body] = [.heartbeat(Heartbeat(commit: LogIndex(2))), .timeoutNow]
        try lab.act(2) { core in
            for body in bodies { try core.step(Message(from: NodeID(leader), to: NodeID(2), term: Term(5), body)) }
        }
        #expect((lab[2].role == .candidate) == (leader == 4))
    }

    @Test("A leader that loses its vote just after it has checked its quorum still names a successor")
    func afterQuorumCheck() throws {
        var lab = try Lab(voters: 3) { $0.checksQuorum = true }
        try lab.elect(1)
        try lab.act(1) { core in
            core.holdsApplying = true
            _ = try core.proposeChange(ConfigurationChange([MembershipStep(.addLearner, NodeID(1))]))
        }
        try lab.settle()
        for _ in 0..<lab.settings.electionTicks { lab.act(1) { $0.tick() } }
        #expect(lab[1].progress(of: NodeID(2))?.isActive == false)
        lab.act(1) { $0.holdsApplying = false }
        try lab.settle()
        #expect(lab[2].role == .leader || lab[3].role == .leader)
    }
}
