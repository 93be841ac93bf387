import Addresses
import AsyncHTTPClient
import ConnectionFailures
import NIOCore
import NIOHTTP1
import NIOPosix
import NIOSSL
import NameLookup
import Synchronization

/// Gets requests to a service: looks its name up, and tries its addresses in turn.
///
/// The library would look names up on a queue that all connections of an event loop share, where a slow name delays all others.
final class Connector: Sendable {
    /// Where one request has gone.
    final class Attempt: Sendable { fileprivate let ipAddress = Mutex<String?>(nil) }

    /// For so long the requests of a busy client go to the same address without another lookup.
    private static let lookupAgeMax = Duration.seconds(10)
    private static let history = Mutex(AddressHistory())

    let origin: WebOrigin
    private let proxy: ProxyURL?
    private let tls: TLSConfiguration?
    private let connectTime: TimeAmount
    private let lookups: NameLookups
    private let current = Mutex<(pool: ConnectionPool, lookedUpAt: ContinuousClock.Instant)?>(nil)

    init(_ origin: WebOrigin, tls: TLSConfiguration?, policy: OutboundPolicy, connectTime: TimeAmount, lookups: NameLookups) {
        var tls = tls
        tls?.minimumTLSVersion = policy.allowsLegacyTLS(to: origin.address) ? .tlsv1 : .tlsv12
        (self.origin, self.tls, self.connectTime, self.lookups) = (origin, tls, connectTime, lookups)
        proxy = policy.proxy(for: origin.address)
    }

    /// Shares no connection with `other`, so that a removed authority admits no further request.
    init(_ other: Connector, trusting authorities: [NIOSSLCertificate]) {
        var tls = other.tls
        tls?.trustRoots = .certificates(authorities)
        (self.origin, self.tls, self.connectTime, self.lookups) = (other.origin, tls, other.connectTime, other.lookups)
        proxy = other.proxy
    }

    /// A proxy looks up the service's name itself.
    private var nextHop: NetworkAddress { proxy?.address ?? origin.address }

    /// Makes later requests prefer the other addresses. This request may have arrived, so it is not for us to repeat it.
    func leaveAddress(of attempt: Attempt) {
        guard let address = attempt.ipAddress.withLock({ $0 }) else { return }
        Self.history.withLock { $0.note(address, of: nextHop, hasAnswered: false) }
        current.withLock { if $0?.pool.ipAddress == address { $0?.lookedUpAt = .now - Self.lookupAgeMax } }
    }

    /// - Returns: also the pool, which must be kept until the body has been read.
    func execute(_ request: HTTPClientRequest, _ attempt: Attempt) async throws(WebFailure) -> (
        HTTPClientResponse, ConnectionPool
    ) {
        do { return try await tryAddresses(request, attempt) } catch {
            var failure = error
            failure.proxy = proxy?.description
            throw failure
        }
    }

    private func tryAddresses(_ request: HTTPClientRequest, _ attempt: Attempt) async throws(WebFailure) -> (
        HTTPClientResponse, ConnectionPool
    ) {
        var failure = WebFailure(.connection(.unreachable("its name resolves to no address")), mayHaveArrived: false)
        var tried: String?
        if let (pool, lookedUpAt) = current.withLock({ $0 }), lookedUpAt.duration(to: .now) < Self.lookupAgeMax {
            attempt.ipAddress.withLock { $0 = pool.ipAddress }
            do { return (try await Self.execute(request, in: pool), pool) } catch {
                if !Task.isCancelled { leaveAddress(of: attempt) }
                guard Self.leavesOtherAddresses(error) else { throw error }
                (failure, tried) = (error, pool.ipAddress)
            }
        }
        let addresses = try await addresses().filter { $0 != tried }
        for address in addresses {
            let pool = try pool(for: address, isLast: address == addresses.last)
            attempt.ipAddress.withLock { $0 = address }
            do {
                let response = try await Self.execute(request, in: pool)
                Self.history.withLock { $0.note(address, of: nextHop, hasAnswered: true) }
                return (response, pool)
            } catch {
                if !Task.isCancelled { leaveAddress(of: attempt) }
                guard Self.leavesOtherAddresses(error) else { throw error }
                failure = error
            }
        }
        throw failure
    }

    /// A server may close an idle connection just as a request is written to it. One that only reads is sent once more then.
    private static func execute(
        _ request: HTTPClientRequest, in pool: ConnectionPool
    ) async throws(WebFailure) -> HTTPClientResponse {
        let mayRepeat = pool.hasConnected && request.body == nil && (request.method == .GET || request.method == .HEAD)
        do { return try await pool.execute(request) } catch {
            guard mayRepeat, error.cause == .connection(.closed) else { throw error }
            return try await pool.execute(request)
        }
    }

    private static func leavesOtherAddresses(_ failure: WebFailure) -> Bool {
        switch failure.cause {
        case .timedOut, .connection(.refused), .connection(.unreachable), .connection(.system):
            !failure.mayHaveArrived && !Task.isCancelled
        default: false
        }
    }

    private func pool(for address: String, isLast: Bool) throws(WebFailure) -> ConnectionPool {
        // An address that stays silent must leave time for the next.
        let time = isLast ? connectTime : .nanoseconds(connectTime.nanoseconds / 2)
        do {
            return try current.withLock { current in
                let kept = current?.pool.ipAddress == address ? current?.pool : nil
                let pool = try kept ?? ConnectionPool(origin, proxy: proxy, ipAddress: address, tls: tls, connectTime: time)
                current = (pool, .now)
                return pool
            }
        } catch { throw WebFailure(error, hasConnected: false) }
    }

    /// In the order in which to try them: IPv6 and IPv4 take turns (RFC 8305, section 4).
    private func addresses() async throws(WebFailure) -> [String] {
        let (host, port) = (nextHop.host, nextHop.port)
        if host.contains(":") || (try? SocketAddress(ipAddress: host, port: port)) != nil { return [host] }
        let resolver = NameResolver(on: MultiThreadedEventLoopGroup.singleton.any(), lookups: lookups)
        let query = resolver.initiateAAAAQuery(host: host, port: port).and(resolver.initiateAQuery(host: host, port: port))
        let found: ([SocketAddress], [SocketAddress])
        do {
            found = try await withTaskCancellationHandler {
                try await query.get()
            } onCancel: {
                resolver.cancelQueries()
            }
        } catch { throw WebFailure(error, hasConnected: false) }
        let turns = (0..<max(found.0.count, found.1.count)).flatMap {
            found.0.dropFirst($0).prefix(1) + found.1.dropFirst($0).prefix(1)
        }
        let all = turns.compactMap(Self.text)
        return Self.history.withLock { $0.ordered(all, of: nextHop) }
    }

    /// `ipAddress` lacks the zone, without which a link-local address cannot be reached.
    private static func text(_ address: SocketAddress) -> String? {
        guard address.protocol == .inet6 else { return address.ipAddress }
        // A `sockaddr_in6` ends with `sin6_scope_id`. To name that field would take an import of NIO's private C module.
        let zone = unsafe address.withSockAddr { pointer, size in
            unsafe UnsafeRawPointer(pointer).loadUnaligned(fromByteOffset: size - 4, as: UInt32.self)
        }
        return address.ipAddress.map { zone == 0 ? $0 : "\($0)%\(zone)" }
    }
}
