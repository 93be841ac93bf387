package import Logging
package import NIOCore
import NIOPosix
package import NIOSSL
import Synchronization

/// A server of one protocol on the event loops of a group: accepts connections within the limits of its gate, encrypts them, and stops
/// without cutting a response short.
///
/// All methods may be called from any thread.
package final class TCPServer<Part: ServerPart>: Sendable {
    private let host: String
    private let port: Int
    private let tls: TLSConfiguration?
    private let eventLoopGroup: any EventLoopGroup
    private let parts: [ObjectIdentifier: Part]
    private let gate: HTTPConnectionGate
    /// What the next connection is encrypted with; nil: it is plain.
    private let encryption = Mutex<NIOSSLContext?>(nil)
    private let state = Mutex(State.idle)

    private enum State {
        case idle
        case starting
        case listening(any Channel)
        case stopped
    }

    /// - Parameters:
    ///   - port: 0 asks the system for a free one.
    ///   - limits: those of connections, and of the bytes held for all.
    ///   - checkInterval: of the connections' timeouts.
    package init(
        host: String, port: Int, tls: TLSConfiguration?, limits: HTTPServerLimits, checkInterval: Duration,
        eventLoopGroup: any EventLoopGroup, logger: Logger, part: (ServerLoop) -> Part
    ) {
        (self.host, self.port, self.tls, self.eventLoopGroup) = (host, port, tls, eventLoopGroup)
        gate = HTTPConnectionGate(limits: limits)
        var parts: [ObjectIdentifier: Part] = [:]
        for eventLoop in eventLoopGroup.makeIterator() {
            parts[ObjectIdentifier(eventLoop)] = part(
                ServerLoop(eventLoop: eventLoop, checkInterval: TimeAmount(checkInterval), logger: logger))
        }
        self.parts = parts
    }

    /// Binds and begins to accept.
    ///
    /// - Returns: the addresses bound, with the real port where the configured one is 0.
    /// - Throws: `HTTPServerError`.
    package func start() async throws -> [SocketAddress] {
        try state.withLock {
            guard case .idle = $0 else { throw HTTPServerError.alreadyStarted }
            $0 = .starting
        }
        let channel: any Channel
        do {
            if let tls { try renewTLS(tls) }
            channel = try await bootstrap().bind(host: host, port: port).get()
        } catch {
            state.withLock { state in
                if case .starting = state { state = .idle }
            }
            if let error = error as? IOError, error.errnoCode == EADDRINUSE {
                throw HTTPServerError.addressInUse(host: host, port: port)
            }
            throw HTTPServerError.cannotBind(host: host, port: port, reason: "\(error)")
        }
        let isStopped = state.withLock { state -> Bool in
            if case .stopped = state { return true }
            state = .listening(channel)
            return false
        }
        guard !isStopped else {
            // `stop` came while the address was being bound and found nothing to close.
            try? await channel.close()
            throw HTTPServerError.alreadyStarted
        }
        return channel.localAddress.map { [$0] } ?? []
    }

    /// A draining server still accepts and answers everything, but asks clients to reconnect: HTTP clients with every response,
    /// and gRPC clients at every call of this method.
    package func setDraining(_ isDraining: Bool) { for part in parts.values { part.loop.setDraining(isDraining) } }

    /// Accepts no more connections, has the others end when their requests are answered, and cuts off what is left after `grace`.
    /// Returns when no connection is open. A second call only waits.
    package func stop(gracefully grace: Duration) async {
        let previous = state.withLock { state -> State in
            defer { state = .stopped }
            return state
        }
        if case .listening(let channel) = previous {
            try? await channel.close()
        }
        let loops = parts.values.map(\.loop)
        let drained = loops.map { $0.stop() }
        let timers = loops.map { loop in
            loop.eventLoop.scheduleTask(in: TimeAmount(grace)) { loop.cutOff() }
        }
        for future in drained {
            try? await future.get()
        }
        for timer in timers {
            timer.cancel()
        }
    }

    /// Shows the certificates of this configuration to those who connect from now on; open connections go on as they are.
    /// - Precondition: the server was made with TLS.
    package func renewTLS(_ tls: TLSConfiguration) throws {
        precondition(self.tls != nil, "a server without TLS has no certificates")
        var tls = tls
        tls.applicationProtocols = [Part.applicationProtocol]
        let context = try NIOSSLContext(configuration: tls)
        encryption.withLock { $0 = context }
    }

    /// Counters since the server was made, all loops together.
    package var statistics: Part.Statistics {
        var connections = ConnectionStatistics()
        connections.heldByteCount = gate.heldByteCount
        for part in parts.values { part.loop.counters.add(to: &connections) }
        var statistics = Part.Statistics(connections: connections)
        for part in parts.values { part.add(to: &statistics) }
        return statistics
    }

    private func bootstrap() -> ServerBootstrap {
        ServerBootstrap(group: eventLoopGroup)
            .serverChannelOption(.backlog, value: 1024)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .serverChannelOption(.maxMessagesPerRead, value: UInt(AcceptThrottle.batchCount))
            .serverChannelInitializer { [gate] channel in
                channel.eventLoop.makeCompletedFuture {
                    let socketCountMax = HTTPConnectionGate.socketCountMax(gate.limits.connectionCountMax)
                    try channel.pipeline.syncOperations.addHandler(AcceptThrottle(socketCountMax: socketCountMax))
                    // Out of descriptors: accepting pauses for a second instead of failing.
                    try channel.pipeline.syncOperations.addHandler(AcceptBackoffHandler())
                }
            }
            .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
            // Until `HTTPPlace.noteRead` raises them.
            .childChannelOption(.maxMessagesPerRead, value: 1)
            .childChannelOption(
                .recvAllocator, value: AdaptiveRecvByteBufferAllocator(minimum: 2048, initial: 4096, maximum: 32 << 10)
            )
            // The system would take megabytes at once, and a slow reader would seem to stand still for as long as it reads them.
            .childChannelOption(.tcpOption(.init(rawValue: TCP_NOTSENT_LOWAT)), value: 256 << 10)
            .childChannelOption(.writeBufferWaterMark, value: .init(low: 64 << 10, high: 128 << 10))
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture { try self.admit(channel) }
            }
    }

    /// On the event loop of the new connection. What it throws closes the connection.
    private func admit(_ channel: any Channel) throws {
        guard let part = parts[ObjectIdentifier(channel.eventLoop)] else {
            preconditionFailure("a connection lives on a loop of the server's group")
        }
        // A connection that was reset while it waited has no address, but its requests can still be read. Policies need the address.
        // From here on the channel remembers it, whereas a handler's context would ask the kernel again.
        guard !part.loop.isStopping, channel.remoteAddress != nil else { throw TurnedAway() }
        guard let place = gate.admit(channel) else {
            part.loop.counters.connectionsRefused.increment()
            throw TurnedAway()
        }
        if place.isRefused { part.loop.countRefusal(of: place.client, at: channel.remoteAddress, limits: gate.limits) }
        let tls = encryption.withLock { $0 }.map { NIOSSLServerHandler(context: $0) }
        try part.loop.insert(channel) { try part.connect(channel, tls: tls, place: place) }
    }
}

/// Closes a connection that has only just come.
package struct TurnedAway: Error {
    package init() {}
}
