import InMemoryStorage
import KeyValueStore
import MetadataState
import PromotionCore
import Raft
import ReplicaCore
import ReplicaTestKit
import Testing

private func ids(_ numbers: UInt64...) -> [NodeID] { numbers.map { NodeID($0) } }
private func member(_ number: UInt64) -> Member { Member(NodeIdentity(NodeID(number), Incarnation(number + 100))) }
private func members(_ numbers: UInt64...) -> [Member] { numbers.map(member) }
private func end(_ term: UInt64, _ index: UInt64) -> LogEnd { LogEnd(term: Term(term), index: LogIndex(index)) }

private func succession(_ survivors: [Member], to successor: UInt64 = 88) -> Succession {
    Succession(
        predecessor: ClusterID(77), successor: ClusterID(successor), fork: end(2, 10), committed: LogIndex(8),
        founder: survivors[0].node, survivors: survivors)
}

/// Of a cluster with the voters 1 to 3, the standbys 4 to 6 and the reader 7.
private func report(_ number: UInt64, _ change: (inout MemberReport) -> Void = { _ in }) -> MemberReport {
    var report = MemberReport(member(number).identity, cluster: ClusterID(77))
    (report.end, report.applied) = (end(2, 10), LogIndex(8))
    report.configuration = Configuration(voters: ids(1, 2, 3), learners: ids(4, 5, 6, 7))
    (report.members, report.readers) = (members(1, 2, 3, 4, 5, 6, 7), ids(7))
    change(&report)
    return report
}

private func frozen(_ number: UInt64, with survivors: [Member]) -> MemberReport {
    report(number) { $0.standing = .frozen(survivors: survivors, end: $0.end) }
}

private func promoted(_ number: UInt64, by made: Succession) -> MemberReport {
    report(number) { report in
        (report.cluster, report.successions) = (made.successor, [made])
        report.configuration = Configuration(voters: made.survivors.map(\.node))
    }
}

/// It has served under an epoch, and so outranks the clusters that have none.
private func winner(_ number: UInt64) -> MemberReport {
    var report = promoted(number, by: succession(members(number), to: 99))
    report.epoch = Epoch(above: .zero, at: 1000, random: 1)
    return report
}

private func tentative(_ number: UInt64, by made: Succession) -> MemberReport {
    var report = promoted(number, by: made)
    (report.isTentative, report.leader) = (true, made.founder)
    report.configuration = Configuration(voters: [made.founder], learners: made.survivors.dropFirst().map(\.node))
    return report
}

extension MemberReport {
    fileprivate func told(_ notices: [Succession], start: UInt64 = 1) -> Standing? {
        reaction(hearing: [News(successions: notices)], start: start)?.standing
    }
}

private let oldLeader = report(1) { $0.leader = NodeID(1) }

private func judge(_ survivors: [NodeID], _ reports: MemberReport...) throws -> Promotion {
    try Promotion(survivors: survivors, own: reports[0], others: Array(reports.dropFirst()))
}

@Suite("Promoting survivors")
struct PromotionTests {
    @Test("The newest log founds, by term before index, and a sound store before a damaged one")
    func founder() throws {
        let (long, late) = (report(4) { $0.end = end(2, 99) }, report(5) { $0.end = end(3, 11) })
        #expect(try judge(ids(5, 4), long, late).founder == late)
        #expect(try judge(ids(4, 5), report(4) { $0.isDamaged = true }, report(5)).founder.node == NodeID(5))
    }

