import Addresses
import HTTP1Server
import Logging
import NIOHTTP1
import RequestLog
import Synchronization
import Telemetry

/// The lines of the log about who asked for what, and what came of it.
///
/// Each command has a line, and each call that credentials let in. What is refused, or only reads without credentials, may be one of
/// very many, sent by a web page: the same from the same address has one a minute, which also tells how many were left out.
final class AdminAudit: Sendable {
    private static let quiet = Duration.seconds(60)

    private let logger: Logger
    private let gate = Mutex(LogGate<ClientAddress>())

    init(_ logger: Logger) { self.logger = logger }

    /// No secrets: neither the query nor headers are repeated, but the host that a refused request is for.
    ///
    /// - Parameter caller: nil: no caller was let in.
    func write(_ request: HTTPRequest, _ event: AuditEvent, _ caller: AdminCaller?, _ outcome: String) {
        var leftOutCount = 0
        if !event.isCommand, caller == nil || caller == .local {
            let isOpen = gate.withLock { gate in
                let whom = ClientAddress(request.remoteAddress)
                guard gate.opens(for: "\(event.action): \(outcome)", whom, quiet: Self.quiet) else { return false }
                leftOutCount = gate.takeLeftOutCount()
                return true
            }
            guard isOpen else { return }
        }
        var metadata: Logger.Metadata = [
            "action": "\(event.action)", "by": "\(caller?.description ?? "nobody")",
            "from": "\(NetworkAddress.text(request.remoteAddress))",
            "path": "\(request.loggedPath)", "outcome": "\(outcome)",
        ]
        if outcome == AdminHosts.refusalCode {
            metadata["host"] = "\(request.headers["Host"].joined(separator: ", ").prefix(128))"
        }
        if !event.target.isEmpty { metadata["target"] = "\(event.target)" }
        if leftOutCount > 0 { metadata["left_out"] = "\(leftOutCount)" }
        if let notes = AdminExchange.current?.notes {
            metadata["request-id"] = "\(notes.id)"
            notes.withFacts { $0.isAudited = true }
        }
        logger.audit("administration", metadata: metadata)
    }
}
