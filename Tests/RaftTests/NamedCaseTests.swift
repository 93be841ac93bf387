import Raft
import Testing

/// Cases that broke others, and that transcripts cannot show.
@Suite("Named cases of the core")
struct NamedCaseTests {
    // MARK: Election and persistence

    @Test("A candidate leads only once its own vote is durable, however many others have voted")
    func leaderWithoutOwnVote() throws {
        var lab = try Lab(voters: 3)
        lab.act(1) { $0.campaign() }
        try lab.deliver()
        lab.write(2)
        lab.write(3)
        try lab.deliver()
        #expect(lab[1].role == .candidate)
        lab.write(1)
        #expect(lab[1].role == .leader)
    }

    @Test("Entries that are replaced before they are durable are never acknowledged", arguments: [false, true])
    func replacedBeforeSync(isOneTurn: Bool) throws {
        var lab = try Lab(voters: 3)
        try lab.elect(1)
        for _ in 0..<2 { try lab.act(1) { _ = try $0.propose([1]) } }
        let old = lab.messages.filter { $0.to == NodeID(3) }
        lab.messages = []
        // Node 3 votes and writes as a copy, so that the real one gets both leaders' entries before a sync.
        var rival = lab
        rival.act(2) { $0.campaign() }
        for node in [3, 2] {
            rival.write(2)
            try rival.deliver { $0.to.rawValue == node }
            rival.write(node)
        }
        let appends = old + rival.messages.filter { $0.to == NodeID(3) }
        for turn in isOneTurn ? [appends] : appends.map({ [$0] }) {
            try lab.act(3) { core in for message in turn { try core.step(message) } }
        }
        lab.write(3)
        try #require(lab[3].leader == NodeID(2) && !old.isEmpty)
        #expect(lab.messages.map(\.to) == [NodeID(2)])
    }

    @Test("Entries that cannot be applied any more are not sent, though the log has them: a follower gets a snapshot")
    func retiredEntries() throws {
        var lab = try Lab(voters: 3)
        try lab.elect(1)
        let first = try lab.act(1) { try $0.propose([1]) }
        let last = try lab.act(1) { try $0.propose([2]) }
        try lab.settle(among: [1, 2])
        lab.act(1) { core in
            core.retire(upTo: first.index)
            core.snapshotTaken(
                SnapshotMark(index: last.index, term: core.term, configuration: core.configuration))
        }
        // Until node 3 has said how far its log goes.
        for _ in 0..<100 where lab[1].progress(of: NodeID(3))?.state != .snapshot {
            lab.act(1) { $0.tick() }
            let isSent = lab.messages.contains { message in
                guard case .append(let request) = message.body, message.to == NodeID(3) else { return false }
                return request.entries.contains { $0.index == first.index }
            }
            #expect(!isSent)
            try lab.deliver { $0.to == NodeID(3) || $0.from == NodeID(3) }
            lab.write(3)
        }
        #expect(lab[1].progress(of: NodeID(3))?.state == .snapshot)
    }

    // MARK: Commit

    @Test("A heartbeat commits nothing that is not known to agree: another history may lie there")
    func heartbeatOfAnotherHistory() throws {
        var lab = try Lab(voters: 3)
        try lab.elect(1)
        let agreed = lab[1].commit
        // Nobody gets this one, and 2 commits others in its place.
        try lab.act(1) { _ = try $0.propose([1]) }
        lab.write(1)
        lab.messages = []
        try lab.elect(2, among: [2, 3])
        try lab.act(2) { _ = try $0.propose([2]) }
        try lab.settle(among: [2, 3])
        #expect(lab[2].commit > agreed)
        for _ in 0..<lab.settings.heartbeatTicks { lab.act(2) { $0.tick() } }
        try lab.deliver { if case .heartbeat = $0.body { true } else { false } }
        #expect(lab[1].leader == NodeID(2) && lab[1].commit == agreed)
        try lab.settle()
        #expect(lab[1].commit == lab[2].commit && lab.applied(1).map(\.payload) == lab.applied(2).map(\.payload))
    }

    // MARK: Reads

