import MetadataState
import PromotionCore
import Raft
import ReplicaCore
import ReplicaTestKit
import Testing

/// The fields follow docs/formats/promotion.md. Standings and fences are also stored in the identity files.
@Suite("Calls and answers of a promotion keep their bytes")
struct PromotionBytesTests {
    private let epoch = Epoch(milliseconds: 1, revision: 2, random: 3)
    private let made = Succession(
        predecessor: ClusterID(77), successor: ClusterID(88), fork: LogEnd(term: Term(2), index: LogIndex(10)),
        committed: LogIndex(8), founder: NodeID(4), survivors: [Member(NodeIdentity(NodeID(4), Incarnation(6)), address: [97])])
    private let members = "1/2 4 6 1/1 a"
    private var succession: String { "77 88 2 10 8 4 \(members)" }

    @Test func calls() throws {
        let news = News(Fence(served: Mandate(ClusterID(88), epoch: epoch)), epoch: epoch, successions: [made])
        let calls: [(PromotionCall, String)] = [
            (.step(.freeze, of: ClusterID(77), survivors: made.survivors, keeping: LogIndex(9)), "3/1 2/1 77 \(members) 9"),
            (.exchange(news), "4/1  1/1 88 1 2 3  0/1  1 2 3  1/2 \(succession)"),
            (.raise(epoch, of: ClusterID(88)), "9/1 1 2 3 88"),
        ]
        for (call, fields) in calls {
            let bytes = [UInt8](fields: "1/1 \(fields)")
            #expect(call.encoded() == bytes)
            #expect(try PromotionCall(decoding: bytes) == call)
        }
    }

    @Test func reportsWithEachStanding() throws {
        let standings: [(Standing, String)] = [
            (.ordinary, "0/1"),
            (.frozen(survivors: made.survivors, end: made.fork), "1/1 \(members) 2 10"),
            (.founding(made), "2/1 \(succession)"),
            (.following(.init(made, end: nil, start: 5)), "3/1 \(succession) 0/1 5"),
            (.returning(.init(made, end: made.fork, start: 5), survivors: []), "4/1 \(succession) 1/1 2 10 5 0/2"),
            (.superseded(by: ClusterID(88)), "5/1 88"),
        ]
        for (standing, standingFields) in standings {
            var report = MemberReport(made.survivors[0].identity, cluster: ClusterID(77))
            (report.standing, report.end, report.applied) = (standing, made.fork, LogIndex(9))
            (report.configuration, report.isDamaged) = (Configuration(voters: [NodeID(4)]), true)
            (report.members, report.readers, report.leader) = (made.survivors, [NodeID(7)], NodeID(4))
            (report.successions, report.isTentative, report.ignored) = ([made], true, [ClusterID(99)])
            let fields = """
                4 6  1/1 77  \(standingFields)  14/4  2 10  9
                1/2 4 0/2 0/2 0/2 0/1  0/1 1/1
                \(members)  1/2 7  1/1 4  0/1
                1/2 \(succession)  1/1  1/2 99
                """
            try expect(.report(report), "1/1 \(fields)")
            (report.epoch, report.lacks, report.silenceMilliseconds) = (epoch, 11, 12)
            report.fence.decided = Mandate(ClusterID(77), epoch: epoch)
            try expect(.fullReport(report), "5/1 \(fields)  1 2 3  0/1 1/1 77 1 2 3  11/4  1/1 12")
        }
    }

    @Test func otherAnswers() throws {
        var loss = PromotionLoss()
        (loss.lastEntryMilliseconds, loss.skippedRestore, loss.bodyCount, loss.objectCount) = (5, LogIndex(9), 2, 1)
        let position = CommitPosition(index: 6, offset: 7)
        let kinds: [(LostObject.Kind, String)] = [
            (.version(.null), "0/1 0 0/4 0/2"),
            (.version(.version(position)), "1/1 6 7/4 0/2"),
            (.part(UploadID(position: position), number: 8), "2/1 6 7/4 8/2"),
        ]
        for (kind, fields) in kinds {
            loss.objects = [LostObject(bucket: "docs", key: try ObjectKey([97]), kind: kind, size: 3, modifiedMilliseconds: 4)]
            try expect(.loss(loss), "2/1  1/1 5  1/1 9  2 1  1/2 4/4 docs 1/4 a \(fields) 3 4")
        }
        try expect(.busy, "3/1")
        try expect(.failed("why"), "4/1 3/4 why")
    }

    private func expect(_ answer: PromotionAnswer, _ fields: String) throws {
        let bytes = [UInt8](fields: "1/1 \(fields)")
        #expect(answer.encoded() == bytes)
        #expect(try PromotionAnswer(decoding: bytes) == answer)
    }
}
