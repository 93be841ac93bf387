import Addresses
import HTTP1Server
import NIOCore
import NIOHTTP1
import ServerTestKit
import Synchronization
import Testing

/// Nobody takes everything: neither all connections nor all memory.
@Suite(.timeLimit(.minutes(1))) struct StarvationTests {
    private static let request = "GET / HTTP/1.1\r\nHost: h\r\n\r\n"

    @Test(
        "Who has many addresses is counted once",
        arguments: [
            ("192.0.2.1", "192.0.2.1", true), ("192.0.2.1", "192.0.2.2", false), ("192.0.2.1", "::ffff:192.0.2.1", true),
            ("::ffff:192.0.2.1", "::ffff:192.0.2.2", false), ("2001:db8:1:2::1", "2001:db8:1:2:ffff::9", true),
            ("2001:db8:1:2::1", "2001:db8:1:3::1", false), ("::1", "0.0.0.0", false),
        ])
    func addresses(first: String, second: String, areOne: Bool) throws {
        let addresses = try [first, second].map { ClientAddress(try SocketAddress(ipAddress: $0, port: 1)) }
        #expect((addresses[0] == addresses[1]) == areOne)
    }

    @Test("Who pipelines without end leaves the event loop to others in between")
    func pipelined() async throws {
        let handledCount = Mutex(0)
        let countAtNextTurn = Mutex<Int?>(nil)
        try await withServer(
            answerNow: { request in
                let isFirst = handledCount.withLock { count in
                    count += 1
                    return count == 1
                }
                if isFirst {
                    request.eventLoop.execute { countAtNextTurn.withLock { $0 = handledCount.withLock { $0 } } }
                }
                return .text("x")
            }, answer: { _ in .text("x") }
        ) { _, port in
            let client = try await RawClient(port: port)
            try await client.send(String(repeating: Self.request, count: 2000))
            for _ in 1...2000 { #expect(try await client.receiveResponse().status == 200) }
        }
        let count = try #require(countAtNextTurn.withLock { $0 })
        #expect(count <= 64)
    }

    @Test("A chunked body of line ends, which looks like the end of a head all along, arrives whole")
    func lineEnds() async throws {
        try await withServer(answer: { .text("\((try? await collect($0.body))?.readableBytes ?? -1)") }) { _, port in
            let client = try await RawClient(port: port)
            let body = "80000\r\n" + String(repeating: "\r\n", count: 0x40000) + "\r\n0\r\n\r\n"
            try await client.send("POST / HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n" + body)
            #expect(try await client.receiveResponse().text == "\(0x80000)")
        }
    }

    @Test("One address gets its share of the connections; further ones get 503, and others are served")
    func connectionsOfOneAddress() async throws {
        try await withServer({ $0.limits.connectionCountMaxPerAddress = 3 }, answer: { _ in .text("x") }) { server, port in
            var clients: [RawClient] = []
            for _ in 1...3 { clients.append(try await RawClient(port: port)) }
            try await waitUntil { server.statistics.connectionsOpen == 3 }
            let refused = try await RawClient(port: port)
            #expect(try await refused.receiveResponse().status == 503)
            #expect(await refused.receiveToEnd() == "")
            // A crowd far over the limit is not even answered.
            var crowd: [RawClient] = []
            for _ in 1...40 { crowd.append(try await RawClient(port: port)) }
            for client in crowd { _ = await client.receiveToEnd() }
            #expect(server.statistics.connectionsRefused == 41)
            for source in ["127.0.0.2", "127.0.0.3"] {
                let other = try await RawClient(port: port, from: source)
                try await other.send(Self.request)
                #expect(try await other.receiveResponse().status == 200)
            }
            for client in clients {
                try await client.send(Self.request)
                #expect(try await client.receiveResponse().status == 200)
            }
            try await clients[0].close()
            try await waitUntil { server.statistics.connectionsOpen == 4 }
            let admitted = try await RawClient(port: port)
            try await admitted.send(Self.request)
            #expect(try await admitted.receiveResponse().status == 200)
        }
    }

    @Test("When all places are taken, a silent connection of whoever has most makes way; one with a request does not")
    func eviction() async throws {
        let gate = Gate()
        defer { gate.open() }
        try await withServer(
            { $0.limits.connectionCountMax = 4 },
            answer: { request in
                if request.target == "/wait" { await gate.wait() }
                return .text("x")
            }
        ) { server, port in
            let busy = try await RawClient(port: port)
            try await busy.send("GET /wait HTTP/1.1\r\nHost: h\r\n\r\n")
            let other = try await RawClient(port: port, from: "127.0.0.2")
            try await other.send(Self.request)
            #expect(try await other.receiveResponse().status == 200)
            var silent: [RawClient] = []
            for _ in 1...2 {
                silent.append(try await RawClient(port: port))
                try await waitUntil { server.statistics.connectionsOpen == silent.count + 2 }
            }
            let newcomers = ["127.0.0.3", "127.0.0.4"]
            for (index, source) in newcomers.enumerated() {
                let newcomer = try await RawClient(port: port, from: source)
                try await newcomer.send("GET /wait HTTP/1.1\r\nHost: h\r\n\r\n")
                #expect(await silent[index].receiveToEnd() == "")
                #expect(server.statistics.connectionsEvicted == index + 1)
                silent.append(newcomer)
            }
            // Whoever has one connection more than the other would take its place.
            let greedy = try await RawClient(port: port)
            #expect(try await greedy.receiveResponse().status == 503)
            try await other.send(Self.request)
            #expect(try await other.receiveResponse().status == 200)
            gate.open()
            #expect(try await busy.receiveResponse().status == 200)
        }
    }

    @Test("Who sends a body slowly makes way, too")
    func evictionOfSlowBodies() async throws {
        try await withServer({ $0.limits.connectionCountMax = 2 }, answer: { _ in .text("x") }) { server, port in
            var slow: [RawClient] = []
            for _ in 1...2 {
                let client = try await RawClient(port: port)
                try await client.send("PUT / HTTP/1.1\r\nHost: h\r\nContent-Length: 20000\r\n\r\nx")
                slow.append(client)
            }
            // The bodies have begun: their room is counted.
            try await waitUntil { server.statistics.heldByteCount >= 40000 }
            let newcomer = try await RawClient(port: port, from: "127.0.0.2")
            try await newcomer.send(Self.request)
            #expect(try await newcomer.receiveResponse().status == 200)
            #expect(server.statistics.connectionsEvicted == 1)
            for client in slow { try? await client.close() }
        }
    }

    /// The room was looked for only before the socket was read, and an idle connection reads already.
    @Test("Requests that come at once on connections that were idle wait for room, and all are answered")
    func heads() async throws {
        let budget = 16 << 20
        try await withServer({ $0.limits.heldByteCountMax = budget }, answer: { _ in .text("read") }) { server, port in
            let byteCount = 256 << 10
            var clients: [RawClient] = []
            for _ in 1...100 {
                let client = try await RawClient(port: port)
                try await client.send(Self.request)
                #expect(try await client.receiveResponse().status == 200)
                clients.append(client)
            }
            for client in clients {
                try await client.send("PUT / HTTP/1.1\r\nHost: h\r\nContent-Length: \(byteCount)\r\n\r\nx")
            }
            try await waitUntil { server.statistics.heldByteCount >= budget / 4 }
            #expect(server.statistics.heldByteCount < budget)
            let rest = ByteBuffer(repeating: 1, count: byteCount - 1)
            for client in clients { client.channel.writeAndFlush(rest, promise: nil) }
            for client in clients { #expect(try await client.receiveResponse().text == "read") }
            try await waitUntil { server.statistics.heldByteCount == 0 }
        }
    }

    @Test("Who leaves while a handler is at work keeps the place, and what is held, until the handler has ended")
    func leftBehind() async throws {
        let promises = Mutex([HTTPReplyPromise]())
        try await withServer(
            { $0.limits.connectionCountMaxPerAddress = 2 }, holding: 1 << 20,
            promise: { request in
                guard request.target == "/" else { return nil }
                return { promise in promises.withLock { $0.append(promise) } }
            }, answer: { _ in .text("x") }
        ) { server, port in
            for count in 1...2 {
                let client = try await RawClient(port: port)
                try await client.send(Self.request)
                try await waitUntil { promises.withLock { $0.count } == count }
                try await client.close()
            }
            try await waitUntil { server.statistics.connectionsOpen == 0 }
            #expect(server.statistics.heldByteCount == 2 << 20)
            let refused = try await RawClient(port: port)
            #expect(try await refused.receiveResponse().status == 503)
            for promise in promises.withLock({ $0 }) { promise.complete { .now(.text("x")) } }
            promises.withLock { $0 = [] }
            try await waitUntil { server.statistics.heldByteCount == 0 }
            let client = try await RawClient(port: port)
            try await client.send("GET /other HTTP/1.1\r\nHost: h\r\n\r\n")
            #expect(try await client.receiveResponse().text == "x")
        }
    }

    @Test("Large responses that are asked for together are made a few at a time", arguments: [false, true])
    func largeResponses(_ isPromised: Bool) async throws {
        let started = Atomic(0)
        let gate = Gate()
        try await withServer(
            { $0.limits.heldByteCountMax = 16 << 20 }, holding: 3 << 20,
            promise: { request in
                guard isPromised, request.target == "/" else { return nil }
                return { promise in
                    started.wrappingAdd(1, ordering: .relaxed)
                    Task {
                        await gate.wait()
                        promise.complete { .now(.text("x")) }
                    }
                }
            },
            answer: { request in
                guard request.target == "/" else { return .text("x") }
                started.wrappingAdd(1, ordering: .relaxed)
                await gate.wait()
                return .text("x")
            }
        ) { server, port in
            var clients: [RawClient] = []
            for _ in 1...20 {
                let client = try await RawClient(port: port)
                try await client.send(Self.request)
                clients.append(client)
            }
            try await waitUntil { started.load(ordering: .relaxed) >= 3 }
            let other = try await RawClient(port: port, from: "127.0.0.2")
            try await other.send("GET /other HTTP/1.1\r\nHost: h\r\n\r\n")
            #expect(try await other.receiveResponse().text == "x")
            // Three take more than is free; each event loop may see the last one late.
            #expect(started.load(ordering: .relaxed) < 8)
            gate.open()
            for client in clients { #expect(try await client.receiveResponse().text == "x") }
            try await waitUntil { server.statistics.heldByteCount == 0 }
        }
    }

    @Test("Of bodies that their readers keep, some come at a time; silent clients are cut, and all others are answered")
    func keptBodies() async throws {
        let byteCount = 1 << 20
        try await withServer(
            {
                $0.limits.heldByteCountMax = 16 << 20
                $0.timeouts.bodyWindow = .seconds(10)
                $0.timeouts.hurriedWindowDivisor = 10
            },
            answer: { request in
                guard case .streamed(let stream) = request.body, (try? await stream.reserve(byteCount)) != nil,
                    (try? await collect(request.body)) != nil
                else { return .text("broken", status: .badRequest) }
                return .text("read")
            }
        ) { server, port in
            let head = "POST / HTTP/1.1\r\nHost: h\r\nContent-Length: \(byteCount)\r\n\r\n"
            var silent: [RawClient] = []
            for _ in 1...20 {
                let client = try await RawClient(port: port)
                try await client.send(head)
                silent.append(client)
            }
            // Half of the budget is an address's own.
            try await waitUntil { server.statistics.heldByteCount >= 8 << 20 }
            #expect(server.statistics.heldByteCount < 12 << 20)
            var clients: [RawClient] = []
            for _ in 1...20 {
                let client = try await RawClient(port: port)
                try await client.send(head)
                client.channel.writeAndFlush(ByteBuffer(repeating: 1, count: byteCount), promise: nil)
                clients.append(client)
            }
            for client in clients { #expect(try await client.receiveResponse().text == "read") }
            #expect(server.statistics.timeouts > 0)
            for client in silent { try? await client.close() }
            try await waitUntil { server.statistics.heldByteCount == 0 }
        }
    }

    private static let longByteCount = 16 << 20

    /// A long response in pieces, as objects are sent.
    private static func long(_ request: HTTPRequest) -> HTTPResponse {
        HTTPResponse(
            status: .ok, headers: [:],
            body: .streamed(byteCount: UInt64(longByteCount)) { writer in
                var (pieceByteCount, restByteCount) = (HTTPResponsePiece.firstByteCountMax, longByteCount)
                while restByteCount > 0 {
                    let piece = ByteBuffer(repeating: 7, count: min(pieceByteCount, restByteCount))
                    restByteCount -= piece.readableBytes
                    pieceByteCount = try await writer.write(piece)
                }
            })
    }

    @Test("Responses that nobody reads take a part of the budget and wait; others are served meanwhile, and all end whole")
    func budget() async throws {
        let budget = 16 << 20
        try await withServer(
            {
                $0.limits.heldByteCountMax = budget
                // Nobody is cut for being slow here.
                $0.timeouts.hurriedWindowDivisor = 1
            }, answer: { $0.target == "/short" ? .text("x") : Self.long($0) }
        ) { server, port in
            var stalled: [RawClient] = []
            for _ in 1...20 {
                let client = try await RawClient(port: port, receiveBufferByteCount: 64 << 10, readsByItself: false)
                try await client.send(Self.request)
                stalled.append(client)
            }
            try await waitUntil { server.statistics.heldByteCount >= budget / 4 }
            let other = try await RawClient(port: port, from: "127.0.0.2")
            try await other.send(Self.request)
            #expect(try await other.receiveResponse().body.readableBytes == Self.longByteCount)
            let proxied = try await RawClient(port: port)
            try await proxied.send("GET /short HTTP/1.1\r\nHost: h\r\n\r\n")
            #expect(try await proxied.receiveResponse().text == "x")
            #expect(server.statistics.heldByteCount < budget * 3 / 4)
            for client in stalled {
                try await client.channel.setOption(.autoRead, value: true).get()
                client.channel.read()
            }
            for client in stalled {
                #expect(try await client.receiveResponse().body.readableBytes == Self.longByteCount)
            }
            try await waitUntil { server.statistics.heldByteCount == 0 }
        }
    }

    @Test("Bodies that nobody finishes do not keep others from sending theirs", arguments: [200_000, 10_000_000])
    func bodies(byteCount: Int) async throws {
        let budget = 16 << 20
        try await withServer(
            { $0.limits.heldByteCountMax = budget },
            answer: { request in
                guard (try? await collect(request.body)) != nil else { return .text("broken", status: .badRequest) }
                return .text("read")
            }
        ) { server, port in
            let head = "PUT / HTTP/1.1\r\nHost: h\r\nContent-Length: \(byteCount)\r\n\r\n"
            var unfinished: [RawClient] = []
            for _ in 1...100 {
                let client = try await RawClient(port: port)
                try await client.send(head + "x")
                unfinished.append(client)
            }
            let other = try await RawClient(port: port, from: "127.0.0.2")
            try await other.send(head)
            try await other.send(ByteBuffer(repeating: 1, count: byteCount))
            #expect(try await other.receiveResponse().text == "read")
            #expect(server.statistics.heldByteCount < budget * 3 / 4)
            for client in unfinished { try await client.close() }
            try await waitUntil { server.statistics.heldByteCount == 0 }
        }
    }

    @Test("A client that reads a little now and then is cut off")
    func slowReader() async throws {
        try await withServer(
            {
                $0.timeouts.sendWindow = .milliseconds(500)
                $0.timeouts.sentByteCountMin = 16 << 20
            }, answer: { Self.long($0) }
        ) { server, port in
            let client = try await RawClient(port: port, receiveBufferByteCount: 64 << 10, readsByItself: false)
            try await client.send(Self.request)
            while await client.receiveMore() { try await Task.sleep(for: .milliseconds(20)) }
            #expect(server.statistics.timeouts == 1)
        }
    }

    @Test("Under pressure a stalled client is cut early")
    func hurry() async throws {
        try await withServer(
            {
                $0.limits.heldByteCountMax = 4 << 20
                $0.timeouts.sendWindow = .seconds(600)
                $0.timeouts.hurriedWindowDivisor = 3000
            }, answer: { Self.long($0) }
        ) { server, port in
            var stalled: [RawClient] = []
            for _ in 1...8 {
                let client = try await RawClient(port: port, receiveBufferByteCount: 64 << 10, readsByItself: false)
                try await client.send(Self.request)
                stalled.append(client)
            }
            try await waitUntil { server.statistics.timeouts > 0 }
            for client in stalled { try? await client.close() }
        }
    }
}
