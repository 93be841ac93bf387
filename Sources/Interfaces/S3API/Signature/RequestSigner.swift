package import Authorization
import Crypto
package import NIOHTTP1
import TextFormats

/// Signature Version 4 for requests that we make ourselves, at one moment.
package struct RequestSigner {
    package static let unsignedPayload = "UNSIGNED-PAYLOAD"

    private let key: SigningKey
    private let scope: SigningScope
    private let timestamp: String
    private let token: String?

    /// - Parameter token: of a session.
    package init(
        accessKey: String, secretKey: String, token: String? = nil, region: String, service: String, nowMilliseconds: UInt64
    ) {
        timestamp = S3Timestamp(milliseconds: nowMilliseconds).basicISO8601
        scope = SigningScope(accessKey: accessKey, date: String(timestamp.prefix(8)), region: region, service: service)
        key = SigningKey(secretKey: secretKey, scope: scope)
        self.token = token
    }

    /// Adds the headers of a signature that covers all others.
    /// - Parameter headers: with `host`, and names in lower case.
    package func sign(
        _ headers: inout HTTPHeaders, method: HTTPMethod, path: CanonicalRequest.CanonicalPath, query: S3Query,
        payloadHash: String
    ) {
        headers.replaceOrAdd(name: "x-amz-date", value: timestamp)
        headers.replaceOrAdd(name: "x-amz-content-sha256", value: payloadHash)
        if let token { headers.replaceOrAdd(name: "x-amz-security-token", value: token) }
        let signed = SignedHeaders(names: Set(headers.map(\.name)).sorted(), in: headers)
        let request = CanonicalRequest(method: method, path: path, query: query, headers: signed, payloadHash: payloadHash)
        headers.add(
            name: "authorization",
            value: "AWS4-HMAC-SHA256 Credential=\(scope.accessKey)/\(scope.text), "
                + "SignedHeaders=\(String(decoding: signed.names.text, as: UTF8.self)), Signature=\(signature(request))")
    }

    /// The target of a presigned GET.
    package func presigned(_ target: String, host: String, seconds: Int) throws(S3Error) -> String {
        let parameters = [
            ("Algorithm", "AWS4-HMAC-SHA256"), ("Credential", "\(scope.accessKey)/\(scope.text)"), ("Date", timestamp),
            ("Expires", "\(seconds)"), ("SignedHeaders", "host"), ("Security-Token", token),
        ]
        var bytes = Array(target.utf8)
        for case (let name, let value?) in parameters {
            bytes += "\(bytes.contains(UInt8(ascii: "?")) ? "&" : "?")X-Amz-\(name)=".utf8
            PathEscape.append(value.utf8, keepingSlashes: false, to: &bytes)
        }
        let unsigned = String(decoding: bytes, as: UTF8.self)
        let parsed = try S3Target(parsing: unsigned)
        let request = CanonicalRequest(
            method: .GET, path: .encoded(parsed.path), query: parsed.query,
            headers: SignedHeaders(names: ["host"], in: ["host": host]), payloadHash: Self.unsignedPayload)
        return "\(unsigned)&X-Amz-Signature=\(signature(request))"
    }

    private func signature(_ request: CanonicalRequest) -> String {
        let text = StringToSign.request(canonicalRequest: request.bytes, timestamp: timestamp, scope: scope)
        return String(decoding: Hexadecimal.encode(key.sign(text)), as: UTF8.self)
    }
}
