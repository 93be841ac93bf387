import Crypto
import HTTPServer
import NIOCore
import NIOHTTP1
import S3API

/// Signs for whoever is signed in, so that S3 and IAM decide the console's requests as they do any client's.
struct RequestSigner {
    /// Of a browser's headers, those that mean something to S3 or to policies, besides `x-amz-…` and `x-rustfs-…`.
    private static let passed: Set = [
        "content-length", "content-type", "if-match", "if-none-match", "if-range", "range", "user-agent",
    ]

    private let credential: S3Credential
    private let timestamp: String
    private let scope: SigningScope

    init(_ credential: S3Credential, _ configuration: S3ServiceConfiguration, service: String = "s3") {
        self.credential = credential
        timestamp = S3Timestamp(milliseconds: configuration.clock()).basicISO8601
        scope = SigningScope(
            accessKey: credential.accessKey, date: String(timestamp.prefix(8)), region: configuration.region, service: service)
    }

    /// The browser's request, with another target.
    func signed(_ request: HTTPRequest, target: String, payloadHash: String = "UNSIGNED-PAYLOAD") throws(S3Error) -> HTTPRequest
    {
        var headers = HTTPHeaders(
            request.headers.map { ($0.name.lowercased(), $0.value) }.filter { name, _ in
                Self.passed.contains(name) || name.hasPrefix("x-amz-") || name.hasPrefix("x-rustfs-")
            })
        // No domain has a bucket below it in a name without a dot.
        headers.add(name: "host", value: "console")
        headers.replaceOrAdd(name: "x-amz-date", value: timestamp)
        headers.replaceOrAdd(name: "x-amz-content-sha256", value: payloadHash)
        if let token = credential.sessionToken { headers.replaceOrAdd(name: "x-amz-security-token", value: token) }
        let names = Set(headers.map(\.name)).subtracting(Self.passed).sorted()
        let signature = try signature(request.method, target, SignedHeaders(names: names, in: headers), payloadHash)
        headers.add(
            name: "authorization",
            value: "AWS4-HMAC-SHA256 Credential=\(scope.accessKey)/\(scope.text), "
                + "SignedHeaders=\(names.joined(separator: ";")), Signature=\(signature)")
        var request = request
        (request.target, request.headers) = (target, headers)
        return request
    }

    /// The target of a presigned GET.
    func presigned(_ target: String, host: String, seconds: Int) throws(S3Error) -> String {
        let parameters = [
            ("Algorithm", "AWS4-HMAC-SHA256"), ("Credential", "\(scope.accessKey)/\(scope.text)"), ("Date", timestamp),
            ("Expires", "\(seconds)"), ("SignedHeaders", "host"), ("Security-Token", credential.sessionToken),
        ]
        var bytes = Array(target.utf8)
        for case (let name, let value?) in parameters {
            bytes += "\(bytes.contains(UInt8(ascii: "?")) ? "&" : "?")X-Amz-\(name)=".utf8
            CanonicalRequest.appendEncoded(value.utf8, keepingSlashes: false, to: &bytes)
        }
        let unsigned = String(decoding: bytes, as: UTF8.self)
        let headers = SignedHeaders(names: ["host"], in: ["host": host])
        return "\(unsigned)&X-Amz-Signature=\(try signature(.GET, unsigned, headers, "UNSIGNED-PAYLOAD"))"
    }

    private func signature(
        _ method: HTTPMethod, _ target: String, _ headers: SignedHeaders, _ payloadHash: String
    ) throws(S3Error) -> String {
        let target = try S3Target(parsing: target)
        let canonical = CanonicalRequest(
            method: method, path: .encoded(target.path), query: target.query, headers: headers, payloadHash: payloadHash)
        let text = StringToSign.request(canonicalRequest: canonical.bytes, timestamp: timestamp, scope: scope)
        return SigningKey(secretKey: credential.secretKey, scope: scope).sign(text).hexadecimal
    }
}

extension SHA256Digest {
    var hexadecimal: String { String(decoding: Hexadecimal.encode(self), as: UTF8.self) }
}
