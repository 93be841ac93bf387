package import NIOHTTP1
import TextFormats

/// Why a request to another S3 server failed, or why its answer cannot be used.
package struct S3Failure: Error, CustomStringConvertible {
    package enum Kind: Sendable, Equatable {
        /// No answer, or not all of it.
        case unreachable
        /// A server has answered with an error.
        case answered(status: UInt, code: String)
        /// What has come cannot be taken.
        case unusable
        /// The answer contradicts itself. A later request may get a sound one.
        case inconsistent
    }

    /// Not all of them come with the status 429 or 503: IAM sends `Throttling` with 400, and Wasabi its code with 403.
    static let throttlingCodes: Set = [
        "SlowDown", "Throttling", "ThrottlingException", "ThrottledException", "RequestThrottled", "RequestThrottledException",
        "TooManyRequests", "TooManyRequestsException", "RequestLimitExceeded", "BandwidthLimitExceeded",
        "SlowDownRead", "SlowDownWrite", "RequestRateLimitExceeded",
    ]
    private static let transientCodes: Set = [
        "RequestTimeout", "RequestTimeoutException", "PriorRequestNotComplete", "InternalError", "ServiceUnavailable",
        "OperationAborted", "ClientDisconnect", "ConnectionClosed",
    ]

    package let kind: Kind
    package let description: String
    /// How long the server wants to be left alone.
    package private(set) var retryAfter: Duration?
    /// It was tried again for as long as is allowed, so callers further up do not begin anew.
    var isGivenUp = false
    /// The completion of an upload has failed, but may have created the object, or may still do so.
    package internal(set) var mayHaveTakenEffect = false
    /// The server was reached, and then was silent or too slow.
    var isTimeout = false
    /// The answer has a body that is not an error of S3, such as the page of a proxy.
    private(set) var isForeign = false

    package init(_ description: String, kind: Kind = .unusable) { (self.kind, self.description) = (kind, description) }

    /// Reads an error of S3 or IAM. The body may be anything, such as the page of a proxy.
    package init(server: String, status: UInt, headers: HTTPHeaders, body: [UInt8]) {
        let root = XMLElement(answer: body)
        let error = root?.name == "Error" ? root : root?.child("Error")
        let code = String((error?.value("Code") ?? "").prefix(64))
        // Google gives the cause in `Details`.
        let words = ["Message", "Details"].compactMap { error?.value($0) }.joined(separator: " ")
        let message = words.isEmpty ? "" : ": \(words.prefix(400))"
        self.init("\(server) returned \(status) \(code)\(message)", kind: .answered(status: status, code: code))
        isForeign = code.isEmpty && !body.isEmpty
        retryAfter = Self.retryAfter(in: headers)
    }

    /// Seconds or a date (RFC 9110, section 10.2.3). A date is compared with the server's own clock, since ours may differ.
    private static func retryAfter(in headers: HTTPHeaders) -> Duration? {
        guard let text = headers.first(name: "retry-after") else { return nil }
        if let seconds = UInt32(text) { return .seconds(seconds) }
        guard let then = HTTPDate.milliseconds(text), let now = headers.first(name: "date").flatMap(HTTPDate.milliseconds),
            now <= then
        else { return nil }
        return .milliseconds(then - now)
    }

    package var status: UInt { if case .answered(let status, _) = kind { status } else { 0 } }
    package var code: String { if case .answered(_, let code) = kind { code } else { "" } }

    /// The server asks for fewer requests. The answer to a HEAD has no code, so the status alone must count too.
    package var isThrottled: Bool { status == 429 || status == 503 || Self.throttlingCodes.contains(code) }

    /// The request timed out here, at the server or at a proxy.
    var isSlow: Bool { isTimeout || status == 408 || status == 504 || code == "RequestTimeout" }

    /// R2 or Google protects this one object from being deleted or replaced.
    var isRetained: Bool { ["ObjectLockedByBucketPolicy", "RetentionPolicyNotMet", "ObjectUnderActiveHold"].contains(code) }

    /// The server lacks the operation or one of its headers. Google and Alibaba send this code with the status 400.
    package var isUnsupported: Bool { status == 501 || code == "NotImplemented" }

    /// For a caller that knows that another attempt may succeed.
    var asTransient: S3Failure { isTransient ? self : S3Failure(description, kind: .unreachable) }

    /// Another attempt may succeed.
    package var isTransient: Bool {
        kind == .unreachable || isThrottled || [408, 500, 502, 504].contains(status) || Self.transientCodes.contains(code)
    }
}

extension XMLElement {
    /// A slow server sends white space while it works, even before the XML declaration, where XML does not allow it.
    init?(answer bytes: [UInt8]) {
        guard let root = try? XMLReader.read(Array(bytes.drop { [0x09, 0x0A, 0x0D, 0x20].contains($0) })) else { return nil }
        self = root
    }
}
