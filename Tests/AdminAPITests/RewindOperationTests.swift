import AdminAPI
import AdminDocuments
import LogTestKit
import NIOHTTP1
import Synchronization
import Testing

/// Changes nothing, and remembers what was asked of it.
final class FakeBuckets: BucketAdministration {
    private let asked = Mutex<[RewindRequest]>([])

    var requests: [RewindRequest] { asked.withLock { $0 } }

    func rewind(_ request: RewindRequest, by operatorName: String?) async throws(AdminError) -> RewindDocument {
        asked.withLock { $0.append(request) }
        guard request.bucket != "none" else { throw AdminError(.notFound, "NoSuchBucket", "There is none.") }
        return RewindDocument(index: 7, keys: [.init(key: "k", outcome: .bringBack, bytes: 5)], next: "k")
    }
}

@Suite("Rewinds of buckets, asked for by the administration interface")
struct RewindOperationTests {
    @Test("A part is dealt with as it was asked for, and a command is a line of the audit", arguments: [true, false])
    func perform(inCluster: Bool) async {
        let bench = OperationBench(inCluster: inCluster)
        let answer = await bench.ask(.POST, "/buckets/rewind", body: #"{"bucket":"b","to":"5"}"#)
        #expect(answer.status == 200)
        #expect(answer.text == #"{"index":7,"keys":[{"bytes":5,"key":"k","outcome":"bring_back"}],"next":"k"}"# + "\n")
        let next = #"{"bucket":"b","prefix":"p","to":"5","index":7,"after":"k","perform":true}"#
        #expect(await bench.ask(.POST, "/buckets/rewind", body: next).status == 200)
        #expect(
            bench.buckets.requests == [
                RewindRequest(bucket: "b", prefix: "", to: "5", index: nil, after: nil, perform: false),
                RewindRequest(bucket: "b", prefix: "p", to: "5", index: 7, after: "k", perform: true),
            ])
        #expect(bench.log.count("bucket=b to=5") == 2)
    }

    @Test(
        "What is not understood is refused",
        arguments: [
            "{}", #"{"bucket":"b"}"#, #"{"bucket":"b","to":5}"#, #"{"bucket":"b","to":"5","index":0}"#,
            #"{"bucket":"b","to":"5","keys":1}"#,
        ])
    func mistakes(body: String) async {
        let bench = OperationBench()
        #expect(await bench.ask(.POST, "/buckets/rewind", body: body).code == "MalformedRequest")
        #expect(bench.buckets.requests.isEmpty)
    }
}
