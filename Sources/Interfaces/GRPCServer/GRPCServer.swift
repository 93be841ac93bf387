package import HTTP1Server
package import Logging
package import NIOCore
package import NIOSSL
import RequestLog

/// A gRPC server: turns the streams of connections into calls for the handlers of its services.
///
/// A unary call needs no task (see `GRPCReply`). A streaming one runs as one task on its connection's event loop.
package typealias GRPCServer = TCPServer<GRPCServerPart>

extension TCPServer<GRPCServerPart> {
    package convenience init(
        configuration: GRPCServerConfiguration, services: [GRPCService], eventLoopGroup: any EventLoopGroup, logger: Logger
    ) {
        var methods: [String: GRPCMethod] = [:]
        for service in services {
            for (name, var method) in service.methods {
                // The standard health service has a `Watch`, too.
                method.name = service.name.hasPrefix("grpc.") ? "\(service.name)/\(name)" : name
                methods["/\(service.name)/\(name)"] = method
            }
        }
        self.init(
            host: configuration.host, port: configuration.port, tls: configuration.tls, limits: configuration.limits.gate,
            checkInterval: configuration.timeouts.checkInterval, eventLoopGroup: eventLoopGroup, logger: logger
        ) { GRPCServerPart(loop: $0, methods: methods, configuration: configuration) }
    }
}

/// What the gRPC connections of one event loop share.
///
/// `@unchecked Sendable`: everything mutable is touched on the event loop only, where the connections are.
package final class GRPCServerPart: ServerPart, @unchecked Sendable {
    package static let applicationProtocol = "h2"

    package let loop: ServerLoop
    /// By their paths.
    let methods: [String: ServedMethod]
    let limits: GRPCServerLimits
    let timeouts: GRPCServerTimeouts
    let requests: RequestHub
    let counters = GRPCServerCounters()

    private var pausedWriters: [GRPCStream.Writer] = []
    private var lastPause = NIODeadline.now()

    package init(loop: ServerLoop, methods: [String: GRPCMethod], configuration: GRPCServerConfiguration) {
        self.loop = loop
        self.methods = methods.mapValues(ServedMethod.init)
        limits = configuration.limits
        timeouts = configuration.timeouts
        requests = configuration.requests
    }

    package func connect(
        _ channel: any Channel, tls: NIOSSLServerHandler?, place: HTTPPlace
    ) throws -> any ServedConnection {
        let connection = GRPCConnection(server: self, isSecure: tls != nil, place: place)
        // There is no call yet that could be refused. The connection leaves its place.
        guard !place.isRefused else { throw TurnedAway() }
        try channel.pipeline.syncOperations.addHandler(OutputPacker())
        if let tls { try channel.pipeline.syncOperations.addHandlers(tls, TLSFlushLimit()) }
        try channel.pipeline.syncOperations.addHandler(connection)
        return connection
    }

    package func add(to statistics: inout GRPCServerStatistics) { counters.add(to: &statistics) }

    /// Lets the writer of a stream, or other long work, go on.
    ///
    /// An event loop runs its tasks as long as there are any, and the writer for a fast client always makes another. So now and then all
    /// writers pause, and the loop looks at its sockets.
    func resume(_ writer: GRPCStream.Writer) {
        guard !pausedWriters.isEmpty || .now() - lastPause >= .milliseconds(5) else {
            writer.resume(returning: .success(()))
            return
        }
        pausedWriters.append(writer)
        guard pausedWriters.count == 1 else { return }
        // The first timer may be due before the tasks that are already queued have run.
        loop.eventLoop.scheduleTask(in: .microseconds(50)) {
            _ = self.loop.eventLoop.scheduleTask(in: .microseconds(150)) { self.endPause() }
        }
    }

    private func endPause() {
        lastPause = .now()
        for writer in exchange(&pausedWriters, with: []) { writer.resume(returning: .success(())) }
    }
}