    @Test("Wrong promotions are refused")
    func refusals() {
        let damaged = report(5) { ($0.end, $0.isDamaged) = (end(2, 11), true) }
        let cases: [([NodeID], [MemberReport], PromotionRefusal)] = [
            ([], [report(4)], .invalidSurvivors),
            (ids(4, 4), [report(4)], .invalidSurvivors),
            (ids(5), [report(4), report(5)], .notSurvivor(NodeID(4))),
            (ids(4, 9), [report(4)], .notMember(NodeID(9))),
            (ids(4, 7), [report(4), report(7)], .reader(NodeID(7))),
            (ids(4, 5), [report(4)], .unreachable(NodeID(5))),
            (ids(4), [report(4), report(7) { $0.leader = NodeID(1) }], .leaderAnswers(NodeID(1), to: NodeID(7))),
            (ids(4), [frozen(4, with: members(4)), oldLeader], .leaderReturned(NodeID(1))),
            (ids(4), [report(4), report(1), report(2)], .quorumAnswers(ids(1, 2))),
            (ids(4, 5), [report(4), damaged], .damagedFounder(NodeID(5))),
            (ids(4), [report(4) { $0.standing = .superseded(by: ClusterID(88)) }], .superseded(by: ClusterID(88))),
            (ids(4), [report(4), frozen(5, with: members(5, 6))], .otherSurvivors(ids(5, 6))),
            (ids(4), [frozen(4, with: members(4, 5)), report(5)], .otherSurvivors(ids(4, 5))),
            (ids(4, 5), [frozen(4, with: members(4)), report(5)], .otherSurvivors(ids(4))),
            (ids(4), [report(4), promoted(1, by: succession(members(1)))], .otherSurvivors(ids(1))),
        ]
        for (survivors, reports, refusal) in cases {
            #expect(throws: refusal) {
                try Promotion(survivors: survivors, own: reports[0], others: Array(reports.dropFirst()))
            }
        }
    }

    @Test("The same command continues from every step")
    func steps() throws {
        let (both, made) = (members(4, 5), succession(members(4, 5)))
        #expect(try judge(ids(4, 5), report(5), report(4)).step == .freeze(ids(4, 5)))
        #expect(try judge(ids(4, 5), report(5), frozen(4, with: both)).step == .freeze(ids(5)))
        #expect(try judge(ids(4, 5), frozen(5, with: both), frozen(4, with: both)).step == .found)
        #expect(try judge(ids(4, 5), frozen(5, with: both), report(4) { $0.standing = .founding(made) }).step == .wait(made))
        var serving = promoted(4, by: made)
        serving.leader = NodeID(4)
        #expect(try judge(ids(4, 5), frozen(5, with: both), serving).step == .wait(made))
        #expect(try judge(ids(4, 5), serving).step == .done(made))
        // The voters have moved back to the first site, which is lost again.
        (serving.leader, serving.configuration) = (nil, report(4).configuration)
        #expect(try judge(ids(4, 5), serving, promoted(5, by: made)).step == .freeze(ids(4, 5)))
    }

    @Test("The others go on without a survivor that has died")
    func death() throws {
        #expect(try judge(ids(5), frozen(5, with: members(4, 5))).step == .freeze(ids(5)))
        let made = succession(members(4, 5, 6))
        let empty = report(5) { report in
            (report.cluster, report.applied) = (made.successor, .zero)
            report.standing = .following(Standing.Departure(made, end: end(2, 10), start: 1))
        }
        #expect(try judge(ids(5, 6), empty, frozen(6, with: made.survivors)).step == .recall(ids(5)))
        #expect(try judge(ids(5, 6), frozen(6, with: made.survivors), empty).step == .recall(ids(5)))
        var holder = promoted(6, by: made)
        holder.configuration = Configuration(voters: ids(4), learners: ids(5, 6))
        #expect(try judge(ids(5, 6), empty, holder).founder == holder)
    }

    @Test("Acknowledged writes are promised only if every quorum has a survivor")
    func promise() throws {
        let halves = [3, 4].map { number in report(number) { $0.configuration = Configuration(voters: ids(1, 2, 3, 4)) } }
        #expect(try judge(ids(3, 4), halves[0], halves[1]).keepsAcknowledgedWrites)
        #expect(try !judge(ids(3), halves[0]).keepsAcknowledgedWrites)
    }

    @Test("Without epochs, a notice stops only the cluster that it names, and never another promotion")
    func notices() {
        let notice = succession(members(4, 5))
        func reaction(_ node: MemberReport) -> Standing? {
            node.told([notice], start: 3)
        }
        let rival = promoted(1, by: succession(members(1), to: 99))
        #expect(reaction(report(1)) == .superseded(by: ClusterID(88)))
        #expect(reaction(frozen(6, with: members(4, 5, 6))) == .superseded(by: ClusterID(88)))
        #expect(reaction(frozen(5, with: members(4, 5))) == .following(Standing.Departure(notice, end: end(2, 10), start: 3)))
        #expect(reaction(frozen(1, with: members(1))) == nil)
        #expect(reaction(report(1) { $0.standing = .founding(rival.successions[0]) }) == nil)
        #expect(reaction(rival) == nil)
    }

    @Test("Without epochs, a successor that was given up stops nothing")
    func abandoned() throws {
        let (made, reinstated) = (succession(members(4)), report(1) { $0.ignored = [ClusterID(88)] })
        #expect(reinstated.told([made]) == nil)
        #expect(reinstated.told([succession(members(5), to: 99)]) == .superseded(by: ClusterID(99)))
        #expect(try judge(ids(1), reinstated, promoted(4, by: made)).step == .freeze(ids(1)))

        var heir = promoted(4, by: succession(members(4), to: 99))
        heir.successions += heir.successions
        heir.successions[1].predecessor = made.successor
        #expect(reinstated.told(heir.notices) == nil)
        #expect(try judge(ids(1), reinstated, heir).step == .freeze(ids(1)))
        var rejoined = promoted(1, by: made)
        rejoined.ignored = reinstated.ignored
        #expect(rejoined.told(heir.notices) == .superseded(by: ClusterID(99)))
    }

    @Test("A tentative founder supersedes nobody, and is followed only by those who still count on it")
    func invitations() {
        let made = succession(members(4, 5, 6))
        let (founder, following) = (tentative(4, by: made), Standing.following(.init(made, end: end(2, 10), start: 1)))
        let (pledged, estranged) = (frozen(6, with: made.survivors), frozen(6, with: members(5, 6)))
        let cases: [(MemberReport, [MemberReport], Standing?)] = [
            (pledged, [founder], following), (pledged, [founder, oldLeader], nil), (pledged, [oldLeader], nil),
            (report(1), [founder], nil), (report(6), [founder], nil), (frozen(3, with: members(3, 4, 5, 6)), [founder], nil),
            (estranged, [founder], nil), (estranged, [tentative(5, by: made)], following),
            (estranged, [promoted(4, by: made), oldLeader], following),
        ]
        for (own, others, standing) in cases { #expect(own.reaction(among: others, start: 1) == standing) }
    }

    @Test("The command waits for a second survivor only while one may come")
    func secondSurvivor() throws {
        let made = succession(members(4, 5, 6))
        let (founder, pledged) = (tentative(4, by: made), frozen(5, with: made.survivors))
        #expect(try judge(ids(4, 5), founder, pledged).step == .follow(ids(5), made))
        #expect(throws: PromotionRefusal.leaderReturned(NodeID(1))) { try judge(ids(4, 5), pledged, founder, oldLeader) }
        #expect(throws: PromotionRefusal.abandoned(NodeID(4))) { try judge(ids(4, 5), founder, report(5)) }
        #expect(try judge(ids(5, 6), frozen(5, with: members(5, 6)), frozen(6, with: members(5, 6)), founder).step == .found)
    }

    @Test("The command confirms a promotion only after it has seen that no other cluster works")
    func confirmation() throws {
        let made = succession(members(4, 5, 6))
        let (founder, follower) = (tentative(4, by: made), tentative(6, by: made))
        #expect(try judge(ids(4, 6), follower, founder).step == .confirm(made))
        let cases: [([MemberReport], PromotionRefusal)] = [
            ([oldLeader], .leaderReturned(NodeID(1))), ([report(1), report(2)], .quorumAnswers(ids(1, 2))),
            ([winner(5)], .abandoned(NodeID(4))),
        ]
        for (others, refusal) in cases {
            #expect(throws: refusal) { try Promotion(survivors: ids(4, 6), own: founder, others: [follower] + others) }
        }
        let empty = report(6) { report in
            (report.cluster, report.applied) = (made.successor, .zero)
            report.standing = .following(Standing.Departure(made, end: end(2, 10), start: 1))
        }
        #expect(try judge(ids(4, 6), empty, founder).step == .wait(made))
        #expect(try judge(ids(4, 6), follower, promoted(4, by: made), oldLeader).step == .wait(made))
        // The founder has died after handing out its state.
        #expect(try judge(ids(5, 6), frozen(5, with: made.survivors), follower).step == .follow(ids(5), made))
    }

    @Test("The operator is told of members that answer and were left out, but not of readers")
    func leftOut() throws {
        #expect(try judge(ids(4, 5), report(4), report(5), report(6), report(7)).excluded == ids(6))
    }

    @Test("Promoting a tentative cluster again is refused if the original one has recovered, or a rival serves")
    func secondAttempt() throws {
        let first = succession(members(4, 5, 6))
        var sole = tentative(5, by: first)
        (sole.leader, sole.standing) = (nil, .frozen(survivors: members(5), end: sole.end))
        #expect(try judge(ids(5), sole).step == .found)
        #expect(throws: PromotionRefusal.leaderReturned(NodeID(1))) { try judge(ids(5), sole, oldLeader) }

        let inherited = succession(members(5, 6), to: 99)
        var second = inherited
        second.predecessor = first.successor
        var (founder, follower) = (tentative(5, by: second), tentative(6, by: second))
        (founder.successions, follower.successions) = ([inherited, second], [inherited, second])
        #expect(try judge(ids(5, 6), founder, follower, report(1)).step == .confirm(second))
        #expect(throws: PromotionRefusal.leaderReturned(NodeID(1))) { try judge(ids(5, 6), founder, follower, oldLeader) }

        var rival = promoted(1, by: succession(members(1), to: 55))
        rival.leader = NodeID(1)
        #expect(throws: PromotionRefusal.rivalServes(NodeID(1))) { try judge(ids(5), sole, rival) }
        #expect(throws: PromotionRefusal.rivalServes(NodeID(1))) { try judge(ids(5, 6), founder, follower, rival) }
        founder.ignored = [ClusterID(55)]
        #expect(try judge(ids(5, 6), founder, follower, rival).step == .confirm(second))
    }

    @Test("A cluster that one survivor has given up is neither waited for nor an obstacle")
    func givenUp() throws {
        let (made, first) = (succession(members(4, 5)), Epoch(above: .zero, at: 5, random: 1))
        var (founder, second) = (tentative(4, by: made), frozen(5, with: made.survivors))
        founder.epoch = first
        second.fence.decided = Mandate(made.predecessor, epoch: Epoch(above: first, at: 6, random: 1))
        #expect(throws: PromotionRefusal.abandoned(NodeID(4))) { try judge(ids(4, 5), second, founder) }

        var (rival, follower) = (promoted(1, by: succession(members(1), to: 55)), tentative(5, by: made))
        (rival.leader, rival.epoch) = (NodeID(1), Epoch(above: .zero, at: 4, random: 1))
        #expect(throws: PromotionRefusal.rivalServes(NodeID(1))) { try judge(ids(4, 5), founder, follower, rival) }
        follower.ignored = [ClusterID(55)]
        #expect(try judge(ids(4, 5), founder, follower, rival).step == .confirm(made))
    }

    @Test("A tentative node yields to a higher epoch")
    func overtaken() {
        let node = tentative(6, by: succession(members(4, 5, 6)))
        #expect(node.reaction(hearing: [winner(5).news], start: 1)?.standing == .superseded(by: ClusterID(99)))
    }

    @Test("A state from before 1.0.0 is promoted with a warning about the other nodes")
    func olderState() throws {
        let promotion = try judge(ids(4), report(4) { $0.version = .first })
        #expect(promotion.step == .freeze(ids(4)) && promotion.warnings.contains { $0.contains("before 1.0.0") })
        #expect(try judge(ids(4), report(4)).warnings.isEmpty)
    }

    @Test("Survivors that have lost their founder are told which cluster has outranked theirs")
    func outrankedWithoutFounder() {
        let made = succession(members(4, 5, 6))
        var informed = tentative(6, by: made)
        informed.fence.served = Mandate(ClusterID(99), epoch: Epoch(above: .zero, at: 1000, random: 1))
        #expect(throws: PromotionRefusal.superseded(by: ClusterID(99))) {
            try judge(ids(5, 6), tentative(5, by: made), informed)
        }
    }

    @Test("A founder goes on alone only if no other survivor and no old leader answers")
    func alone() throws {
        let made = succession(members(4, 5))
        let founder = tentative(4, by: made)
        let promotion = try judge(ids(4), founder)
        #expect(promotion.step == .freeze(ids(4)) && !promotion.keepsAcknowledgedWrites)
        #expect(founder.mayTakeStep(with: ids(4)) && !founder.mayTakeStep(with: ids(4, 5)))
        let cases: [(MemberReport, PromotionRefusal)] = [
            (oldLeader, .leaderReturned(NodeID(1))), (frozen(5, with: made.survivors), .otherSurvivors(ids(4, 5))),
            (winner(5), .abandoned(NodeID(4))),
        ]
        for (other, refusal) in cases { #expect(throws: refusal) { try judge(ids(4), founder, other) } }
    }

    @Test("Entries that the old cluster may have replaced count as lost")
    func sharedIndex() {
        var log = StoredLog()
        (log.baseIndex, log.baseTerm, log.lastIndex) = (LogIndex(15), Term(2), LogIndex(15))
        #expect(succession(members(4)).lastSharedIndex(with: log) == LogIndex(10))
        log.baseTerm = Term(3)
        #expect(succession(members(4)).lastSharedIndex(with: log) == LogIndex(8))
    }

    @Test(
        "The new cluster keeps the objects, has only the survivors, and begins at a version that is served",
        arguments: [ClusterVersion.first, .oldestServed, .newest])
    func refounding(version: ClusterVersion) throws {
        var bench = try ApplyBench()
        try bench.apply(.raiseVersion(version))
        try bench.operation(3, sequenceNumber: 50, mark: 1, TestOperations.put("key", 1))
        var made = succession(members(2, 3))
        made.fork.index = bench.index
        let transaction = bench.store.makeTransaction()
        try bench.machine.refound(made, at: 1000, lacking: [], in: transaction)
        try bench.store.commit(transaction, durability: .synced)
        try bench.reload()
        let state = bench.machine.state
        #expect(state.cluster == ClusterID(88) && state.version == max(version, .oldestServed) && state.sessions.isEmpty)
        #expect(state.configuration == Configuration(voters: ids(2), learners: ids(3)))
        #expect(state.applied.rawValue > UInt64(UInt32.max))
        #expect(state.topology.pendingVoters == ids(3))
        #expect(state.topology.predecessors.map(\.members) == [members(1, 2, 3)])
        #expect(try bench.versionCount() == 1)
        #expect(try MetadataReader(bench.store.makeSnapshot(), tier: .all).changeHistory() != nil)
    }

    @Test("The plan asks for the survivors, and ids skip those that may have been assigned")
    func topology() {
        var state = ReplicatedState()
        state.topology.plan = Plan(voters: ["east": 3], leaderSites: ["east"])
        state.topology.assigned = [4...6]
        // The tail of the log has removed node 5.
        state.configuration = Configuration(voters: ids(1), learners: ids(4))
        state.topology.profiles[NodeID(4)] = MemberProfile(site: "west", zone: "")
        let next = state.successorTopology(after: succession(members(4, 5)))
        #expect(next.plan == Plan(voters: ["west": 2]))
        #expect(next.assigned == [4...6, 10_006...10_006])
    }

    @Test("Calls and answers survive encoding, and none can be cut short")
    func bytes() throws {
        let made = succession(members(4, 5))
        let steps = PromotionCall.Step.allCases.map {
            PromotionCall.step($0, of: ClusterID(77), survivors: made.survivors, keeping: LogIndex(9))
        }
        let epoch = Epoch(above: .zero, at: 5, random: 6)
        let fence = Fence(served: Mandate(ClusterID(88), epoch: epoch), decided: Mandate(ClusterID(77), epoch: epoch))
        let news = News(fence, epoch: epoch, successions: [made])
        for call in steps + [.exchange(News()), .exchange(news)] {
            #expect(try PromotionCall(decoding: call.encoded()) == call)
        }
        let standings: [Standing] = [
            .frozen(survivors: made.survivors, end: made.fork), .founding(made), .following(.init(made, end: nil, start: 2)),
            .returning(.init(made, end: made.fork, start: 2), survivors: members(5)), .superseded(by: ClusterID(88)),
        ]
        var loss = PromotionLoss()
        (loss.lastEntryMilliseconds, loss.skippedRestore) = (5, LogIndex(9))
        loss.objects = [
            LostObject(bucket: "docs", key: try ObjectKey([97]), kind: .version(.null), size: 3, modifiedMilliseconds: 4)
        ]
        var answers: [PromotionAnswer] = [.busy, .failed("why"), .loss(loss), .report(tentative(4, by: made))]
        answers.append(.report(report(1) { $0.ignored = [ClusterID(88)] }))
        let full = report(1) { ($0.epoch, $0.fence, $0.lacks, $0.silenceMilliseconds) = (epoch, fence, 1 << 23, 9) }
        #expect(PromotionAnswer.report(full).encoded() == PromotionAnswer.report(report(1)).encoded())
        answers.append(.fullReport(full))
        for standing in standings { answers.append(.report(report(4) { $0.standing = standing })) }
        for answer in answers {
            let bytes = answer.encoded()
            #expect(try PromotionAnswer(decoding: bytes) == answer)
            #expect(bytes.indices.allSatisfy { (try? PromotionAnswer(decoding: Array(bytes[..<$0]))) == nil })
        }
    }
}
