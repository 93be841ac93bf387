import GRPCServer
import NIOHPACK
import NIOHTTP2
import RequestLog
import ServerTestKit
import SwiftProtobuf
import Synchronization
import Testing

@Suite(.timeLimit(.minutes(1)))
struct RecordTests {
    private final class Seen: Sendable {
        let records = Mutex<[RequestRecord]>([])
        let promises = Mutex<[GRPCReplyPromise<Text>]>([])
    }

    @Test("Calls that are malformed, late, or refused because of stray handlers have one record each")
    func unusualEnds() async throws {
        let (hub, seen) = (RequestHub(), Seen())
        hub.setAccessLog { record in seen.records.withLock { $0.append(record) } }
        let stuck = GRPCMethod.unary { (_: Text, _) in
            GRPCReply<Text>.promised { promise in seen.promises.withLock { $0.append(promise) } }
        }
        try await withServer({ ($0.requests, $0.limits.callCountMaxPerConnection) = (hub, 2) }, ["Stuck": stuck]) { _, port in
            let client = try await TestClient(port: port)
            _ = await client.answer(to: client.open("/test.Test/Echo", headers: [":method": "GET"], endStream: true))
            for count in 1...2 {
                let id = client.open("/test.Test/Stuck")
                try client.send(TestClient.framed(""), on: id, endStream: true)
                try await waitUntil { seen.promises.withLock { $0.count == count } }
                client.write(.rstStream(.cancel), on: id)
            }
            _ = await client.answer(to: client.open("/test.Test/Echo", endStream: true))
            for promise in seen.promises.withLock({ exchange(&$0, with: []) }) { promise.complete { .now(Text()) } }
            try await waitUntil { seen.records.withLock { $0.count == 4 } }
            _ = try await client.call("/test.Test/Echo", headers: ["grpc-timeout": "1n"])
            try await client.close()
        }
        let records = seen.records.withLock { $0 }.map { "\($0.operation) \($0.status) \($0.error ?? "")" }
        #expect(
            records == [
                "Unknown 405 NotGRPC", "Echo 503 REFUSED_STREAM", "Stuck 499 CANCELLED", "Stuck 499 CANCELLED",
                "Echo 504 DEADLINE_EXCEEDED",
            ])
    }
}