    @Test("The answer to a read before a restart is not that of a read after it")
    func readsAcrossRestart() throws {
        var lab = try Lab(voters: 3)
        try lab.elect(1)
        let earlier = try lab.act(2) { try $0.readIndex() }
        try lab.deliver()
        let stored = Lab.stored(lab[1].configuration)
        try lab.restart(2, stored, start: 2)
        try lab.act(2) {
            try $0.step(
                Message(from: NodeID(1), to: NodeID(2), term: Term(2), .heartbeat(Heartbeat(commit: Lab.start))))
        }
        let later = try lab.act(2) { try $0.readIndex() }
        #expect(later > earlier)
        try lab.act(2) {
            try $0.step(
                Message(
                    from: NodeID(1), to: NodeID(2), term: Term(2), .readIndexResponse(position: earlier, index: Lab.start.next))
            )
        }
        #expect(lab.reads(2).isEmpty)
    }

    // MARK: Membership

    /// docs/decisions/0003-membership-when-applied.md
    @Test("A node is not elected by a configuration that the changes in its log replace")
    func replacedConfiguration() throws {
        // The leader 3 has removed 1, and then 2, and is alone now. Node 2 has both changes, but a restart has taken from it that they
        // are committed, so that by what it has applied node 1 and itself are a majority.
        var lab = try Lab(voters: 3)
        var stored = Lab.stored(lab[2].configuration)
        (stored.term, stored.lastIndex) = (Term(2), LogIndex(3))
        stored.termRuns = [TermRun(firstIndex: LogIndex(2), term: Term(2))]
        stored.changes = [1, 2].map { node in
            Entry(
                index: LogIndex(node + 1), term: Term(2), type: .configurationChange,
                payload: ConfigurationChange([MembershipStep(.remove, NodeID(node))]).encoded())
        }
        stored.newestEntries = stored.changes
        try lab.restart(2, stored, start: 2)
        try lab.elect(2, among: [1, 2])
        #expect(lab[2].role == .candidate && lab[1].vote == NodeID(2))
    }

    @Test("A campaign reads nothing from the log, however much is not applied, and knows of the changes in it")
    func campaignReadsNothing() throws {
        let configuration = Configuration(voters: [NodeID(1), NodeID(2), NodeID(3)])
        let change = Entry(
            index: LogIndex(50_000), term: Term(1), type: .configurationChange,
            payload: ConfigurationChange([MembershipStep(.remove, NodeID(3))]).encoded())
        for isCommitted in [false, true] {
            var stored = Lab.stored(configuration)
            stored.lastIndex = LogIndex(100_000)
            stored.termRuns = [TermRun(firstIndex: Lab.start.next, term: Term(1))]
            stored.changes = [change]
            stored.commit = isCommitted ? change.index : Lab.start
            var settings = RaftSettings()
            settings.usesPreVote = false
            let mark = SnapshotMark(index: stored.baseIndex, term: stored.baseTerm, configuration: configuration)
            var core = try RaftCore(id: NodeID(1), settings: settings, stored: stored, snapshot: mark, start: 1, seed: 1)
            // What is committed is fetched to be applied, campaign or not.
            _ = core.takeReady()
            core.campaign()
            #expect(core.takeReady()?.fetches.isEmpty ?? true)
            #expect(core.role == (isCommitted ? .follower : .candidate))
        }
    }

    @Test("A transition does not end while leadership is handed over; when that fails it does", arguments: [false, true])
    func joinedWhileTransferring(succeeds: Bool) throws {
        var lab = try Lab(voters: 4)
        try lab.elect(1)
        let change = ConfigurationChange([
            MembershipStep(.remove, NodeID(3)), MembershipStep(.remove, NodeID(4)),
        ])
        let place = try lab.act(1) { try $0.proposeChange(change, isForced: true) }
        try lab.act(1) { try $0.transferLeadership(to: NodeID(2)) }
        try lab.settle(among: [1, 3, 4])
        #expect(lab[1].configuration.isJoint && lab[1].lastIndex == place.index)
        if succeeds {
            lab.act(1) { $0.tick() }
            try lab.settle()
        } else {
            for _ in 0..<lab.settings.electionTicks { lab.act(1) { $0.tick() } }
            #expect(lab[1].lastIndex == place.index.next)
            try lab.settle()
        }
        #expect(lab[succeeds ? 2 : 1].role == .leader)
        #expect(lab[1].configuration == Configuration(voters: [NodeID(1), NodeID(2)]))
    }
}
