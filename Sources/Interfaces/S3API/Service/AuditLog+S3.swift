import Addresses
import Authorization
import HTTP1Server
import Logging
import NIOHTTP1
import Telemetry

/// The audit lines of S3.
extension AuditLog {
    private static let codes: Set = [
        "InvalidAccessKeyId", "SignatureDoesNotMatch", "AuthorizationHeaderMalformed", "InvalidToken", "RequestTimeTooSkewed",
        "InvalidClientTokenId", "ExpiredToken", "AccessDenied",
    ]

    func write(_ error: S3Error, _ request: HTTPRequest, requestID: String) {
        guard Self.codes.contains(error.code) else { return }
        let isDenial = error.code == "AccessDenied"
        let accessKey = error.details.first { $0.name == "AWSAccessKeyId" }?.value ?? Self.accessKey(of: request)
        var metadata: Logger.Metadata = ["code": "\(error.code)", "request-id": "\(requestID)"]
        if isDenial { metadata["request"] = "\(request.method) \(Self.path(of: request))" }
        write("S3", isDenial: isDenial, accessKey: accessKey, from: request.remoteAddress, metadata)
    }

    /// An operation with the trait `changesAccess` has succeeded.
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

    /// Nil: the request shows none.
    private static func accessKey(of request: HTTPRequest) -> String? {
        let headers = AuthenticationHeaders(request.headers)
        guard let query = try? S3Target(parsing: request.target).query else { return nil }
        if let signature = try? PresentedVersion2Signature(headers: headers, query: query) { return signature.accessKey }
        return (try? PresentedSignature(headers: headers, query: query, presignedSecondsMax: .max))?.scope.accessKey
    }
}
