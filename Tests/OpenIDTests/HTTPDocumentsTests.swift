import Addresses
import NIOCore
import NIOHTTP1
import NIOPosix
import OpenID
import Testing

@Suite("Documents come by HTTP, soon, whole and small, or not at all")
struct HTTPDocumentsTests {
    /// Answers each path in its own way.
    private final class Handler: ChannelInboundHandler {
        typealias InboundIn = HTTPServerRequestPart
        typealias OutboundOut = HTTPServerResponsePart

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            guard case .head(let request) = unwrapInboundIn(data) else { return }
            func answer(_ status: HTTPResponseStatus, _ body: String, headers: HTTPHeaders = [:]) {
                let head = HTTPResponseHead(version: .http1_1, status: status, headers: headers)
                context.write(wrapOutboundOut(.head(head)), promise: nil)
                context.writeAndFlush(wrapOutboundOut(.body(.byteBuffer(ByteBuffer(string: body)))), promise: nil)
            }
            switch request.uri {
            case "/echo?a=b": answer(.ok, request.headers.first(name: "host") ?? "")
            case "/moved": answer(.found, "", headers: ["Location": "/echo?a=b"])
            case "/large": answer(.ok, String(repeating: "a", count: 1001))
            case "/announced": answer(.ok, "a", headers: ["Content-Length": "1001"])
            case "/cut": answer(.ok, "a", headers: ["Content-Length": "2"])
            // Nothing more comes.
            case "/slow": return answer(.ok, "a")
            default: return context.close(promise: nil)
            }
            if request.uri == "/cut" { return context.close(promise: nil) }
            context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: nil)
        }
    }

    private func withServer(_ body: (String) async throws -> Void) async throws {
        let server = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.configureHTTPServerPipeline()
                    try channel.pipeline.syncOperations.addHandler(Handler())
                }
            }
            .bind(host: "127.0.0.1", port: 0).get()
        let port = server.localAddress?.port ?? 0
        do { try await body("127.0.0.1:\(port)") } catch {
            try await server.close()
            throw error
        }
        try await server.close()
    }

    /// - Returns: the document, or the end of what is wrong with it.
    private func fetch(_ url: String, secondsMax: Int64 = 60) async throws -> String {
        let url = try ServiceURL(url)
        do throws(DocumentProblem) {
            let bytes = try await HTTPDocuments(secondsMax: secondsMax, byteCountMax: 1000).document(
                at: url, authorityFile: nil)
            return String(decoding: bytes, as: UTF8.self)
        } catch {
            return String(error.description.dropFirst(url.description.count + 1))
        }
    }

    @Test("What a provider answers")
    func answers() async throws {
        try await withServer { address async throws in
            #expect(try await fetch("http://\(address)/echo?a=b") == address)
            #expect(try await fetch("http://\(address)/moved") == "returned status 302")
            #expect(try await fetch("http://\(address)/large") == "cannot be fetched: its response is too long")
            #expect(try await fetch("http://\(address)/announced") == "cannot be fetched: its response is too long")
            #expect(try await fetch("http://\(address)/cut").hasPrefix("cannot be fetched: "))
            #expect(try await fetch("http://\(address)/closed") == "cannot be fetched: the connection was closed")
            #expect(try await fetch("http://\(address)/slow", secondsMax: 1) == "cannot be fetched: the request timed out")
            #expect(try await fetch("https://\(address)/echo?a=b").hasPrefix("cannot be fetched: "))
        }
    }

    @Test("Nobody is there")
    func down() async throws {
        var address = ""
        try await withServer { address = $0 }
        #expect(try await fetch("http://\(address)/").hasPrefix("cannot be fetched: "))
    }
}
