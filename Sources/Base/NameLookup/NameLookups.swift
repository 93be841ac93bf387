import Dispatch
import Glibc
package import NIOCore
import Synchronization

/// Looks host names up so that a slow name delays no other.
///
/// `getaddrinfo` blocks and cannot be cancelled, and NIO's own resolver runs all lookups of an event loop on one serial queue. Here each
/// name has its own thread while it is being looked up, and everybody who asks meanwhile shares that lookup. So there are never more
/// threads than names, however often a dead one is dialled.
package final class NameLookups: Sendable {
    package typealias Outcome = Result<[SocketAddress], NameLookupError>

    /// Asks the system's resolver.
    package static let system = NameLookups(lookUp: askSystem)

    /// How long the answer of a slow lookup is used again. Whoever asked has probably timed out, and will ask again soon.
    private static let keptDuration = Duration.seconds(10)

    struct Name: Hashable {
        var host: String
        var port: Int
    }

    private struct State {
        /// A name is here for as long as its lookup runs, even if nobody waits any more.
        var waiting: [Name: [ObjectIdentifier: @Sendable (Outcome) -> Void]] = [:]
        var kept: [Name: (addresses: [SocketAddress], until: ContinuousClock.Instant)] = [:]
    }

    private let slowDuration: Duration
    private let lookUp: @Sendable (_ host: String, _ port: Int) -> Outcome
    private let state = Mutex(State())

    /// - Parameters:
    ///   - slowDuration: a lookup that takes this long is slow.
    ///   - lookUp: may block.
    package init(slowDuration: Duration = .seconds(1), lookUp: @escaping @Sendable (_ host: String, _ port: Int) -> Outcome) {
        self.slowDuration = slowDuration
        self.lookUp = lookUp
    }

    /// - Parameter answer: is called under the lock, and so never after `forget` has returned. It must not block.
    func ask(_ name: Name, for asker: ObjectIdentifier, answer: @escaping @Sendable (Outcome) -> Void) {
        let isFirst = state.withLock { state in
            if let kept = state.kept[name], kept.until > .now {
                answer(.success(kept.addresses))
                return false
            }
            let isFirst = state.waiting[name] == nil
            state.waiting[name, default: [:]][asker] = answer
            return isFirst
        }
        // A private queue gets a thread even when all of Dispatch's other threads are blocked.
        if isFirst { DispatchQueue(label: "name-lookup").async { self.run(name) } }
    }

    func forget(_ asker: ObjectIdentifier, of name: Name) {
        state.withLock { _ = $0.waiting[name]?.removeValue(forKey: asker) }
    }

    private func run(_ name: Name) {
        let begin = ContinuousClock.now
        let outcome = lookUp(name.host, name.port)
        let end = ContinuousClock.now
        state.withLock { state in
            state.kept = state.kept.filter { $0.value.until > end }
            if case .success(let addresses) = outcome, end - begin >= slowDuration {
                state.kept[name] = (addresses, end + Self.keptDuration)
            }
            for answer in (state.waiting.removeValue(forKey: name) ?? [:]).values { answer(outcome) }
        }
    }

    private static func askSystem(_ host: String, _ port: Int) -> Outcome {
        // The list is the C library's until it is freed, and each address in it has the type that its family says.
        var hints = unsafe addrinfo()
        unsafe hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        var list: UnsafeMutablePointer<addrinfo>?
        let code = unsafe getaddrinfo(host, String(port), &hints, &list)
        guard code == 0 else {
            return .failure(NameLookupError(host: host, reason: unsafe String(cString: gai_strerror(code))))
        }
        defer { unsafe freeaddrinfo(list) }
        var addresses: [SocketAddress] = []
        var next = unsafe list
        while let entry = unsafe next?.pointee {
            let (family, address) = unsafe (entry.ai_family, UnsafeRawPointer(entry.ai_addr))
            if family == AF_INET, let found = unsafe address?.load(as: sockaddr_in.self) {
                addresses.append(SocketAddress(found, host: host))
            } else if family == AF_INET6, let found = unsafe address?.load(as: sockaddr_in6.self) {
                addresses.append(SocketAddress(found, host: host))
            }
            unsafe next = entry.ai_next
        }
        return .success(addresses)
    }
}

/// Why a name has no addresses.
package struct NameLookupError: Error, Equatable, CustomStringConvertible {
    package let host: String
    package let reason: String

    package init(host: String, reason: String) {
        self.host = host
        self.reason = reason
    }

    package var description: String { "the name \(host) cannot be resolved: \(reason)" }
}
