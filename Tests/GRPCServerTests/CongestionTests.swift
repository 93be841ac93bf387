import GRPCServer
import HTTP1Server
import Logging
import NIOCore
import NIOPosix
import NIOSSL
import SwiftProtobuf
import Synchronization
import Testing

@Suite(.timeLimit(.minutes(1)))
struct CongestionTests {
    @Test("Headers stay ahead of their data when the socket drains between a response and its flush")
    func headersComeFirst() async throws {
        let accepted = AcceptedChannel()
        let method = GRPCMethod.unary { (text: Text, context: GRPCContext) in
            GRPCReply<Text>.promised { promise in
                context.peer.eventLoop.execute { accepted.whileUnwritable { promise.complete { .now(text) } } }
            }
        }
        let configuration = GRPCServerConfiguration(host: "127.0.0.1", port: 0)
        let server = TCPServer<WatchedPart>(
            host: configuration.host, port: 0, tls: nil, limits: HTTPServerLimits(), checkInterval: .seconds(1),
            eventLoopGroup: MultiThreadedEventLoopGroup.singleton, logger: Logger(label: "test")
        ) {
            WatchedPart(GRPCServerPart(loop: $0, methods: ["/test.Test/Echo": method], configuration: configuration), accepted)
        }
        let addresses = try await server.start()
        let client = try await TestClient(port: try #require(addresses.first?.port))
        let answer = try await client.call("/test.Test/Echo", "hello")
        await server.stop(gracefully: .zero)
        #expect(accepted.writability.withLock { $0 } == [false, true])
        #expect(answer.status == 0)
        #expect(try answer.texts == ["hello"])
    }
}

private final class AcceptedChannel: Sendable {
    let channel = Mutex<(any Channel)?>(nil)
    let writability = Mutex<[Bool]>([])

    /// Fills and drains the channel behind the back of the connection's handler.
    func whileUnwritable(_ body: () -> Void) {
        guard let channel = channel.withLock({ $0 }) else { return body() }
        try? channel.syncOptions?.setOption(.writeBufferWaterMark, value: .init(low: 512, high: 1024))
        // A frame of an unknown type, which the client ignores.
        let below = try? channel.pipeline.syncOperations.context(handlerType: OutputPacker.self)
        below?.write(NIOAny(ByteBuffer(bytes: [0, 8, 0, 0xEE] + [UInt8](repeating: 0, count: 5 + 2048))), promise: nil)
        writability.withLock { $0.append(channel.isWritable) }
        body()
        below?.flush()
        writability.withLock { $0.append(channel.isWritable) }
    }
}

/// Serves gRPC, and shows the test the server's end of the connection.
private final class WatchedPart: ServerPart {
    static let applicationProtocol = GRPCServerPart.applicationProtocol

    private let part: GRPCServerPart
    private let accepted: AcceptedChannel

    init(_ part: GRPCServerPart, _ accepted: AcceptedChannel) { (self.part, self.accepted) = (part, accepted) }

    var loop: ServerLoop { part.loop }

    func connect(_ channel: any Channel, tls: NIOSSLServerHandler?, place: HTTPPlace) throws -> any ServedConnection {
        accepted.channel.withLock { $0 = channel }
        return try part.connect(channel, tls: tls, place: place)
    }

    func add(to statistics: inout GRPCServerStatistics) { part.add(to: &statistics) }
}
