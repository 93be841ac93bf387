import Addresses
import ConnectionFailures
import NIOCore
import NIOHTTP1
import Testing
import WebRequests

@Suite("Many requests to one service")
struct WebClientTests {
    private static let piece = ByteBuffer(repeating: 7, count: 1 << 20)
    /// Far more than the buffers of two sockets hold.
    private static let pieceCount = 128

    private func head(_ target: String = "/", _ method: HTTPMethod = .GET, _ headers: HTTPHeaders = [:]) -> HTTPRequestHead {
        HTTPRequestHead(version: .http1_1, method: method, uri: target, headers: headers)
    }

    private var largePut: HTTPRequestHead { head("/", .PUT, ["Content-Length": "\(Self.pieceCount << 20)"]) }

    private func text(_ exchange: WebClient.Exchange) async throws -> String {
        var text = "\(try await exchange.answer().status.code) "
        while let bytes = try await exchange.read() { text += String(buffer: bytes) }
        return text
    }

    @Test("The keys of S3 and the Host that was signed are sent as they are, all by one connection")
    func unchanged() async throws {
        try await ScriptedServer.run({ $0.answer($0.target) }) { server, port in
            let client = try await WebClient(loopback(port), authorityFile: nil)
            for target in ["/b/../a/./c", "//b//k/", "/b/%2F%2e%2E/%25%00", "/b/a%20b+c%C3%BC?prefix=%2F&uploads=", "/b/.."] {
                #expect(try await text(client.begin(head(target, .GET, ["host": "s3:443"]), seconds: 60)) == "200 \(target)")
            }
            #expect(server.seen.requests.allSatisfy { $0.head.hasSuffix(" HTTP/1.1\r\nhost: s3:443\r\n\r\n") })
            #expect(server.seen.connections.count == 1)
        }
    }

    @Test("A target that would not be sent as it is, is not sent", arguments: ["/b/%FF", "b", ""])
    func unsendable(target: String) async throws {
        try await ScriptedServer.run({ $0.answer("") }) { server, port in
            let client = try await WebClient(loopback(port), authorityFile: nil)
            let failure = await #expect(throws: WebFailure.self) { try await client.begin(head(target), seconds: 60) }
            #expect(failure?.mayHaveArrived == false && server.seen.connections.isEmpty)
        }
    }

    @Test("No request waits for another one's connection")
    func manyAtOnce() async throws {
        try await ScriptedServer.run({ _ in }) { server, port in
            let client = try await WebClient(loopback(port), authorityFile: nil)
            var exchanges: [WebClient.Exchange] = []
            for _ in 0..<40 { exchanges.append(try await client.begin(head(), seconds: 60)) }
            try await waitUntil { server.seen.requests.count == 40 }
            for request in server.seen.requests { request.answer("a") }
            for exchange in exchanges { #expect(try await text(exchange) == "200 a") }
        }
    }

    @Test("When a used connection is closed instead of an answer, only a request that reads is sent again")
    func closedByPeer() async throws {
        try await ScriptedServer.run({ $0.number == 1 ? $0.answer("a") : $0.channel.close(promise: nil) }) { server, port in
            let client = try await WebClient(loopback(port), authorityFile: nil)
            for _ in 0..<2 { #expect(try await text(client.begin(head(), seconds: 60)) == "200 a") }
            let failure = await #expect(throws: WebFailure.self) {
                try await text(client.begin(head("/", .DELETE), seconds: 60))
            }
            #expect(failure?.cause == .connection(.closed) && failure?.mayHaveArrived == true)
            #expect(server.seen.requests.map(\.number) == [1, 2, 1, 2])
        }
    }

    @Test("A large body arrives whole")
    func upload() async throws {
        try await ScriptedServer.run({ _ in }) { server, port in
            let exchange = try await WebClient(loopback(port), authorityFile: nil).begin(largePut, seconds: 60)
            for _ in 0..<Self.pieceCount { try await exchange.write(Self.piece) }
            try await waitUntil { server.seen.bodyByteCount == Self.pieceCount << 20 }
            server.seen.requests[0].answer("stored")
            #expect(try await text(exchange) == "200 stored")
        }
    }

    @Test("A server that does not read stops the writer, until its time is over")
    func uploadWaits() async throws {
        try await ScriptedServer.run({ _ = $0.channel.setOption(.autoRead, value: false) }) { _, port in
            let exchange = try await WebClient(loopback(port), authorityFile: nil).begin(largePut, seconds: 1)
            let failure = await #expect(throws: WebFailure.self) {
                for _ in 0..<Self.pieceCount { try await exchange.write(Self.piece) }
            }
            #expect(failure?.cause == .timedOut)
        }
    }

