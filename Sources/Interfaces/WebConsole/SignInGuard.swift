import Addresses
import AdminAPI
import Authorization
import HTTP1Server
import Logging
import NIOCore
import NIOHTTP1
import Synchronization
import Telemetry

/// Applies the `SignInThrottle` to requests, and tells the log and the metrics of it. Any thread.
final class SignInGuard: Sendable {
    typealias Client = SignInThrottle<ClientAddress>.Client

    private struct State {
        var throttle = SignInThrottle<ClientAddress>()
        var gate = LogGate<ClientAddress>()
        var counts = ["accepted": 0, "refused": 0, "throttled": 0]
    }

    private let state = Mutex(State())
    private let logger: Logger
    private let audit: AuditLog

    init(logger: Logger, audit: AuditLog) { (self.logger, self.audit) = (logger, audit) }

    /// Sign-ins by key, by their outcome.
    var counts: [String: Int] { state.withLock { $0.counts } }

    /// - Throws: `TooManySignIns`, without a look at the secret key; what `signIn` throws.
    func attempt(
        _ accessKey: String, isKnownBrowser: Bool, from remote: SocketAddress?,
        _ signIn: () async throws(AdminError) -> HTTPResponse
    ) async throws(AdminError) -> HTTPResponse {
        let address = ClientAddress(remote)
        let client: Client =
            isKnownBrowser ? .knownBrowser(key: accessKey.hashValue) : .stranger(address, key: accessKey.hashValue)
        if let wait = state.withLock({ $0.throttle.attempt(by: client, now: .now) }) {
            let isLogged = state.withLock { state in
                state.counts["throttled", default: 0] += 1
                return state.gate.opens(for: "throttled", address, quiet: .seconds(60))
            }
            if isLogged {
                logger.audit(
                    "Console sign-ins throttled",
                    metadata: ["from": "\(NetworkAddress.text(remote))", "access_key": "\(audit.shown(accessKey: accessKey))"])
            }
            let seconds = wait.components.seconds + 1
            throw AdminError(
                .tooManyRequests, "TooManySignIns",
                "Too many sign-ins have failed. Try again in \(seconds) \(seconds == 1 ? "second" : "seconds").",
                headers: ["Retry-After": "\(seconds)"])
        }
        do throws(AdminError) {
            let response = try await signIn()
            state.withLock { state in
                state.throttle.succeeded(client)
                state.counts["accepted", default: 0] += 1
            }
            return response
        } catch {
            // Whatever the reason: without a quorum a wrong secret key gets another error, and a right one still gets in.
            state.withLock { $0.counts["refused", default: 0] += 1 }
            throw error
        }
    }
}
