import Addresses
import HTTPServer
import Logging
package import NIOCore
import NIOHTTP1
import Synchronization
import Telemetry

/// Says who has changed the access to a bucket or an object, and which clients were refused because of a key, a signature or missing
/// rights. Refusals have one line a minute for each address.
package final class AuditLog: Sendable {
    private static let codes: Set = [
        "InvalidAccessKeyId", "SignatureDoesNotMatch", "AuthorizationHeaderMalformed", "InvalidToken", "RequestTimeTooSkewed",
        "InvalidClientTokenId", "ExpiredToken", "AccessDenied",
    ]
    private static let quiet = Duration.seconds(60)
    /// Longer than any key: the client chooses what stands there.
    private static let accessKeyCountMax = 128

    private let logger: Logger
    private let gate = Mutex(LogGate<ClientAddress>())

    init(_ logger: Logger) { self.logger = logger }

    func write(_ error: S3Error, _ request: HTTPRequest, requestID: String) {
        guard Self.codes.contains(error.code) else { return }
        let isDenial = error.code == "AccessDenied"
        let accessKey = error.details.first { $0.name == "AWSAccessKeyId" }?.value ?? Self.accessKey(of: request)
        var metadata: Logger.Metadata = ["code": "\(error.code)", "request-id": "\(requestID)"]
        if isDenial { metadata["request"] = "\(request.method) \(Self.path(of: request))" }
        write("S3", isDenial: isDenial, accessKey: accessKey, from: request.remoteAddress, metadata)
    }

    /// A call of gRPC was refused.
    package func write(call: String, isDenial: Bool, accessKey: String?, from address: SocketAddress?) {
        write("gRPC", isDenial: isDenial, accessKey: accessKey, from: address, ["request": "\(call)"])
    }

    /// Somebody was not let into the console, or may not do that there.
    package func write(consoleRequest: String, isDenial: Bool, accessKey: String?, from address: SocketAddress?) {
        write("Console", isDenial: isDenial, accessKey: accessKey, from: address, ["request": "\(consoleRequest)"])
    }

    /// An operation that `changesAccess` has succeeded.
    func write(_ operation: S3Operation, _ request: HTTPRequest, requestID: String) {
        logger.audit(
            "S3 access changed",
            metadata: [
                "action": "\(operation.name)", "access_key": "\(Self.accessKey(of: request) ?? "")",
                "host": "\((request.headers.first(name: "host") ?? "").prefix(256))", "path": "\(Self.path(of: request))",
                "from": "\(NetworkAddress.text(request.remoteAddress))", "request-id": "\(requestID)",
            ])
    }

    private static func path(of request: HTTPRequest) -> Substring { request.target.prefix { $0 != "?" }.prefix(256) }

    private func write(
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

    /// Nil: the request shows none.
    private static func accessKey(of request: HTTPRequest) -> String? {
        let headers = AuthenticationHeaders(request.headers)
        guard let query = try? S3Target(parsing: request.target).query else { return nil }
        if let signature = try? PresentedVersion2Signature(headers: headers, query: query) { return signature.accessKey }
        return (try? PresentedSignature(headers: headers, query: query, presignedSecondsMax: .max))?.scope.accessKey
    }
}

extension S3Operation {
    /// It changes who may do what.
    var changesAccess: Bool {
        switch self {
        case .putBucketPolicy, .deleteBucketPolicy, .putBucketACL, .putObjectACL, .putPublicAccessBlock,
            .deletePublicAccessBlock,
            .putBucketOwnershipControls, .deleteBucketOwnershipControls, .putBucketCors, .deleteBucketCors:
            true
        default: false
        }
    }
}
