package import NIOCore
import NIOPosix
import Synchronization

/// `NameLookups` as a resolver for `ClientBootstrap`. Each attempt to connect needs a new one.
package final class NameResolver: Resolver, Sendable {
    private let loop: any EventLoop
    private let lookups: NameLookups
    /// One lookup answers both the A and the AAAA query.
    private let query = Mutex<(name: NameLookups.Name, addresses: EventLoopPromise<[SocketAddress]>)?>(nil)

    /// - Parameter loop: that of the bootstrap.
    package init(on loop: any EventLoop, lookups: NameLookups = .system) {
        self.loop = loop
        self.lookups = lookups
    }

    package func initiateAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> {
        addresses(host, port).map { $0.filter { $0.protocol == .inet } }
    }

    package func initiateAAAAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> {
        addresses(host, port).map { $0.filter { $0.protocol == .inet6 } }
    }

    /// The lookup goes on, but no longer touches the event loop, which may be shut down before it ends.
    package func cancelQueries() {
        guard let (name, addresses) = query.withLock({ $0 }) else { return }
        lookups.forget(ObjectIdentifier(self), of: name)
        addresses.fail(NameLookupError(host: name.host, reason: "the lookup timed out"))
    }

    private func addresses(_ host: String, _ port: Int) -> EventLoopFuture<[SocketAddress]> {
        query.withLock { query in
            if let query { return query.addresses.futureResult }
            let (name, promise) = (NameLookups.Name(host: host, port: port), loop.makePromise(of: [SocketAddress].self))
            query = (name, promise)
            // The closure keeps this resolver, so that no other one gets its identifier meanwhile.
            lookups.ask(name, for: ObjectIdentifier(self)) { [self] outcome in
                loop.execute { promise.completeWith(outcome.mapError { $0 }) }
            }
            return promise.futureResult
        }
    }
}
