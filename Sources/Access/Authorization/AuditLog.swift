import Addresses
package import Logging
package import NIOCore
import Synchronization
import Telemetry

/// Says who has changed the access to a bucket or an object, and which clients were refused because of a key, a signature or missing
/// rights. Refusals have one line a minute for each address.
package final class AuditLog: Sendable {
    private static let quiet = Duration.seconds(60)
    /// Longer than any key: the client chooses what stands there.
    private static let accessKeyCountMax = 128

    package let logger: Logger
    private let gate = Mutex(LogGate<ClientAddress>())

    init(_ logger: Logger) { self.logger = logger }

    /// A call of gRPC was refused.
    package func write(call: String, isDenial: Bool, accessKey: String?, from address: SocketAddress?) {
        write("gRPC", isDenial: isDenial, accessKey: accessKey, from: address, ["request": "\(call)"])
    }

    /// Somebody was not let into the console, or may not do that there.
    package func write(consoleRequest: String, isDenial: Bool, accessKey: String?, from address: SocketAddress?) {
        write("Console", isDenial: isDenial, accessKey: accessKey, from: address, ["request": "\(consoleRequest)"])
    }

    package func write(
        _ interface: String, isDenial: Bool, accessKey: String?, from address: SocketAddress?, _ metadata: Logger.Metadata
    ) {
        // Whoever shows no key is denied all the time.
        if isDenial, accessKey == nil { return }
        let message = interface + (isDenial ? " access denied" : " authentication refused")
        let leftOutCount = gate.withLock { gate -> Int? in
            guard gate.opens(for: message, ClientAddress(address), quiet: Self.quiet) else { return nil }
            return gate.takeLeftOutCount()
        }
        guard let leftOutCount else { return }
        var metadata = metadata
        metadata["from"] = "\(NetworkAddress.text(address))"
        if let accessKey { metadata["access_key"] = "\(accessKey.prefix(Self.accessKeyCountMax))" }
        if leftOutCount > 0 { metadata["left_out"] = "\(leftOutCount)" }
        logger.audit("\(message)", metadata: metadata)
    }
}
