import Addresses
import ConnectionFailures
import Dispatch
import NIOCore
import NIOHTTP1
import NIOPosix
import NameLookup
import Testing
import WebRequests

/// What can go wrong with an answer is in `OpenIDTests/HTTPDocumentsTests`.
@Suite("Requests to other services")
struct WebRequestTests {
    /// Answers with what it was asked.
    private final class Handler: ChannelInboundHandler {
        typealias InboundIn = NIOHTTPServerRequestFull
        typealias OutboundOut = HTTPServerResponsePart

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            let request = unwrapInboundIn(data)
            let body = request.body.map { String(buffer: $0) } ?? "nothing"
            let text = "\(request.head.method) \(request.head.uri) \(request.head.headers.first(name: "x-name") ?? "") \(body)"
            context.write(wrapOutboundOut(.head(HTTPResponseHead(version: .http1_1, status: .accepted))), promise: nil)
            context.write(wrapOutboundOut(.body(.byteBuffer(ByteBuffer(string: text)))), promise: nil)
            context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: nil)
        }
    }

    @Test("A body makes it a POST")
    func methods() async throws {
        let server = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.configureHTTPServerPipeline()
                    try channel.pipeline.syncOperations.addHandler(NIOHTTPServerRequestAggregator(maxContentLength: 1 << 20))
                    try channel.pipeline.syncOperations.addHandler(Handler())
                }
            }
            .bind(host: "127.0.0.1", port: 0).get()
        var request = WebRequest(try ServiceURL("http://127.0.0.1:\(server.localAddress?.port ?? 0)/a?b"))
        request.headers = [("X-Name", "value")]
        let read = try await request.send()
        #expect(read.status == 202 && String(decoding: read.body, as: UTF8.self) == "GET /a?b value nothing")
        let text = String(repeating: "body", count: 100_000)
        request.body = Array(text.utf8)
        request.byteCountMax = 1 << 20
        #expect(String(decoding: try await request.send().body, as: UTF8.self) == "POST /a?b value \(text)")
        try await server.close()
    }

    @Test(
        "Host has a port only if it is not the scheme's",
        arguments: [
            ("https://a.example/x", "a.example"), ("https://a.example:443", "a.example"), ("http://localhost:80", "localhost"),
            ("https://a.example:80", "a.example:80"), ("http://localhost:443", "localhost:443"), ("https://[::1]", "[::1]"),
            ("https://[::1]:8443", "[::1]:8443"),
        ])
    func host(url: String, header: String) throws { #expect(WebOrigin(try ServiceURL(url)).hostHeader == header) }

    @Test("Characters that no URL may have are escaped, and the escapes beside them are kept")
    func escapes() async throws {
        try await ScriptedServer.run({ $0.answer("") }) { server, port in
            _ = try await WebRequest(loopback(port, "/a|b%20c?ids[]=%2F&rate=5%")).send()
            #expect(server.seen.requests.map(\.target) == ["/a%7Cb%20c?ids%5B%5D=%2F&rate=5%25"])
        }
    }

    @Test(
        "Where the status says all, the body does not matter",
        arguments: [
            ("HTTP/1.0 200 OK\r\n\r\n", true), ("HTTP/1.1 200 OK\r\n\r\nnever ends", false),
            ("HTTP/1.1 200 OK\r\nContent-Length: 999999999\r\n\r\nlarge", false),
            ("HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\ncut", true),
            ("HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n", false),
        ])
    func status(answer: String, closes: Bool) async throws {
        try await ScriptedServer.run({ $0.send(answer, closing: closes) }) { _, port in
            let client = try await WebClient(try loopback(port), authorityFile: nil)
            #expect(try await client.post([1], headers: [], seconds: 60) == 200)
        }
    }

    @Test(
        "An answer that breaks the rules is a failure, not a crash",
        arguments: ["099 X", "000 X\r\nContent-Length: 1", "100 X", "200 X\r\nContent-Length: x"])
    func malformed(start: String) async throws {
        try await ScriptedServer.run({ $0.send("HTTP/1.1 \(start)\r\n\r\na", closing: true) }) { _, port in
            let failure = await #expect(throws: WebFailure.self) { try await WebRequest(loopback(port)).send() }
            #expect(failure?.mayHaveArrived == true)
        }
    }

    @Test("A compressed body is not unpacked")
    func compressed() async throws {
        let answer = "HTTP/1.1 200 OK\r\nContent-Encoding: gzip\r\nContent-Length: 3\r\n\r\nabc"
        try await ScriptedServer.run({ $0.send(answer) }) { _, port in
            let body = try await WebRequest(loopback(port)).send().body
            #expect(body == Array("abc".utf8))
        }
    }

    @Test("A failure tells whether the request may have been carried out")
    func arrival() async throws {
        func failure(_ url: ServiceURL, seconds: Int64 = 600) async -> WebFailure? {
            var request = WebRequest(url)
            (request.body, request.secondsMax) = ([1], seconds)
            return await #expect(throws: WebFailure.self) { try await request.send() }
        }
        var closedPort = 0
        try await ScriptedServer.run({ $0.send($0.target == "/other" ? "SSH-2.0\r\n" : "", closing: true) }) { _, port in
            closedPort = port
            let closed = await failure(try loopback(port))
            #expect(closed?.cause == .connection(.closed) && closed?.mayHaveArrived == true)
            let other = await failure(try loopback(port, "/other"))
            #expect(other?.cause == .notHTTP)
            // The server waits for the end of a head, so the handshake never ends.
            let silent = await failure(try ServiceURL("https://127.0.0.1:\(port)"), seconds: 1)
            #expect(silent?.cause == .timedOut && silent?.mayHaveArrived == false)
        }
        let refused = await failure(try loopback(closedPort))
        #expect(refused?.cause == .connection(.refused) && refused?.mayHaveArrived == false)
    }

    @Test("A slow name delays no other, and each address of a name is tried")
    func names() async throws {
        let release = DispatchSemaphore(value: 0)
        defer { release.signal() }
        let lookups = NameLookups { host, port in
            if host == "slow.invalid" { release.wait() }
            return .success(["127.0.0.2", "127.0.0.1"].compactMap { try? SocketAddress(ipAddress: $0, port: port) })
        }
        try await ScriptedServer.run({ $0.answer("") }) { server, port in
            func request(_ host: String, seconds: Int64) throws -> WebRequest {
                var request = WebRequest(try ServiceURL("http://\(host):\(port)", allowsPlainText: true))
                (request.lookups, request.secondsMax) = (lookups, seconds)
                return request
            }
            let slow = await #expect(throws: WebFailure.self) { try await request("slow.invalid", seconds: 1).send() }
            #expect(slow?.description == "the name slow.invalid cannot be resolved: the lookup timed out")
            let status = try await request("Quick.invalid", seconds: 60).send().status
            #expect(status == 200 && server.seen.requests[0].head.contains("Host: Quick.invalid:\(port)\r\n"))
        }
    }

    @Test(
        "An IPv6 address", .enabled(if: (try? System.enumerateDevices())?.contains { $0.address?.ipAddress == "::1" } == true))
    func ipv6() async throws {
        try await ScriptedServer.run(host: "::1", { $0.answer("") }) { server, port in
            _ = try await WebRequest(ServiceURL("http://[::1]:\(port)")).send()
            #expect(server.seen.requests[0].head.contains("Host: [::1]:\(port)\r\n"))
        }
    }
}
