import HTTP1Server
import Logging
import NIOCore
import NIOHTTP1
import NIOPosix
import Synchronization
import Testing

/// A handler made of a closure; to what is not HTTP it answers the status of the reason, named in the body.
struct ClosureHandler: HTTPRequestHandler {
    var answer: @Sendable (HTTPRequest) async -> HTTPResponse
    /// What needs no task.
    var answerNow: @Sendable (HTTPRequest) -> HTTPResponse? = { _ in nil }
    /// What `answer` has in memory.
    var heldByteCount = 0
    /// Takes the promise of a response.
    var promise: @Sendable (HTTPRequest) -> (@Sendable (HTTPReplyPromise) -> Void)? = { _ in nil }

    func reply(to request: HTTPRequest) -> HTTPReply {
        if let promise = promise(request) { return .promised(holding: heldByteCount, promise) }
        if let response = answerNow(request) { return .now(response) }
        return .later(holding: request.method == .GET ? max(heldByteCount, HTTPResponsePiece.firstByteCountMax) : 0) {
            await answer(request)
        }
    }

    func respond(to request: HTTPRequest) async -> HTTPResponse {
        await answer(request)
    }

    func respond(toMalformed reason: HTTPProtocolViolation) -> HTTPResponse {
        let status: HTTPResponseStatus =
            switch reason {
            case .malformedRequest: .badRequest
            case .requestLineTooLong: .uriTooLong
            case .headersTooLarge, .tooManyHeaders: .requestHeaderFieldsTooLarge
            case .headTimeout: .requestTimeout
            }
        return HTTPResponse(status: status, headers: [:], body: .bytes(ByteBuffer(string: "\(reason)")))
    }
}

extension HTTPResponse {
    static func text(_ text: String, status: HTTPResponseStatus = .ok) -> HTTPResponse {
        HTTPResponse(status: status, headers: ["Content-Type": "text/plain"], body: .bytes(ByteBuffer(string: text)))
    }
}

/// Runs `body` against a server on a free port, and stops the server whatever happens.
func withServer(
    _ configure: (inout HTTPServerConfiguration) -> Void = { _ in }, holding heldByteCount: Int = 0,
    answerNow: @escaping @Sendable (HTTPRequest) -> HTTPResponse? = { _ in nil },
    promise: @escaping @Sendable (HTTPRequest) -> (@Sendable (HTTPReplyPromise) -> Void)? = { _ in nil },
    answer: @escaping @Sendable (HTTPRequest) async -> HTTPResponse,
    body: (HTTPServer, Int) async throws -> Void
) async throws {
    var configuration = HTTPServerConfiguration(host: "127.0.0.1", port: 0)
    configure(&configuration)
    let server = HTTPServer(
        configuration: configuration,
        handler: ClosureHandler(
            answer: answer, answerNow: answerNow, heldByteCount: heldByteCount, promise: promise),
        eventLoopGroup: MultiThreadedEventLoopGroup.singleton,
        logger: Logger(label: "test", factory: { _ in SwiftLogNoOpLogHandler() }))
    let addresses = try await server.start()
    let port = try #require(addresses.first?.port)
    do {
        try await body(server, port)
    } catch {
        await server.stop(gracefully: .zero)
        throw error
    }
    await server.stop(gracefully: .zero)
    #expect(server.statistics.connectionsOpen == 0)
}

/// Reads a body to its end.
func collect(_ body: HTTPRequestBody) async throws(HTTPBodyError) -> ByteBuffer {
    switch body {
    case .collected(let bytes): return bytes
    case .streamed(let stream):
        var all = ByteBuffer()
        while let chunk = try await stream.next() {
            all.writeImmutableBuffer(chunk)
        }
        return all
    }
}

/// Bytes of a request as a test's argument; long ones are shown by their beginning.
struct RequestText: ExpressibleByStringInterpolation, CustomTestStringConvertible, Sendable {
    var text: String

    init(stringLiteral text: String) {
        self.text = text
    }

    static func + (left: RequestText, right: RequestText) -> RequestText {
        RequestText(stringLiteral: left.text + right.text)
    }

    static func repeating(_ text: String, _ count: Int) -> RequestText {
        RequestText(stringLiteral: String(repeating: text, count: count))
    }

    var testDescription: String {
        String(text.prefix(80)).debugDescription + (text.utf8.count > 80 ? " (\(text.utf8.count) bytes)" : "")
    }
}
