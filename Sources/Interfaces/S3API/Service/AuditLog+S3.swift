import Authorization
import HTTP1Server
import Logging
import NIOHTTP1

/// The audit lines of S3.
extension AuditLog {
    private static let codes: Set = [
        "InvalidAccessKeyId", "SignatureDoesNotMatch", "AuthorizationHeaderMalformed", "InvalidToken", "RequestTimeTooSkewed",
        "InvalidClientTokenId", "ExpiredToken", "AccessDenied",
    ]

    func write(_ error: S3Error, _ request: HTTPRequest, requestID: String) {
        guard Self.codes.contains(error.code) else { return }
        let isDenial = error.code == "AccessDenied"
        let accessKey = Self.accessKey(in: error, of: request)
        var metadata: Logger.Metadata = ["code": "\(error.code)", "request-id": "\(requestID)"]
        if isDenial { metadata["request"] = "\(request.method) \(Self.path(of: request))" }
        write("S3", isDenial: isDenial, accessKey: accessKey, from: request.remoteAddress, metadata)
    }

    /// Writes the line of a request that its operation's rule has selected.
    @inline(never)
    func write(_ report: RequestReport, result: AuditResult, version: String? = nil) {
        guard let facts = report.audited else { return }
        var more: Logger.Metadata = [
            "host": "\((report.request.headers.first(name: "host") ?? "").prefix(256))",
            "path": "\(Self.path(of: report.request))",
        ]
        if let version { more["version"] = .string(version) }
        if let source = report.source { more["source"] = .string(String(decoding: source.utf8.prefix(1200), as: UTF8.self)) }
        let operation = report.routed?.operation ?? facts.operation
        write("S3", action: operation.name, facts, requestID: report.requestID, result: result, more)
        report.hasAuditLine = result.isRecorded(for: facts.identity)
    }

    private static func path(of request: HTTPRequest) -> Substring { request.target.prefix { $0 != "?" }.prefix(256) }

    /// Nil: the request shows none.
    static func accessKey(in error: S3Error, of request: HTTPRequest) -> String? {
        if let named = error.details.first(where: { $0.name == "AWSAccessKeyId" }) { return named.value }
        let headers = AuthenticationHeaders(request.headers)
        guard let query = try? S3Target(parsing: request.target).query else { return nil }
        if let signature = try? PresentedVersion2Signature(headers: headers, query: query) { return signature.accessKey }
        return (try? PresentedSignature(headers: headers, query: query, presignedSecondsMax: .max))?.scope.accessKey
    }
}
