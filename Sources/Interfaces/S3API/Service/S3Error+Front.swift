package import Authorization
package import NIOHTTP1
import TextFormats

/// The errors of parsing, routing and authentication. Codes, statuses and wording follow the S3 API reference, "Error responses".
extension S3Error {
    package static func methodNotAllowed(
        _ method: HTTPMethod, _ level: S3ResourceLevel, allow: [HTTPMethod]
    ) -> S3Error {
        S3Error(
            "MethodNotAllowed", .methodNotAllowed, "The specified method is not allowed against this resource.",
            details: [.init("Method", method.rawValue), .init("ResourceType", level.rawValue)],
            headers: [.init("Allow", allow.map(\.rawValue).joined(separator: ", "))])
    }

    /// To a preflight that no rule of the bucket allows.
    /// - Parameter method: of the request that a preflight announces.
    package static func crossOriginForbidden(_ reason: String, _ method: String) -> S3Error {
        S3Error(
            "AccessForbidden", .forbidden, "CORSResponse: \(reason)",
            details: [.init("Method", method), .init("ResourceType", "BUCKET")])
    }

    /// An operation of the S3 API that this service does not have.
    package static func notImplemented(operation name: String) -> S3Error {
        S3Error(
            "NotImplemented", .notImplemented, "The operation \(name) is not implemented.",
            details: [.init("Operation", name)])
    }

    /// A header, or an element of a document, whose promise this service cannot keep. The request would be good without it, so
    /// that the fault is the client's. After a 501 there are clients that send the whole object again and again.
    package static func notImplemented(header name: String, value: String? = nil) -> S3Error {
        S3Error(
            "NotImplemented", .badRequest, "\(name) implies functionality that is not implemented.",
            details: [.init("Header", name)] + (value.map { [.init("Value", $0)] } ?? []))
    }

    static func unknownSubresource(_ name: String) -> S3Error {
        let shown = PathEscape.encode(Array(name.utf8.prefix(64)))
        return S3Error(
            "NotImplemented", .notImplemented, "The query parameter \(shown) may ask for an operation that is not implemented.")
    }

    static let unknownHost = S3Error(
        "UnknownHost", S3Error.Status(421),
        "While its keys are publicly known, this server rejects requests for that host name, because they may come from a web page. Use 127.0.0.1, or set RUSTFS_ACCESS_KEY and RUSTFS_SECRET_KEY."
    )

    package static let partWithoutNumber = invalidRequest("Uploading a part requires the query parameter partNumber.")
    package static let partWithoutUpload = invalidRequest("Uploading a part requires the query parameter uploadId.")
}
