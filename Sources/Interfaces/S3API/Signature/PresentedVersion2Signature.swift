import Authorization
import NIOHTTP1
import TextFormats

/// A Signature Version 2 as a request presents it, taken apart but not yet verified
/// (S3 developer guide, "Signing and authenticating REST requests").
///
/// ```
/// PUT\n
/// \n                                      Content-MD5
/// text/plain\n                            Content-Type
/// Tue, 27 Mar 2007 21:15:45 +0000\n       Date; empty beside x-amz-date; a presigned URL's Expires
/// x-amz-meta-a:b\n                        every x-amz- header, sorted
/// /bucket/key?uploadId=…&versionId=…      path as sent, and what changes the operation
/// ```
struct PresentedVersion2Signature: Sendable {
    enum Place: Sendable, Equatable {
        case header(S3Timestamp)
        /// A presigned URL, and when it expires.
        case query(expiry: S3Timestamp)
    }

    let place: Place
    let accessKey: String
    /// Base64, as given.
    let signature: String
    /// The time as given, unless it stands in `x-amz-date`.
    private let date: String

    /// - Returns: `nil` where the request presents none, or more than that.
    /// - Throws: `InvalidArgument` for a header that is malformed, `AccessDenied` for a URL that is, or without a date.
    init?(headers: borrowing AuthenticationHeaders, query: S3Query) throws(S3Error) {
        switch (headers.authorization, query.signatureVersion) {
        case (nil, .version2): try self.init(presigned: query)
        case (let value?, nil) where value.hasPrefix(Self.headerStart): try self.init(authorization: value, headers: headers)
        default: return nil
        }
    }

    // MARK: Authorization header

    private static let headerStart = "AWS "

    private init(authorization: String, headers: borrowing AuthenticationHeaders) throws(S3Error) {
        let text = authorization.utf8.dropFirst(Self.headerStart.utf8.count)
        // An access key may have a colon, Base64 has none.
        guard let colon = text.lastIndex(of: UInt8(ascii: ":")), colon > text.startIndex else {
            throw .invalidArgument(
                "AWS authorization header is invalid. Expected AwsAccessKeyId:signature", name: "Authorization",
                value: authorization)
        }
        accessKey = String(Substring(text[..<colon]))
        signature = String(Substring(text[text.index(after: colon)...]))
        guard let time = headers.amazonDate ?? headers.date,
            let timestamp = S3Timestamp(httpDate: time) ?? S3Timestamp(basicISO8601: time)
        else { throw .dateMissing }
        place = .header(timestamp)
        date = headers.amazonDate == nil ? time : ""
    }

    // MARK: Presigned URL

    private init(presigned query: S3Query) throws(S3Error) {
        func parameter(_ name: String) throws(S3Error) -> String {
            let values = query.items.lazy.filter { $0.name == name }
            guard let item = values.first, values.dropFirst().first == nil else {
                throw .accessDenied(
                    "Query-string authentication requires the Signature, Expires and AWSAccessKeyId parameters, each once.")
            }
            return String(decoding: item.value ?? [], as: UTF8.self)
        }
        accessKey = try parameter("AWSAccessKeyId")
        signature = try parameter("Signature")
        date = try parameter("Expires")
        guard let seconds = Int64(date) else {
            throw .accessDenied("Invalid date (should be seconds since epoch): \(date)")
        }
        place = .query(expiry: S3Timestamp(seconds: seconds))
    }

    // MARK: What is signed

