package import Logging
import Synchronization

/// Logs why requests have failed by the server's fault. Each cause has a line every ten seconds at most, which also counts those left out.
package final class FailureLog: Sendable {
    private static let quiet = Duration.seconds(10)
    private static let causeCountMax = 1024

    private let logger: Logger
    private let gate = Mutex(LogGate<Int>())

    package init(_ logger: Logger) { self.logger = logger }

    /// Does nothing for a status that is the client's fault, or that says that something is not implemented.
    ///
    /// - Parameters:
    ///   - status: of HTTP, or what it would be there.
    ///   - request: what names the request, such as its id.
    package func write(_ interface: String, status: Int, code: String, cause: String, request: Logger.Metadata = [:]) {
        guard status >= 500, status != 501 else { return }
        let cause = cause.prefix(Self.causeCountMax)
        // Causes that differ only in numbers and ids are one.
        let kind = interface + code + cause.filter { !$0.isHexDigit }
        let leftOutCount = gate.withLock { gate in
            gate.opens(for: kind, status, quiet: Self.quiet) ? gate.takeLeftOutCount() : nil
        }
        guard let leftOutCount else { return }
        var metadata = request
        metadata["interface"] = "\(interface)"
        metadata["status"] = "\(status)"
        metadata["code"] = "\(code)"
        metadata["cause"] = "\(cause)"
        if leftOutCount > 0 { metadata["left_out"] = "\(leftOutCount)" }
        logger.log(level: status == 500 ? .error : .warning, "A request has failed.", metadata: metadata)
    }
}