    @Test("A refusal in the middle of a body stops the writer, and can be read")
    func refusedUpload() async throws {
        try await ScriptedServer.run({ _ = $0.channel.setOption(.autoRead, value: false) }) { server, port in
            let exchange = try await WebClient(loopback(port), authorityFile: nil).begin(largePut, seconds: 60)
            try await exchange.write(Self.piece)
            try await waitUntil { !server.seen.requests.isEmpty }
            server.seen.requests[0].answer("denied", status: 403)
            await #expect(throws: WebFailure.self) { for _ in 1..<Self.pieceCount { try await exchange.write(Self.piece) } }
            #expect(try await text(exchange) == "403 denied")
        }
    }

    @Test("An upload that is refused while its socket is full leaves nothing behind")
    func refusedUploadIsReleased() async throws {
        try await ScriptedServer.run({ _ = $0.channel.setOption(.autoRead, value: false) }) { server, port in
            // The library's task for the body holds this as long as it lives.
            weak var pieces: AnyObject?
            do {
                let exchange = try await WebClient(loopback(port), authorityFile: nil).begin(largePut, seconds: 60)
                pieces = Mirror(reflecting: exchange).descendant("upload") as AnyObject?
                try #require(pieces != nil)
                let writer = Task { for _ in 0..<Self.pieceCount { try await exchange.write(Self.piece) } }
                try await waitUntil { !server.seen.requests.isEmpty }
                // Time for the socket to fill. If it has not, the test shows less, and still passes.
                try await Task.sleep(for: .milliseconds(300))
                server.seen.requests[0].answer("denied", status: 403)
                await #expect(throws: WebFailure.self) { try await writer.value }
                #expect(try await text(exchange) == "403 denied")
            }
            try await waitUntil { pieces == nil }
        }
    }

    @Test("A redirect is returned, and not followed", arguments: [301, 302, 303, 307, 308])
    func redirect(status: Int) async throws {
        let answer = "HTTP/1.1 \(status) X\r\nLocation: /elsewhere\r\nContent-Length: 0\r\n\r\n"
        try await ScriptedServer.run({ $0.send(answer) }) { server, port in
            let client = try await WebClient(loopback(port), authorityFile: nil)
            #expect(try await text(client.begin(head("/first"), seconds: 60)) == "\(status) ")
            #expect(server.seen.requests.map(\.target) == ["/first"])
        }
    }

    @Test("A body that is shorter than was announced fails")
    func shortUpload() async throws {
        try await ScriptedServer.run({ _ in }) { _, port in
            let exchange = try await WebClient(loopback(port), authorityFile: nil).begin(largePut, seconds: 60)
            try await exchange.write(Self.piece)
            let failure = await #expect(throws: WebFailure.self) { try await exchange.answer() }
            #expect(failure?.description == "body length mismatch")
        }
    }

    @Test("A reader that pauses stops the server, and its pause does not count as the server's silence")
    func downloadWaits() async throws {
        let start = "HTTP/1.1 200 OK\r\nContent-Length: \(Self.pieceCount << 20)\r\n\r\n"
        try await ScriptedServer.run({ $0.send(start) }) { server, port in
            let exchange = try await WebClient(loopback(port), authorityFile: nil).begin(head(), seconds: 3)
            _ = try await exchange.answer()
            let channel = server.seen.requests[0].channel
            for _ in 0..<Self.pieceCount { channel.writeAndFlush(Self.piece, promise: nil) }
            try await Task.sleep(for: .milliseconds(3200))
            #expect(!channel.isWritable)
            var count = 0
            while let bytes = try await exchange.read() { count += bytes.readableBytes }
            #expect(count == Self.pieceCount << 20)
        }
    }

    @Test("An exchange that is released closes its connection, though the client lives on")
    func released() async throws {
        try await ScriptedServer.run({ $0.send("HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\na") }) { server, port in
            let client = try await WebClient(loopback(port), authorityFile: nil)
            _ = try await client.begin(head(), seconds: 600).answer()
            try await waitUntil { !server.seen.connections[0].isActive }
            withExtendedLifetime(client) {}
        }
    }
}
