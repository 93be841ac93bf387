package import Addresses
import NIOCore
package import NIOHTTP1
package import NIOSSL
package import NameLookup
import Synchronization

/// One small request to another service, by a connection of its own, so that it is never sent twice. Redirects are not followed.
package struct WebRequest: Sendable {
    /// Keeps connections for many requests with the same settings, which must be safe to repeat.
    package final class Connections: Sendable {
        fileprivate let connectors = Mutex<[String: Connector]>([:])

        package init() {}
    }

    private let origin: WebOrigin
    private let target: String
    /// Nil: POST if there is a body, else GET.
    package var method: HTTPMethod?
    /// Besides those that every request has.
    package var headers: [(name: String, value: String)] = []
    package var body: [UInt8]?
    /// PEM: whose certificates to trust; nil: those that the system does. It is read for each request, so that a new file needs no
    /// restart.
    package var authorityFile: String?
    /// In place of `authorityFile`.
    package var tls: TLSConfiguration?
    /// For all of it, from the look-up of the name to the last byte of the answer.
    package var secondsMax: Int64 = 5
    /// Of those, for a connection. Nil: all.
    package var connectSecondsMax: Int64?
    /// Of the answer's body.
    package var byteCountMax = 256 << 10
    package var lookups = NameLookups.system
    package var policy = OutboundPolicy.current
    /// In place of a connection of its own.
    package var connections: Connections?

    package init(_ url: ServiceURL) { self.init(WebOrigin(url), target: url.target) }

    /// - Parameter target: a path and its query.
    package init(_ origin: WebOrigin, target: String) { (self.origin, self.target) = (origin, target) }

    package struct Answer: Sendable {
        package var status: Int
        package var body: [UInt8]
    }

    package func send() async throws(WebFailure) -> Answer {
        let exchange = try await begin()
        let timer = exchange.startTimer()
        defer { timer.cancel() }
        return try await answer(after: exchange.answer(), of: exchange)
    }

    /// Reads the rest of a small answer.
    package func answer(after head: HTTPResponseHead, of exchange: WebClient.Exchange) async throws(WebFailure) -> Answer {
        Answer(status: Int(head.status.code), body: try await body(after: head, of: exchange))
    }

    /// For large bodies, which the caller writes or reads piece by piece. `secondsMax` then applies to each step.
    package func begin() async throws(WebFailure) -> WebClient.Exchange {
        var tls = tls
        if origin.isSecure, tls == nil { tls = try await WebClient.tlsConfiguration(authorityFile) }
        var connector = Connector(
            origin, tls: tls, policy: policy, connectTime: .seconds(connectSecondsMax ?? secondsMax), lookups: lookups)
        connections?.connectors.withLock { kept in
            connector = kept[origin.hostHeader] ?? connector
            kept[origin.hostHeader] = connector
        }
        var fields: HTTPHeaders = ["Host": origin.hostHeader, "User-Agent": "rustfs-metadata"]
        if connections == nil { fields.add(name: "Connection", value: "close") }
        for (name, value) in headers { fields.add(name: name, value: value) }
        let head = HTTPRequestHead(
            version: .http1_1, method: method ?? (body == nil ? .GET : .POST), uri: target, headers: fields)
        return try WebClient.Exchange(head, body: body.map { ByteBuffer(bytes: $0) }, connector: connector, seconds: secondsMax)
    }

    private func body(after head: HTTPResponseHead, of exchange: WebClient.Exchange) async throws(WebFailure) -> [UInt8] {
        let tooLong = WebFailure(.other("its response is too long"), mayHaveArrived: true)
        if let length = head.headers.first(name: "Content-Length").flatMap({ Int($0) }), length > byteCountMax { throw tooLong }
        var all: [UInt8] = []
        while let bytes = try await exchange.read() {
            guard all.count + bytes.readableBytes <= byteCountMax else { throw tooLong }
            all += bytes.readableBytesView
        }
        return all
    }
}
