package import Addresses
package import NIOCore
package import NIOHTTP1
import NIOPosix
import NIOSSL
package import NameLookup
import SavedFiles
import Synchronization

/// Many requests to one service, with bodies of any size in both directions. Connections are used again.
///
/// Requests go to this service and nowhere else: no redirect is followed.
package final class WebClient: Sendable {
    package typealias Failure = WebFailure

    private struct State {
        var connector: Connector
        /// Also nil while a request checks the file, so that a disk that hangs delays only that one.
        var authorities: AuthorityFile?
        var checkedAt = ContinuousClock.now
    }

    private static let connectTime = TimeAmount.seconds(10)
    private static let authorityAgeMax = Duration.seconds(1)

    package let url: ServiceURL
    private let state: Mutex<State>

    /// - Parameter authorityFile: as that of `WebRequest`, but checked at most once a second. If it becomes unusable, its
    ///   last content stays in use.
    package init(_ url: ServiceURL, authorityFile: String?, policy: OutboundPolicy = .current, lookups: NameLookups? = nil)
        async throws(Failure)
    {
        self.url = url
        let tls = url.isSecure ? try await Self.tlsConfiguration(authorityFile) : nil
        let connector = Connector(
            WebOrigin(url), tls: tls, policy: policy, connectTime: Self.connectTime, lookups: lookups ?? .system)
        var first = State(connector: connector)
        if let authorityFile, case .certificates(let trusted)? = tls?.trustRoots {
            first.authorities = AuthorityFile(authorityFile, certificates: trusted)
        }
        state = Mutex(first)
    }

    /// - Parameters:
    ///   - head: its target and its `Host` are sent as they are. The request has a body if it has a `Content-Length`.
    ///   - body: nil: it is written piece by piece.
    ///   - seconds: that each step of the exchange may take.
    package func begin(_ head: HTTPRequestHead, body: ByteBuffer? = nil, seconds: Int64) async throws(Failure) -> Exchange {
        await followAuthorities()
        let connector = state.withLock { $0.connector }
        return try Exchange(head, body: body, connector: connector, seconds: seconds)
    }

    private func followAuthorities() async {
        let due = state.withLock { state -> AuthorityFile? in
            guard let file = state.authorities, state.checkedAt.duration(to: .now) >= Self.authorityAgeMax else { return nil }
            state.authorities = nil
            return file
        }
        guard let old = due else { return }
        let new = (try? await NIOThreadPool.singleton.runIfActive { old.refreshed() }) ?? old
        let hasChanged = new.certificates != old.certificates
        state.withLock { state in
            let connector = hasChanged ? Connector(state.connector, trusting: new.certificates) : state.connector
            state = State(connector: connector, authorities: new)
        }
    }

    static func tlsConfiguration(_ authorityFile: String?) async throws(Failure) -> TLSConfiguration {
        var configuration = TLSConfiguration.makeClientConfiguration()
        guard let authorityFile else { return configuration }
        do {
            configuration.trustRoots = .certificates(
                try await NIOThreadPool.singleton.runIfActive { try PEMFile.certificates(authorityFile) })
        } catch {
            throw Failure(.other("the CA file '\(authorityFile)' \(error)"), mayHaveArrived: false)
        }
        return configuration
    }
}
