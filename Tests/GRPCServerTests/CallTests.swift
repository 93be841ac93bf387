import GRPCServer
import HTTP1Server
import NIOCore
import NIOHPACK
import NIOHTTP2
import ServerTestKit
import SwiftProtobuf
import Synchronization
import Testing

@Suite(.timeLimit(.minutes(1))) struct CallTests {
    @Test(
        "A call is answered at once, by a promise from any thread, and by a task",
        arguments: ["Echo", "Promise", "Task", "Both"])
    func unary(method: String) async throws {
        let methods: [String: GRPCMethod] = [
            "Promise": .unary { (text: Text, _) in
                GRPCReply<Text>.promised { promise in Task.detached { promise.complete { .now(text) } } }
            },
            "Task": .unary { (text: Text, _) in
                GRPCReply<Text>.later {
                    try await Task.sleep(for: .milliseconds(1))
                    return text
                }
            },
            "Both": .unary { (text: Text, _) in
                GRPCReply<Text>.promised { promise in promise.complete { .later { text } } }
            },
        ]
        try await withServer({ _ in }, methods) { server, port in
            let client = try await TestClient(port: port)
            for text in ["", "x", String(repeating: "long", count: 5_000)] {
                let answer = try await client.call("/test.Test/\(method)", text)
                #expect(answer.headers.first(name: ":status") == "200")
                #expect(answer.headers.first(name: "content-type") == "application/grpc")
                #expect(answer.status == 0)
                #expect(try answer.texts == [text])
            }
            #expect(server.statistics.callsByStatus[0] == 3)
            try await client.close()
        }
    }

    @Test("Bytes may come one by one")
    func cut() async throws {
        try await withServer { _, port in
            let client = try await TestClient(port: port)
            let id = client.open("/test.Test/Echo")
            for byte in try TestClient.framed("hello").readableBytesView { client.send(ByteBuffer(bytes: [byte]), on: id) }
            client.send(ByteBuffer(), on: id, endStream: true)
            #expect(try await client.answer(to: id).texts == ["hello"])
            try await client.close()
        }
    }

    @Test("A handler knows its call")
    func context() async throws {
        let method = GRPCMethod.unary { (_: Text, context) in
            let remaining = context.deadline.map { $0 - .now() } ?? .zero
            let facts = [
                context.headers.first(name: "authorization") ?? "",
                "\(context.headers.first(name: "key-bin").flatMap(GRPCBinaryHeader.decode) ?? [])",
                "\(remaining > .seconds(50) && remaining <= .seconds(60))", context.peer.remoteAddress?.ipAddress ?? "",
                "\(context.peer.isSecure)", "\(context.peer.eventLoop.inEventLoop)",
            ]
            return GRPCReply<Text>.now(Text(facts.joined(separator: " ")))
        }
        try await withServer({ _ in }, ["Context": method]) { _, port in
            let client = try await TestClient(port: port)
            let answer = try await client.call(
                "/test.Test/Context", headers: ["authorization": "me", "key-bin": "AQI", "grpc-timeout": "1M"])
            #expect(try answer.texts == ["me [1, 2] true 127.0.0.1 false true"])
            try await client.close()
        }
    }

    @Test("An error has its code, its text and its details")
    func errors() async throws {
        struct Secret: Error {}
        let violation = Google_Rpc_BadRequest.FieldViolation.with { ($0.field, $0.description_p) = ("key", "is empty") }
        let status = GRPCStatus(.aborted, "100 % für alle\n").with(reason: "LOCK_HELD", domain: "test", metadata: ["a": "b"])
            .with(retryDelay: .milliseconds(1500)).with(Google_Rpc_BadRequest.with { $0.fieldViolations = [violation] })
        let methods: [String: GRPCMethod] = [
            "Now": .unary { (_: Text, _) in GRPCReply<Text>.failed(status) },
            "Thrown": .unary { (_: Text, _) in GRPCReply<Text>.later { throw status } },
            "Stream": .serverStream { (_: Text, _, _: GRPCResponseWriter<Text>) in throw status },
            "Late": .serverStream { (text: Text, _, writer) in
                try await writer.write(text)
                throw status
            },
            "Secret": .unary { (_: Text, _) in GRPCReply<Text>.later { throw Secret() } },
        ]
        try await withServer({ _ in }, methods) { server, port in
            let client = try await TestClient(port: port)
            for method in ["Now", "Thrown", "Stream", "Late"] {
                let answer = try await client.call("/test.Test/\(method)")
                #expect(answer.status == 10)
                #expect(answer.message == "100 %25 f%C3%BCr alle%0A")
                #expect(answer.headers.isEmpty == (method != "Late"))
                let bytes = try #require(GRPCBinaryHeader.decode(answer.trailers.first(name: "grpc-status-details-bin") ?? "*"))
                let details = try Google_Rpc_Status(serializedBytes: bytes)
                #expect(details.code == 10 && details.details.count == 3)
                #expect(try Google_Rpc_ErrorInfo(unpackingAny: details.details[0]).reason == "LOCK_HELD")
                #expect(try Google_Rpc_RetryInfo(unpackingAny: details.details[1]).retryDelay.nanos == 500_000_000)
                #expect(try Google_Rpc_BadRequest(unpackingAny: details.details[2]).fieldViolations[0].field == "key")
            }
            let secret = try await client.call("/test.Test/Secret")
            #expect(secret.status == 2 && secret.message?.contains("Secret") == false)
            #expect(server.statistics.callsByStatus[10] == 4)
            try await client.close()
        }
    }

    struct Mistake: CustomTestStringConvertible {
        var testDescription: String
        var path = "/test.Test/Echo"
        var headers: HPACKHeaders = [:]
        var bytes: [UInt8] = [0, 0, 0, 0, 0]
        var http = "200"
        var status: Int?

        static let all = [
            Mistake(testDescription: "unknown method", path: "/test.Test/None", status: 12),
            Mistake(testDescription: "no gRPC", headers: ["content-type": "application/json"], http: "415"),
            Mistake(testDescription: "gRPC-Web", headers: ["content-type": "application/grpc-web"], http: "415"),
            Mistake(testDescription: "GET", headers: [":method": "GET"], http: "405"),
            Mistake(testDescription: "bad timeout", headers: ["grpc-timeout": "soon"], status: 13),
            Mistake(testDescription: "compressed", headers: ["grpc-encoding": "gzip"], bytes: [1, 0, 0, 0, 1, 9], status: 12),
            Mistake(testDescription: "no message", bytes: [], status: 12),
            Mistake(testDescription: "two messages", bytes: [0, 0, 0, 0, 0, 0, 0, 0, 0, 0], status: 12),
            Mistake(testDescription: "half a message", bytes: [0, 0, 0, 0, 9, 1], status: 13),
            Mistake(testDescription: "half a prefix", bytes: [0, 0], status: 13),
            Mistake(testDescription: "not protobuf", bytes: [0, 0, 0, 0, 1, 255], status: 13),
            Mistake(testDescription: "too long", bytes: [0, 255, 0, 0, 0, 1], status: 8),
            Mistake(testDescription: "deadline in the past", headers: ["grpc-timeout": "0n"], status: 4),
        ]
    }

    @Test("A mistake ends its call only", arguments: Mistake.all)
    func mistakes(mistake: Mistake) async throws {
        try await withServer { _, port in
            let client = try await TestClient(port: port)
            let id = client.open(mistake.path, headers: mistake.headers)
            // The server may have answered before.
            client.send(ByteBuffer(bytes: mistake.bytes), on: id, endStream: true)
            let answer = await client.answer(to: id)
            #expect(answer.trailers.first(name: ":status") == mistake.http)
            #expect(answer.status == mistake.status)
            if mistake.status == 12 { #expect(answer.trailers.first(name: "grpc-accept-encoding") == "identity") }
            #expect(try await client.call("/test.Test/Echo", "x").texts == ["x"])
            try await client.close()
        }
    }

    @Test("Who sends too long a message gets an answer, and is then told to stop sending")
    func tooLong() async throws {
        try await withServer({ $0.limits.messageByteCountMax = 100_000 }) { _, port in
            let client = try await TestClient(port: port)
            let id = client.open("/test.Test/Echo")
            client.send(ByteBuffer(bytes: [0, 0]), on: id)
            client.send(ByteBuffer(bytes: [9, 0, 0, 1, 2, 3]), on: id)
            await client.receive { $0.answers[id]?.reset != nil }
            let answer = await client.answer(to: id)
            #expect(answer.status == 8)
            #expect(answer.reset == .noError)
            #expect(try await client.call("/test.Test/Echo", "x").texts == ["x"])
            try await client.close()
        }
    }

    @Test("Long messages find their room, however many come at once, and both ways")
    func longMessages() async throws {
        try await withServer({
            $0.limits.messageByteCountMax = 1 << 20
            $0.limits.heldByteCountMaxPerConnection = 2 << 20
        }) { _, port in
            let client = try await TestClient(port: port)
            var ids: [(HTTP2StreamID, String)] = []
            for index in 0..<20 {
                let text = String(repeating: "\(index % 10)", count: 65_520 + index * 50_000)
                let id = client.open("/test.Test/Echo")
                try client.send(TestClient.framed(text), on: id, endStream: true)
                ids.append((id, text))
            }
            for (id, text) in ids { #expect(try await client.answer(to: id).texts == [text]) }
            try await client.close()
        }
    }

    @Test("The server ends a call whose deadline has passed, and cancels its task")
    func deadline() async throws {
        let cancelled = Counter()
        let methods: [String: GRPCMethod] = [
            "Task": .unary { (_: Text, _) in
                GRPCReply<Text>.later {
                    try await sleepUntilCancelled(cancelled)
                    return Text()
                }
            },
            "Stream": .serverStream { (_: Text, _, _: GRPCResponseWriter<Text>) in try await sleepUntilCancelled(cancelled) },
            "Promise": .unary { (_: Text, context) in
                GRPCReply<Text>.promised { promise in
                    context.peer.eventLoop.scheduleTask(in: .milliseconds(300)) { promise.complete { .now(Text()) } }
                }
            },
        ]
        try await withServer({ _ in }, methods) { _, port in
            let client = try await TestClient(port: port)
            for method in ["Task", "Stream", "Promise"] {
                let id = client.open("/test.Test/\(method)", headers: ["grpc-timeout": "60S"])
                try client.send(TestClient.framed(""), on: id, endStream: true)
                let answer = try await client.call("/test.Test/\(method)", headers: ["grpc-timeout": "00050000u"])
                #expect(answer.status == 4)
                client.write(.rstStream(.cancel), on: id)
            }
            try await waitUntil { cancelled.count == 4 }
            try await client.close()
        }
    }

    @Test("A reset and a lost connection cancel the handler's task", arguments: [false, true])
    func cancellation(isLost: Bool) async throws {
        let (started, cancelled) = (Counter(), Counter())
        let method = GRPCMethod.unary { (_: Text, _) in
            GRPCReply<Text>.later {
                started.increment()
                try await sleepUntilCancelled(cancelled)
                return Text()
            }
        }
        try await withServer({ _ in }, ["Sleep": method]) { server, port in
            let client = try await TestClient(port: port)
            let id = client.open("/test.Test/Sleep")
            try client.send(TestClient.framed(""), on: id, endStream: true)
            try await waitUntil { started.count == 1 }
            if isLost { try await client.close() } else { client.write(.rstStream(.cancel), on: id) }
            try await waitUntil { cancelled.count == 1 }
            #expect(server.statistics.callsByStatus[1] == 1)
            if !isLost {
                #expect(try await client.call("/test.Test/Echo", "x").texts == ["x"])
                try await client.close()
            }
        }
    }
}
