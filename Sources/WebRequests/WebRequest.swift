package import Addresses
import NIOCore
import NIOHTTP1
import NIOPosix
import NIOSSL
import NameLookup

/// A request of ours to another service by HTTP/1.1, by a connection of its own. Redirects are not followed.
package struct WebRequest: Sendable {
    package var url: ServiceURL
    /// Besides those that every request has.
    package var headers: [(name: String, value: String)] = []
    /// With one it is a POST, else a GET.
    package var body: [UInt8]?
    /// PEM: whose certificates to trust; nil: those that the system does. It is read for each request, so that a new file needs no
    /// restart.
    package var authorityFile: String?
    /// For all of it, from the look-up of the name to the last byte of the answer.
    package var secondsMax: Int64 = 5
    /// Of the answer's body.
    package var byteCountMax = 256 << 10

    package init(_ url: ServiceURL) { self.url = url }

    package struct Answer: Sendable {
        package var status: Int
        package var body: [UInt8]
    }

    /// Why there is no answer, for the operator.
    package struct Failure: Error, Equatable, CustomStringConvertible {
        package var description: String
    }

    package func send() async throws(Failure) -> Answer {
        do {
            let response = try await exchange(url.isSecure ? try await Self.tlsContext(authorityFile) : nil)
            return Answer(
                status: Int(response.head.status.code), body: response.body.map { Array($0.readableBytesView) } ?? [])
        } catch { throw Failure(description: Self.meaning(of: error)) }
    }

    static func tlsContext(_ authorityFile: String?) async throws -> NIOSSLContext {
        try await NIOThreadPool.singleton.runIfActive {
            var configuration = TLSConfiguration.makeClientConfiguration()
            if let authorityFile {
                configuration.trustRoots = .certificates(try NIOSSLCertificate.fromPEMFile(authorityFile))
            }
            return try NIOSSLContext(configuration: configuration)
        }
    }

    private func exchange(_ tls: NIOSSLContext?) async throws -> NIOHTTPClientResponseFull {
        let loop = MultiThreadedEventLoopGroup.singleton.any()
        let answer = loop.makePromise(of: NIOHTTPClientResponseFull.self)
        let timer = loop.scheduleTask(in: .seconds(secondsMax)) { answer.fail(Failure(description: "no answer in time")) }
        defer { timer.cancel() }
        let connection = ClientBootstrap(group: loop)
            .resolver(NameResolver(on: loop))
            .connectTimeout(.seconds(secondsMax))
            .channelInitializer { [url, byteCountMax] channel in
                channel.eventLoop.makeCompletedFuture {
                    let pipeline = channel.pipeline.syncOperations
                    try pipeline.addClientHandlers(for: url, tls)
                    try pipeline.addHandler(NIOHTTPClientResponseAggregator(maxContentLength: byteCountMax))
                    try pipeline.addHandler(AnswerHandler(answer))
                }
            }
            .connect(host: url.address.host, port: url.address.port)
        connection.whenFailure { answer.fail($0) }
        connection.whenSuccess { [head, body] channel in
            answer.futureResult.whenComplete { _ in channel.close(promise: nil) }
            channel.write(HTTPClientRequestPart.head(head), promise: nil)
            if let body { channel.write(HTTPClientRequestPart.body(.byteBuffer(ByteBuffer(bytes: body))), promise: nil) }
            channel.writeAndFlush(HTTPClientRequestPart.end(nil), promise: nil)
        }
        return try await answer.futureResult.get()
    }

    private var head: HTTPRequestHead {
        var fields: HTTPHeaders = ["Host": "\(url.address)", "User-Agent": "rustfs-metadata", "Connection": "close"]
        if let body { fields.add(name: "Content-Length", value: "\(body.count)") }
        for (name, value) in headers { fields.add(name: name, value: value) }
        return HTTPRequestHead(version: .http1_1, method: body == nil ? .GET : .POST, uri: url.target, headers: fields)
    }

    /// BoringSSL's errors have no codes here, and name lines of its sources.
    static func meaning(of error: any Error) -> String {
        if let failure = (error as? NIOConnectionError)?.connectionErrors.first { return "\(failure.error)" }
        if error is NIOHTTPObjectAggregatorError { return "its answer is too long" }
        return "\(error)".contains("CERTIFICATE_VERIFY_FAILED") ? "its certificate is not trusted" : "\(error)"
    }
}

/// Gives the first end of an exchange to whom waits for it; those after it change nothing.
private final class AnswerHandler: ChannelInboundHandler {
    typealias InboundIn = NIOHTTPClientResponseFull

    private let answer: EventLoopPromise<NIOHTTPClientResponseFull>

    init(_ answer: EventLoopPromise<NIOHTTPClientResponseFull>) { self.answer = answer }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) { answer.succeed(unwrapInboundIn(data)) }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { answer.fail(error) }

    func channelInactive(context: ChannelHandlerContext) {
        answer.fail(WebRequest.Failure(description: "the connection was closed"))
        context.fireChannelInactive()
    }
}

extension ChannelPipeline.SynchronousOperations {
    func addClientHandlers(for url: ServiceURL, _ tls: NIOSSLContext?) throws {
        if let tls {
            // An address is no name that a client may ask for; the certificate is compared with it all the same.
            let isAddress = (try? SocketAddress(ipAddress: url.address.host, port: 0)) != nil
            try addHandler(
                NIOSSLClientHandler(context: tls, serverHostname: isAddress ? nil : url.address.host))
        }
        try addHTTPClientHandlers()
    }
}
