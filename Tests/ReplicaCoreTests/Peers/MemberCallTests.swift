import Raft
import ReplicaCore
import ReplicaTestKit
import Testing

/// The fields follow "Calls" in docs/formats/peer-frames.md.
@Suite("Calls between members keep their bytes")
struct MemberCallTests {
    @Test func calls() throws {
        let calls: [(MemberCall, String)] = [
            (.hasKey(fingerprint: "ab12cd34ef56ab78"), "128/1 ab12cd34ef56ab78"),
            (.probe, "129/1"),
            (.demandToYield(to: ClusterID(77), claimant: NodeID(4)), "129/1 77 4"),
            (.keySamples, "130/1"),
            (.report, "131/1"),
            (.trace(poll: Array("{}".utf8)), "132/1 {}"),
        ]
        for (call, fields) in calls {
            #expect(call.encoded() == [UInt8](fields: fields))
            #expect(try MemberCall(decoding: [UInt8](fields: fields)) == call)
        }
    }

    @Test func answers() throws {
        for (disk, fields) in [(nil, "129/1 77"), (Incarnation(6), "129/1 77 6")] {
            let answer = ProbeAnswer(cluster: ClusterID(77), yielding: disk)
            #expect(answer.encoded() == [UInt8](fields: fields))
            #expect(try ProbeAnswer(decoding: answer.encoded()) == answer)
        }
        for (answer, bytes) in [(KeyAnswer.lacks, [UInt8(0)]), (.has, [1])] {
            #expect(answer.encoded() == bytes)
            #expect(try KeyAnswer(decoding: bytes) == answer)
        }
        #expect(MemberCall.demandReceipt == [129])
    }

    @Test(
        "Unknown codes and wrong lengths are refused",
        arguments: ["", "133/1", "1/1 4/1", "129/1 77/4", "129/1 77 4/4", "129/1 77 4 0/1", "130/1 0/1", "131/1 0/1"])
    func refusals(fields: String) {
        let bytes = [UInt8](fields: fields)
        #expect(throws: DecodingFault.self) { try MemberCall(decoding: bytes) }
        #expect(throws: DecodingFault.self) { try ProbeAnswer(decoding: bytes) }
        #expect(throws: DecodingFault.self) { try KeyAnswer(decoding: bytes) }
    }
}
