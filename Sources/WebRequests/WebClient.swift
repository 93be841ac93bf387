package import Addresses
package import NIOCore
package import NIOHTTP1
import NIOPosix
import NIOSSL
import NameLookup
import Synchronization

/// Many requests to one service, with bodies of any size in both directions. Connections are used again.
package final class WebClient: Sendable {
    package typealias Failure = WebRequest.Failure

    /// More than this are closed when their answer has ended.
    private static let idleCountMax = 64
    /// Below the time after which servers commonly close a connection.
    private static let idleDurationMax = Duration.seconds(4)

    package let url: ServiceURL
    private let tls: NIOSSLContext?
    private let idle = Mutex<[(connection: Connection, since: ContinuousClock.Instant)]>([])

    /// - Parameter authorityFile: as that of `WebRequest`, but read once.
    package init(_ url: ServiceURL, authorityFile: String?) async throws(Failure) {
        self.url = url
        do { tls = url.isSecure ? try await WebRequest.tlsContext(authorityFile) : nil } catch { throw Failure(error) }
    }

    deinit { idle.withLock { for each in $0 { each.connection.channel.close(promise: nil) } } }

    /// - Parameter seconds: that each step of the exchange may take.
    package func begin(_ head: HTTPRequestHead, seconds: Int64) async throws(Failure) -> Exchange {
        let connection: Connection
        do { connection = try await connect() } catch { throw Failure(error) }
        connection.channel.write(HTTPClientRequestPart.head(head), promise: nil)
        return Exchange(client: self, connection: connection, seconds: seconds)
    }

    private func connect() async throws -> Connection {
        while let (connection, since) = idle.withLock({ $0.popLast() }) {
            if connection.channel.isActive, since.duration(to: .now) < Self.idleDurationMax { return connection }
            connection.channel.close(promise: nil)
        }
        let loop = MultiThreadedEventLoopGroup.singleton.any()
        return try await ClientBootstrap(group: loop)
            .resolver(NameResolver(on: loop))
            .connect(host: url.address.host, port: url.address.port) { [url, tls] channel in
                channel.eventLoop.makeCompletedFuture {
                    let parts = PartQueue()
                    try channel.pipeline.syncOperations.addClientHandlers(for: url, tls)
                    try channel.pipeline.syncOperations.addHandler(parts)
                    return Connection(channel: channel, parts: NIOLoopBound(parts, eventLoop: channel.eventLoop))
                }
            }
    }

    /// A request and its answer, for one task at a time. If it is released before the answer's end, its connection is closed.
    package final class Exchange: Sendable {
        private let client: WebClient
        private let connection: Connection
        private let seconds: Int64
        private let state = Mutex((keepsAlive: false, hasEnded: false))

        fileprivate init(client: WebClient, connection: Connection, seconds: Int64) {
            (self.client, self.connection, self.seconds) = (client, connection, seconds)
        }

        deinit { if !state.withLock({ $0.hasEnded }) { connection.channel.close(promise: nil) } }

        /// Returns when the system has taken the bytes.
        package func write(_ bytes: ByteBuffer) async throws(Failure) {
            try await inTime(connection.channel.writeAndFlush(HTTPClientRequestPart.body(.byteBuffer(bytes))))
        }

        /// Ends the request.
        package func answer() async throws(Failure) -> HTTPResponseHead {
            connection.channel.writeAndFlush(HTTPClientRequestPart.end(nil), promise: nil)
            guard case .head(let head) = try await nextPart() else { throw Failure(description: "its answer has no head") }
            state.withLock { $0.keepsAlive = head.isKeepAlive }
            return head
        }

        /// The next bytes of the answer's body; nil at its end.
        package func read() async throws(Failure) -> ByteBuffer? {
            if state.withLock({ $0.hasEnded }) { return nil }
            if case .body(let bytes) = try await nextPart() { return bytes }
            state.withLock { $0.hasEnded = true }
            let keepsAlive = state.withLock { $0.keepsAlive }
            client.idle.withLock { idle in
                guard keepsAlive, idle.count < WebClient.idleCountMax else { return connection.channel.close(promise: nil) }
                idle.append((connection, .now))
            }
            return nil
        }

        private func nextPart() async throws(Failure) -> HTTPClientResponsePart {
            try await inTime(
                connection.channel.eventLoop.flatSubmit { [connection] in connection.parts.value.next(connection.channel) })
        }

        private func inTime<Value: Sendable>(_ step: EventLoopFuture<Value>) async throws(Failure) -> Value {
            let timer = step.eventLoop.scheduleTask(in: .seconds(seconds)) { [connection] in
                connection.channel.pipeline.fireErrorCaught(Failure(description: "no answer in time"))
            }
            defer { timer.cancel() }
            do { return try await step.get() } catch { throw Failure(error) }
        }
    }
}

extension WebRequest.Failure {
    fileprivate init(_ error: any Error) { self.init(description: WebRequest.meaning(of: error)) }
}

private struct Connection: Sendable {
    let channel: any Channel
    let parts: NIOLoopBound<PartQueue>
}

/// Holds what has come until it is asked for, and reads no more from the socket meanwhile.
private final class PartQueue: ChannelDuplexHandler {
    typealias InboundIn = HTTPClientResponsePart
    typealias OutboundIn = HTTPClientRequestPart

    private var parts = CircularBuffer<HTTPClientResponsePart>()
    private var waiting: EventLoopPromise<HTTPClientResponsePart>?
    private var failure: (any Error)?

    func next(_ channel: any Channel) -> EventLoopFuture<HTTPClientResponsePart> {
        defer { channel.read() }
        if let part = parts.popFirst() { return channel.eventLoop.makeSucceededFuture(part) }
        if let failure { return channel.eventLoop.makeFailedFuture(failure) }
        let promise = channel.eventLoop.makePromise(of: HTTPClientResponsePart.self)
        waiting = promise
        return promise.futureResult
    }

    func read(context: ChannelHandlerContext) { if parts.isEmpty { context.read() } }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        if let promise = waiting.take() { promise.succeed(unwrapInboundIn(data)) } else { parts.append(unwrapInboundIn(data)) }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        end(error)
        context.close(promise: nil)
    }

    func channelInactive(context: ChannelHandlerContext) { end(WebRequest.Failure(description: "the connection was closed")) }

    private func end(_ error: any Error) {
        failure = failure ?? error
        waiting.take()?.fail(error)
    }
}
