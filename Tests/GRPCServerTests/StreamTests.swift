import GRPCServer
import HTTP1Server
import NIOCore
import NIOHTTP2
import NIOPosix
import ServerTestKit
import SwiftProtobuf
import Testing

@Suite(.timeLimit(.minutes(1))) struct StreamTests {
    @Test("A server's stream brings all messages in order", arguments: [0, 1, 20_000])
    func serverStream(count: Int) async throws {
        let method = GRPCMethod.serverStream { (_: Text, _, writer) in
            for number in 0..<count { try await writer.write(Text("\(number)")) }
        }
        try await withServer({ _ in }, ["Count": method]) { _, port in
            let client = try await TestClient(port: port)
            let answer = try await client.call("/test.Test/Count")
            #expect(answer.status == 0)
            #expect(try answer.texts == (0..<count).map { "\($0)" })
            try await client.close()
        }
    }

    @Test("A handler off the event loop writes and reads as well")
    func elsewhere() async throws {
        let method = GRPCMethod.stream { (requests: GRPCRequestReader<Text>, _, writer: GRPCResponseWriter<Text>) in
            try await Task.detached {
                while let text = try await requests.next() {
                    for _ in 0..<100 { try await writer.write(text) }
                }
            }.value
        }
        try await withServer({ _ in }, ["Repeat": method]) { _, port in
            let client = try await TestClient(port: port)
            let id = client.open("/test.Test/Repeat")
            let text = String(repeating: "x", count: 10_000)
            for _ in 0..<3 { try client.send(TestClient.framed(text), on: id) }
            client.send(ByteBuffer(), on: id, endStream: true)
            #expect(try await client.answer(to: id).texts == Array(repeating: text, count: 300))
            try await client.close()
        }
    }

    @Test("A writer waits for a client that does not read, and goes on when it does")
    func writerWaits() async throws {
        let written = Counter()
        let text = String(repeating: "x", count: 1000)
        let method = GRPCMethod.serverStream { (_: Text, _, writer) in
            for _ in 0..<1000 {
                try await writer.write(Text(text))
                written.increment()
            }
        }
        try await withServer({ _ in }, ["Flood": method]) { _, port in
            let client = try await TestClient(port: port, readsByItself: false)
            let id = client.open("/test.Test/Flood")
            try client.send(TestClient.framed(""), on: id, endStream: true)
            await client.receive { ($0.answers[id]?.body.readableBytes ?? 0) >= 65_535 }
            try await Task.sleep(for: .milliseconds(50))
            // The client's window and what the server holds.
            #expect((60...135).contains(written.count))
            // Other calls go on: only this stream's window may be used up.
            client.write(.windowUpdate(windowSizeIncrement: 10 << 20))
            #expect(try await client.call("/test.Test/Echo", "x").texts == ["x"])
            client.write(.windowUpdate(windowSizeIncrement: 10 << 20), on: id)
            #expect(try await client.answer(to: id).texts.count == 1000)
            try await client.close()
        }
    }

    @Test("Small messages that wait for a client are joined, and come when it reads")
    func joinsWaitingMessages() async throws {
        let (written, ended) = (Counter(), Counter())
        let method = GRPCMethod.serverStream { (_: Text, _, writer) in
            try await writer.write(Text(String(repeating: "x", count: 70_000)))
            for number in 0..<100 {
                try await Task.sleep(for: .milliseconds(1))
                try await writer.write(Text("\(number)"))
                written.increment()
            }
            try await sleepUntilCancelled(ended)
        }
        try await withServer({ _ in }, ["Drip": method]) { _, port in
            let client = try await TestClient(port: port, readsByItself: false)
            let id = client.open("/test.Test/Drip")
            try client.send(TestClient.framed(""), on: id, endStream: true)
            try await waitUntil { written.count == 100 }
            for stream in [id, .rootStream] { client.write(.windowUpdate(windowSizeIncrement: 1 << 20), on: stream) }
            var frameCount = 0
            while client.answers[id]?.messages.count != 101, await client.receive() { frameCount += 1 }
            #expect(try client.answers[id]?.texts.dropFirst() == (0..<100).map { "\($0)" }[...])
            #expect(frameCount < 30)
            try await client.close()
        }
    }

    @Test("A stream to a fast client leaves time for others on its event loop")
    func fairness() async throws {
        let method = GRPCMethod.serverStream { (text: Text, _, writer: GRPCResponseWriter<Text>) in
            while true { try await writer.write(text) }
        }
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        try await withServer({ _ in }, ["Flood": method], eventLoopGroup: loop) { _, port in
            let (greedy, other) = (try await TestClient(port: port), try await TestClient(port: port))
            let id = greedy.open("/test.Test/Flood")
            try greedy.send(TestClient.framed(String(repeating: "x", count: 10_000)), on: id, endStream: true)
            for stream in [.rootStream, id] { greedy.write(.windowUpdate(windowSizeIncrement: 1 << 30), on: stream) }
            await greedy.receive { $0.answers[id]?.body.readableBytes ?? 0 > 0 }
            for _ in 0..<20 { #expect(try await other.call("/test.Test/Echo", "x").texts == ["x"]) }
            try await greedy.close()
            try await other.close()
        }
    }

    @Test("A client waits for a handler that does not read, and goes on when it does")
    func readerWaits() async throws {
        let method = GRPCMethod.clientStream { (requests: GRPCRequestReader<Text>, _) in
            try await Task.sleep(for: .milliseconds(100))
            var count = 0
            while let text = try await requests.next() { count += text.value.utf8.count }
            return Text("\(count)")
        }
        try await withServer({ _ in }, ["Sum": method]) { _, port in
            let client = try await TestClient(port: port)
            let id = client.open("/test.Test/Sum")
            var sent = 0
            let start = ContinuousClock.now
            for byteCount in [1000, 30_000, 60_000, 1, 65_536, 200_000, 30_000, 30_000, 1_000_000, 5] {
                let bytes = try TestClient.framed(String(repeating: "x", count: byteCount))
                // Returns when it has left.
                try await client.channel.writeAndFlush(
                    HTTP2Frame(streamID: id, payload: .data(.init(data: .byteBuffer(bytes)))))
                sent += byteCount
            }
            #expect(ContinuousClock.now - start > .milliseconds(90))
            client.send(ByteBuffer(), on: id, endStream: true)
            #expect(try await client.answer(to: id).texts == ["\(sent)"])
            try await client.close()
        }
    }

    @Test(
        "An upload's window grows as far as its account has room",
        arguments: [(256, 7000...9000), (12, 1000...2500), (1, 0...500)] as [(Int, ClosedRange<Int>)])
    func uploadWindow(budgetMebibytes: Int, windowKibibytes: ClosedRange<Int>) async throws {
        let count = Counter()
        let method = GRPCMethod.clientStream { (requests: GRPCRequestReader<Text>, _) in
            while try await requests.next() != nil { count.increment() }
            return Text()
        }
        try await withServer({ $0.limits.budget = HTTPBufferBudget(byteCountMax: budgetMebibytes << 20) }, ["Upload": method]) {
            _, port in
            let client = try await TestClient(port: port)
            let id = client.open("/test.Test/Upload")
            let message = try TestClient.framed(String(repeating: "x", count: 200_000))
            for _ in 0..<30 { client.send(message, on: id) }
            try await waitUntil { count.count == 30 }
            _ = try await client.call("/test.Test/Echo")
            let grantedByteCount: Int = client.answers[id]?.grantedByteCount ?? 0
            let window: Int = 64 + (grantedByteCount - 30 * message.readableBytes) / 1024
            #expect(windowKibibytes.contains(window))
            client.send(ByteBuffer(), on: id, endStream: true)
            #expect(await client.answer(to: id).status == 0)
            try await client.close()
        }
    }

    @Test("An upload does not wait for the room that its own window holds")
    func uploadBesideOwnWindow() async throws {
        let count = Counter()
        let method = GRPCMethod.clientStream { (requests: GRPCRequestReader<Text>, _) in
            while try await requests.next() != nil { count.increment() }
            return Text()
        }
        try await withServer({ $0.limits.budget = HTTPBufferBudget(byteCountMax: 12 << 20) }, ["Upload": method]) { _, port in
            let client = try await TestClient(port: port)
            let id = client.open("/test.Test/Upload")
            let message = try TestClient.framed(String(repeating: "x", count: 200_000))
            for _ in 0..<30 { client.send(message, on: id) }
            try await waitUntil { count.count == 30 }
            // Together with the grown window, this unfinished message fills the share.
            var long = try TestClient.framed(String(repeating: "x", count: 2_600_000))
            let stalled = client.open("/test.Test/Echo")
            client.send(long.readSlice(length: 100) ?? ByteBuffer(), on: stalled)
            _ = try await client.call("/test.Test/Echo")
            client.send(try TestClient.framed(String(repeating: "x", count: 3_000_000)), on: id)
            try await waitUntil { count.count == 31 }
            try await client.close()
        }
    }

    @Test("A handler may answer before its client has sent all")
    func earlyEnd() async throws {
        let method = GRPCMethod.clientStream { (requests: GRPCRequestReader<Text>, _) in
            try await requests.next() ?? Text("none")
        }
        try await withServer({ _ in }, ["First": method]) { _, port in
            let client = try await TestClient(port: port)
            let id = client.open("/test.Test/First")
            try client.send(TestClient.framed("first"), on: id)
            await client.receive { $0.answers[id]?.reset != nil }
            let answer = await client.answer(to: id)
            #expect(try answer.texts == ["first"])
            #expect(answer.status == 0 && answer.reset == .noError)
            #expect(try await client.call("/test.Test/Echo", "x").texts == ["x"])
            try await client.close()
        }
    }

    @Test("A reader that is cancelled by its own call does not wait for the client")
    func cancelledReader() async throws {
        let method = GRPCMethod.stream { (requests: GRPCRequestReader<Text>, _, writer: GRPCResponseWriter<Text>) in
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask { _ = try await requests.next() }
                group.addTask { try await Task.sleep(for: .milliseconds(20)) }
                try await group.next()
                group.cancelAll()
            }
            try await writer.write(Text("done"))
        }
        try await withServer({ _ in }, ["Race": method]) { _, port in
            let client = try await TestClient(port: port)
            #expect(try await client.answer(to: client.open("/test.Test/Race")).texts == ["done"])
            try await client.close()
        }
    }

    @Test("A stream that breaks off within a message is no stream that ended")
    func cutStream() async throws {
        let method = GRPCMethod.clientStream { (requests: GRPCRequestReader<Text>, _) in
            while try await requests.next() != nil {}
            return Text()
        }
        try await withServer({ _ in }, ["Read": method]) { _, port in
            let client = try await TestClient(port: port)
            let id = client.open("/test.Test/Read")
            client.send(ByteBuffer(bytes: [0, 0, 0, 0, 0, 0, 0, 0, 0, 3, 1]), on: id, endStream: true)
            #expect(await client.answer(to: id).status == 13)
            try await client.close()
        }
    }
}