    /// The texts that may have been signed: the path is as sent, but botocore signs `/bucket/` where it sends `/bucket`.
    ///
    /// - Parameter headers: with those that stand in the query of a presigned URL.
    /// - Throws: `AccessDenied` for headers that the signature does not cover.
    func stringsToSign(method: HTTPMethod, target: S3Target, headers: HTTPHeaders) throws(S3Error) -> [[UInt8]] {
        var text = Array(method.rawValue.utf8)
        for value in [headers.joined(name: "content-md5"), headers.joined(name: "content-type"), date] {
            text.append(UInt8(ascii: "\n"))
            text.append(contentsOf: (value ?? "").utf8)
        }
        text.append(UInt8(ascii: "\n"))
        for (name, value) in try Self.signedHeaders(headers) {
            text.append(contentsOf: "\(name):\(value)\n".utf8)
        }
        if target.isVirtualHosted { text.append(contentsOf: "/\(target.bucket)".utf8) }
        text.append(contentsOf: target.rawPath)
        let query = Self.signed(target.query)
        if target.rawPath.last == UInt8(ascii: "/") || !target.key.isEmpty { return [text + query] }
        return [text + query, text + "/".utf8 + query]
    }

    /// Every header of S3, in the order of their names. The lines of a repeated one are joined by commas.
    private static func signedHeaders(_ headers: HTTPHeaders) throws(S3Error) -> [(name: String, value: String)] {
        var signed: [String: String] = [:]
        var unsigned: [String] = []
        for (name, value) in headers where SignedHeaders.mustCover(name) {
            let name = name.lowercased()
            if !name.hasPrefix("x-amz-") { unsigned.append(name) }
            let joined = signed[name].map { "\($0),\(value)" } ?? value
            signed[name] = joined
        }
        guard unsigned.isEmpty else { throw .headersNotSigned(unsigned) }
        return signed.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }

    /// The parameters by which requests differ in their operation, in the version that they name, or in the headers of the reply.
    private static let signedParameters = Set(S3Route.all.map(\.subresource)).union([
        "partNumber", "versionId", "select-type", "response-cache-control", "response-content-disposition",
        "response-content-encoding", "response-content-language", "response-content-type", "response-expires",
    ])

    /// Refuses a presigned URL whose holder could change what it does without breaking its signature.
    @inline(never)
    static func check(_ query: S3Query, of operation: S3Operation) throws(S3Error) {
        guard query.signatureVersion == .version2 else { return }
        // Even a URL without parameters is refused, because its prefix may have been removed.
        if operation.has(.isListing) || [.listBuckets, .listParts, .untagResource].contains(operation) {
            throw .accessDenied(
                "A presigned URL for \(operation.name) requires Signature Version 4, because Version 2 does not sign its parameters. In boto3, set signature_version to s3v4."
            )
        }
        // Values are signed without escapes, so `a=1%26versionId%3D2` passes for `a=1&versionId=2`, but names no version.
        for item in query.items where signedParameters.contains(item.name) {
            for part in (item.value ?? []).split(separator: UInt8(ascii: "&"), omittingEmptySubsequences: false).dropFirst() {
                let name = String(decoding: part.prefix { $0 != UInt8(ascii: "=") }, as: UTF8.self)
                guard name > item.name, signedParameters.contains(name) else { continue }
                throw .accessDenied("A presigned URL with &\(name) in the value of \(item.name) requires Signature Version 4.")
            }
        }
    }

    private static func signed(_ query: S3Query) -> [UInt8] {
        var text: [UInt8] = []
        let signed = query.items.filter { signedParameters.contains($0.name) }.sorted { $0.name < $1.name }
        for (position, item) in signed.enumerated() {
            text.append(UInt8(ascii: position == 0 ? "?" : "&"))
            text.append(contentsOf: item.name.utf8)
            guard let value = item.value, !value.isEmpty else { continue }
            text.append(UInt8(ascii: "="))
            text.append(contentsOf: value)
        }
        return text
    }
}

extension S3Query {
    enum SignatureVersion: Sendable { case version2, version4 }

    /// That of the signature in a presigned URL; `nil`: the query has none.
    var signatureVersion: SignatureVersion? {
        if items.isEmpty { return nil }
        if items.contains(where: { $0.name == "X-Amz-Algorithm" || $0.name == "X-Amz-Signature" }) { return .version4 }
        return contains("AWSAccessKeyId") && contains("Signature") ? .version2 : nil
    }
}
