import Crypto
package import NIOHTTP1
import TextFormats

/// Signature Version 4 for requests that we make ourselves, at one moment. Paths and parameters are given without escapes.
package struct RequestSigner {
    package typealias Parameter = (name: String, value: [UInt8])

    package static let unsignedPayload = "UNSIGNED-PAYLOAD"
    private static let algorithm = "AWS4-HMAC-SHA256"

    private let accessKey: String
    private let key: SymmetricKey
    private let scope: String
    private let timestamp: String
    private let token: String?

    /// - Parameter token: of a session.
    package init(
        accessKey: String, secretKey: String, token: String? = nil, region: String, service: String, nowMilliseconds: UInt64
    ) {
        timestamp = S3Timestamp(milliseconds: nowMilliseconds).basicISO8601
        let fields = [String(timestamp.prefix(8)), region, service, "aws4_request"]
        scope = fields.joined(separator: "/")
        key = fields.reduce(SymmetricKey(data: Array("AWS4\(secretKey)".utf8))) { key, field in
            SymmetricKey(data: HMAC<SHA256>.authenticationCode(for: Array(field.utf8), using: key))
        }
        (self.accessKey, self.token) = (accessKey, token)
    }

    /// Adds the headers of a signature that covers all others.
    /// - Parameter headers: with `host`, and names in lower case.
    package func sign(_ headers: inout HTTPHeaders, method: HTTPMethod, path: [UInt8], query: [Parameter], payloadHash: String)
    {
        headers.replaceOrAdd(name: "x-amz-date", value: timestamp)
        headers.replaceOrAdd(name: "x-amz-content-sha256", value: payloadHash)
        if let token { headers.replaceOrAdd(name: "x-amz-security-token", value: token) }
        let (names, digits) = signature(method, path, query, headers, payloadHash)
        headers.add(
            name: "authorization",
            value: "\(Self.algorithm) Credential=\(accessKey)/\(scope), SignedHeaders=\(names), Signature=\(digits)")
    }

    /// What to append to the query of a GET to presign it.
    package func presigningQuery(path: [UInt8], query: [Parameter], host: String, seconds: Int) -> String {
        let fields: [String: String?] = [
            "X-Amz-Algorithm": Self.algorithm, "X-Amz-Credential": "\(accessKey)/\(scope)", "X-Amz-Date": timestamp,
            "X-Amz-Expires": "\(seconds)", "X-Amz-SignedHeaders": "host", "X-Amz-Security-Token": token,
        ]
        let added = Self.parameters(fields)
        let digits = signature(.GET, path, query + added, ["host": host], Self.unsignedPayload).digits
        return "\(Self.encoded(added))&X-Amz-Signature=\(digits)"
    }

    /// Leaves out those that are nil.
    static func parameters(_ fields: [String: String?]) -> [Parameter] {
        fields.compactMapValues { $0 }.map { (name: $0.key, value: Array($0.value.utf8)) }
    }

    /// The canonical form of a query.
    static func encoded(_ query: [Parameter]) -> String {
        let pairs: [(String, String)] = query.map {
            (PathEscape.encode(Array($0.name.utf8), keepingSlashes: false), PathEscape.encode($0.value, keepingSlashes: false))
        }
        return pairs.sorted { $0 < $1 }.map { "\($0.0)=\($0.1)" }.joined(separator: "&")
    }

    private func signature(
        _ method: HTTPMethod, _ path: [UInt8], _ query: [Parameter], _ headers: HTTPHeaders, _ payloadHash: String
    ) -> (names: String, digits: String) {
        let sorted = Set(headers.map(\.name)).sorted()
        let names = sorted.joined(separator: ";")
        var lines = [method.rawValue, PathEscape.encode(path), Self.encoded(query)]
        for name in sorted { lines.append("\(name):\(headers[name].map(Self.collapsingBlanks).joined(separator: ","))") }
        lines += ["", names, payloadHash]
        let hash = Hexadecimal.encode(SHA256.hash(data: Array(lines.joined(separator: "\n").utf8))).text
        let text = "\(Self.algorithm)\n\(timestamp)\n\(scope)\n\(hash)"
        return (names, Hexadecimal.encode(HMAC<SHA256>.authenticationCode(for: Array(text.utf8), using: key)).text)
    }

    private static func collapsingBlanks(_ value: String) -> String {
        let words = value.utf8.split { $0 == UInt8(ascii: " ") || $0 == UInt8(ascii: "\t") }
        return words.map { String(decoding: $0, as: UTF8.self) }.joined(separator: " ")
    }
}

extension [UInt8] {
    var text: String { String(decoding: self, as: UTF8.self) }
}
