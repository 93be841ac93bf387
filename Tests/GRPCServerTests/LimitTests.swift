import GRPCServer
import HTTP1Server
import NIOCore
import NIOHPACK
import NIOHTTP2
import ServerTestKit
import SwiftProtobuf
import Synchronization
import Testing

@Suite(.timeLimit(.minutes(1))) struct LimitTests {
    @Test("Too many connections of one address are closed; for others a silent one makes way")
    func connections() async throws {
        try await withServer({
            $0.limits.connectionCountMax = 3
            $0.limits.connectionCountMaxPerAddress = 2
        }) { server, port in
            var clients: [TestClient] = []
            for _ in 0..<2 {
                let client = try await TestClient(port: port)
                #expect(try await client.call("/test.Test/Echo", "x").texts == ["x"])
                clients.append(client)
            }
            try? await TestClient(port: port).receiveToEnd()
            #expect(server.statistics.connectionsRefused == 1)
            for source in ["127.0.0.2", "127.0.0.3"] {
                let client = try await TestClient(port: port, from: source)
                #expect(try await client.call("/test.Test/Echo", "x").texts == ["x"])
                clients.append(client)
            }
            #expect(server.statistics.connectionsEvicted == 1)
            for client in clients { try? await client.close() }
        }
    }

    @Test("Handlers of calls that were reset count as calls: a rapid reset does not starve the server")
    func rapidReset() async throws {
        // They do not care who waits.
        let promises = Mutex([GRPCReplyPromise<Text>]())
        let method = GRPCMethod.unary { (_: Text, _) in
            GRPCReply<Text>.promised { promise in promises.withLock { $0.append(promise) } }
        }
        try await withServer({ $0.limits.callCountMaxPerConnection = 10 }, ["Work": method]) { server, port in
            let client = try await TestClient(port: port)
            for _ in 0..<100 {
                let id = client.open("/test.Test/Work")
                try client.send(TestClient.framed(""), on: id, endStream: true)
                client.write(.rstStream(.cancel), on: id)
            }
            let refused = try await client.call("/test.Test/Echo", "x")
            #expect(refused.reset == .refusedStream)
            #expect(promises.withLock { $0.count } == 10)
            let ended = Counter()
            for promise in promises.withLock({ $0 }) {
                promise.complete {
                    ended.increment()
                    return .now(Text())
                }
            }
            try await waitUntil { ended.count == 10 }
            #expect(try await client.call("/test.Test/Echo", "x").texts == ["x"])
            try await client.close()
        }
    }

    @Test(
        "Floods end their connection, and others go on",
        arguments: [("PING", 3000), ("RST_STREAM", 3000), ("DATA", 3000), ("headers", 1)])
    func floods(kind: String, count: Int) async throws {
        try await withServer({
            $0.limits.headersByteCountMax = 4000
            $0.limits.resetCountMaxPerTenth = 50
        }) { server, port in
            let (client, other) = (try await TestClient(port: port), try await TestClient(port: port))
            #expect(try await client.call("/test.Test/Echo", "x").texts == ["x"])
            let open = client.open("/test.Test/Echo")
            for _ in 0..<count {
                switch kind {
                case "PING": client.write(.ping(HTTP2PingData(withInteger: 7), ack: false))
                case "RST_STREAM": client.write(.rstStream(.cancel), on: client.open("/test.Test/Echo"))
                case "DATA": client.send(ByteBuffer(), on: open)
                default: _ = client.open("/test.Test/Echo", headers: ["x": String(repeating: "y", count: 10_000)])
                }
            }
            // It may miss the GOAWAY, as it sends more than is read.
            await client.receiveToEnd()
            #expect(server.statistics.violations == 1)
            #expect(try await other.call("/test.Test/Echo", "x").texts == ["x"])
            try await other.close()
        }
    }

    @Test(
        "What is not HTTP/2 is closed",
        arguments: [
            "GET / HTTP/1.1\r\nHost: h\r\n\r\n", "\u{16}\u{3}\u{1}", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\nxxxxxxxxxxxxxxxxxxxx",
        ])
    func garbage(text: String) async throws {
        try await withServer({ $0.timeouts.opening = .milliseconds(200) }) { server, port in
            let client = try await TestClient(port: port, isSilent: true)
            client.channel.writeAndFlush(ByteBuffer(string: text), promise: nil)
            try await waitUntil { server.statistics.connectionsOpen == 0 }
        }
    }

    @Test("A client that has no call has to leave")
    func idle() async throws {
        try await withServer({ $0.timeouts.idle = .milliseconds(100) }) { server, port in
            let client = try await TestClient(port: port)
            await client.receiveToEnd()
            #expect(client.goAway == .noError)
            #expect(server.statistics.timeouts == 0)
        }
    }

    @Test("A client that says nothing at all is closed")
    func silence() async throws {
        try await withServer({ $0.timeouts.opening = .milliseconds(100) }) { server, port in
            let client = try await TestClient(port: port, isSilent: true)
            try await client.channel.closeFuture.get()
            #expect(server.statistics.timeouts == 1)
        }
    }

    /// The clock of a loop without connections stands still: a new one was closed at the next tick.
    @Test("A client has all its time also after a server was idle")
    func opensLate() async throws {
        let opening = Duration.milliseconds(200)
        try await withServer({ $0.timeouts.opening = opening }) { _, port in
            try await Task.sleep(for: opening * 2)
            let start = ContinuousClock.now
            let client = try await TestClient(port: port, isSilent: true)
            try await client.channel.closeFuture.get()
            #expect(ContinuousClock.now - start >= opening)
        }
    }

    @Test("Who is quiet keeps its call as long as it answers a PING", arguments: [true, false])
    func quietClient(answers: Bool) async throws {
        let cancelled = Counter()
        let method = GRPCMethod.serverStream { (_: Text, _, _: GRPCResponseWriter<Text>) in
            try await sleepUntilCancelled(cancelled)
        }
        // Long enough for an answer on a busy machine.
        let silence = Duration.milliseconds(answers ? 500 : 100)
        try await withServer({ $0.timeouts.silence = silence }, ["Sleep": method]) { server, port in
            let client = try await TestClient(port: port)
            let id = client.open("/test.Test/Sleep")
            try client.send(TestClient.framed(""), on: id, endStream: true)
            if answers {
                // It is asked again only if its first answer counts.
                await client.receive { $0.pingCount == 2 }
                #expect(client.pingCount == 2)
            } else {
                try await client.channel.setOption(.autoRead, value: false).get()
                try await waitUntil { cancelled.count == 1 }
            }
            #expect(server.statistics.timeouts == (answers ? 0 : 1))
            try? await client.close()
        }
    }

    @Test("A message must arrive in time")
    func slowMessage() async throws {
        try await withServer({ $0.timeouts.message = .milliseconds(100) }) { _, port in
            let client = try await TestClient(port: port)
            let id = client.open("/test.Test/Echo")
            client.send(ByteBuffer(bytes: [0, 0]), on: id)
            #expect(await client.answer(to: id).status == 4)
            try await client.close()
        }
    }

    @Test("An idle upload ends only if memory is short", arguments: [false, true])
    func idleUpload(isShort: Bool) async throws {
        let method = GRPCMethod.clientStream { (requests: GRPCRequestReader<Text>, _) in
            while try await requests.next() != nil {}
            return Text()
        }
        let configure: (inout GRPCServerConfiguration) -> Void = {
            $0.timeouts.message = .milliseconds(100)
            if isShort { $0.limits.budget = HTTPBufferBudget(byteCountMax: 512 << 10) }
        }
        try await withServer(configure, ["Upload": method]) { _, port in
            let client = try await TestClient(port: port)
            let id = client.open("/test.Test/Upload")
            try client.send(TestClient.framed("first"), on: id)
            if !isShort {
                try await Task.sleep(for: .milliseconds(300))
                try client.send(TestClient.framed("last"), on: id, endStream: true)
            }
            #expect(await client.answer(to: id).status == (isShort ? 4 : 0))
            try await client.close()
        }
    }

    @Test("A client that stops reading loses its call, and the handler its task")
    func stopsReading() async throws {
        let failed = Counter()
        let method = GRPCMethod.serverStream { (text: Text, _, writer) in
            do {
                while true { try await writer.write(text) }
            } catch {
                failed.increment()
                throw error
            }
        }
        try await withServer({ $0.timeouts.send = .milliseconds(200) }, ["Flood": method]) { server, port in
            let client = try await TestClient(port: port, readsByItself: false)
            let id = client.open("/test.Test/Flood")
            try client.send(TestClient.framed(String(repeating: "x", count: 1000)), on: id, endStream: true)
            let answer = await client.answer(to: id)
            #expect(answer.reset == .cancel)
            try await waitUntil { failed.count == 1 }
            #expect(server.statistics.timeouts == 1)
            try await client.close()
        }
    }

    @Test("Responses that nobody reads are not piled up")
    func unreadResponses() async throws {
        let large = GRPCMethod.unary { (_: Text, _) in GRPCReply<Text>.now(Text(String(repeating: "x", count: 100_000))) }
        try await withServer({ $0.limits.unsentByteCountMaxPerConnection = 300_000 }, ["Large": large]) { _, port in
            let client = try await TestClient(port: port, readsByItself: false)
            for _ in 0..<10 {
                let id = client.open("/test.Test/Large")
                try client.send(TestClient.framed(""), on: id, endStream: true)
            }
            await client.receive { $0.answers.values.contains { $0.status == 8 } }
            #expect(client.answers.values.contains { $0.status == 8 })
            try await client.close()
        }
    }
}
