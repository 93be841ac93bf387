package import Logging
package import NIOCore
package import NIOSSL

/// An HTTP/1.1 server: turns connections into requests for a handler.
///
/// A request runs as one task on its connection's event loop (see `HTTPConnection`), so it never changes threads unless its handler
/// makes it.
package typealias HTTPServer = TCPServer<HTTPServerPart>

extension TCPServer<HTTPServerPart> {
    package convenience init(
        configuration: HTTPServerConfiguration, handler: any HTTPRequestHandler, eventLoopGroup: any EventLoopGroup,
        logger: Logger
    ) {
        self.init(
            host: configuration.host, port: configuration.port, tls: configuration.tls, limits: configuration.limits,
            checkInterval: configuration.timeouts.checkInterval, eventLoopGroup: eventLoopGroup, logger: logger
        ) { HTTPServerPart(loop: $0, handler: handler, configuration: configuration) }
    }
}

/// What the HTTP connections of one event loop share.
///
/// `@unchecked Sendable`: `date` is touched on the event loop only, where the connections are.
package final class HTTPServerPart: ServerPart, @unchecked Sendable {
    package static let applicationProtocol = "http/1.1"

    package let loop: ServerLoop
    let handler: any HTTPRequestHandler
    let limits: HTTPServerLimits
    let timeouts: HTTPServerTimeouts
    let counters = HTTPServerCounters()
    var date = HTTPDateHeader()

    init(loop: ServerLoop, handler: any HTTPRequestHandler, configuration: HTTPServerConfiguration) {
        self.loop = loop
        self.handler = handler
        limits = configuration.limits
        timeouts = configuration.timeouts
    }

    package func connect(
        _ channel: any Channel, tls: NIOSSLServerHandler?, place: HTTPPlace
    ) throws -> any ServedConnection {
        let input = HTTPByteGuard(limits: limits, counters: counters, place: place)
        let connection = HTTPConnection(server: self, input: input, isSecure: tls != nil, place: place)
        // It reads when it wants to.
        try channel.syncOptions?.setOption(.autoRead, value: false)
        input.lacksPacker = tls != nil
        if let tls { try channel.pipeline.syncOperations.addHandlers(PlainTextAnswer(), tls, TLSFlushLimit()) }
        try channel.pipeline.syncOperations.addHandlers(input, connection)
        return connection
    }

    package func add(to statistics: inout HTTPServerStatistics) { counters.add(to: &statistics) }
}
