package import Authorization
import MetadataState
import TextFormats

/// A request target taken apart: which bucket, which key, which query.
///
/// A key's bytes are the client's: nothing is normalized. `..`, `.`, empty segments, a leading or a trailing slash are ordinary
/// characters of a key, and `+` is a plus sign. Only percent escapes are decoded, exactly once. In the query `+` is a space.
package struct S3Target: Sendable, Equatable {
    /// Percent-decoded; empty for the service itself. Not yet checked against the rules for bucket names.
    package var bucket: String
    /// Percent-decoded; empty for a bucket or the service.
    package var key: [UInt8]
    package var query: S3Query
    /// The path as it stood on the request line, for signatures and error documents.
    package var rawPath: [UInt8]
    /// The whole path, percent-decoded.
    package var path: [UInt8]
    /// The host names the bucket, not the path.
    package private(set) var isVirtualHosted = false
    /// The path is that of S3 Control for the tags of `bucket`, which is empty if its ARN is not a bucket's.
    private(set) var isResourceTags = false

    /// - Parameters:
    ///   - target: in origin form (`/bucket/key?query`) or absolute form (RFC 9112, 3.2.2: a server accepts both).
    ///   - host: the value of the `Host` header, which names the bucket if it lies below one of `domains`. It is what the signature
    ///     covers, so that a target in absolute form must name the same host then, as RFC 9112, 3.2 asks of clients.
    /// - Throws: `InvalidURI` when an escape is broken, a name is not UTF-8, the target has no path or names another host.
    package init(parsing target: String, host: String? = nil, domains: S3Domains = S3Domains()) throws(S3Error) {
        var bytes = Array(target.utf8)
        if bytes.first != UInt8(ascii: "/") {
            let (authority, path) = try Self.partsOfAbsoluteForm(bytes[...])
            guard domains.isEmpty || ASCIICase.equal(String(decoding: authority, as: UTF8.self), host ?? "") else {
                throw .invalidURI
            }
            bytes = Array(path)
        }

        let queryMark = bytes.firstIndex(of: UInt8(ascii: "?"))
        let rawPath = queryMark.map { Array(bytes[..<$0]) } ?? bytes
        let hasEscapes = rawPath.contains(UInt8(ascii: "%"))
        self.rawPath = rawPath
        path = hasEscapes ? try Self.percentDecoded(rawPath[...]) : rawPath
        if let queryMark { query = try Self.parseQuery(bytes[(queryMark + 1)...]) } else { query = S3Query() }
        if let bucket = host.flatMap({ domains.bucket(host: $0) }) {
            self.bucket = bucket
            self.key = Array(path.dropFirst())
            self.isVirtualHosted = true
            return
        }

        // Bucket and key part at the second slash as sent, so that `%2F` never moves the border between them.
        let afterSlash = rawPath.dropFirst()
        let bucketEnd = afterSlash.firstIndex(of: UInt8(ascii: "/")) ?? afterSlash.endIndex
        let bucket = afterSlash[..<bucketEnd]
        let name = try Self.text(bucket)
        self.bucket = name
        let key = afterSlash[bucketEnd...].dropFirst()
        self.key = hasEscapes ? try Self.percentDecoded(key) : Array(key)
        guard !(name.isEmpty && afterSlash.count > 0) else { throw .invalidBucketName(name, .length) }
    }

    /// What the target means in the S3 Control API, whose paths could be those of objects. The public access block of an account
    /// becomes a sub-resource of the service.
    var resourceOfAccount: S3Target {
        var target = self
        if path.elementsEqual(S3Control.publicAccessBlockPath.utf8) {
            (target.bucket, target.key) = ("", [])
            target.query = S3Query(items: [S3Query.Item(name: "publicAccessBlock", value: nil)])
        } else if path.starts(with: S3Control.tagsPathPrefix.utf8) {
            let arn = path.dropFirst(S3Control.tagsPathPrefix.utf8.count)
            (target.bucket, target.key, target.isResourceTags) = (S3Control.bucket(arn: arn) ?? "", [], true)
        }
        return target
    }

    /// `http://host:port/path?query` → `host:port`, `/path?query`.
    private static func partsOfAbsoluteForm(
        _ target: ArraySlice<UInt8>
    ) throws(S3Error) -> (authority: ArraySlice<UInt8>, path: ArraySlice<UInt8>) {
        for scheme in ["http://", "https://"] where target.starts(with: scheme.utf8) {
            let authority = target.dropFirst(scheme.utf8.count)
            guard let slash = authority.firstIndex(of: UInt8(ascii: "/")) else { throw .invalidURI }
            return (authority[..<slash], authority[slash...])
        }
        throw .invalidURI
    }

    /// A short parameter takes many times its length in memory. The longest valid form, a simulation of IAM, has fewer.
    private static let parameterCountMax = 2048

    static func parseQuery(_ query: ArraySlice<UInt8>) throws(S3Error) -> S3Query {
        var items: [S3Query.Item] = []
        let plus = UInt8(ascii: "+")
        var rest = query.contains(plus) ? query.map { $0 == plus ? UInt8(ascii: " ") : $0 }[...] : query
        while !rest.isEmpty {
            let end = rest.firstIndex(of: UInt8(ascii: "&")) ?? rest.endIndex
            let item = rest[..<end]
            rest = end < rest.endIndex ? rest[(end + 1)...] : []
            if item.isEmpty { continue }
            guard items.count < parameterCountMax else {
                throw .invalidRequest("A query string or a form can have at most \(parameterCountMax) parameters.")
            }
            let nameEnd = item.firstIndex(of: UInt8(ascii: "=")) ?? item.endIndex
            let name = try text(item[..<nameEnd])
            let value = nameEnd < item.endIndex ? try percentDecoded(item[(nameEnd + 1)...]) : nil
            items.append(S3Query.Item(name: name, value: value))
        }
        return S3Query(items: items)
    }

    /// - Throws: `InvalidURI` where the decoded bytes are not UTF-8.
    private static func text(_ encoded: ArraySlice<UInt8>) throws(S3Error) -> String {
        let bytes = encoded.contains(UInt8(ascii: "%")) ? try percentDecoded(encoded)[...] : encoded
        guard let text = String(utf8: bytes.span) else { throw .invalidURI }
        return text
    }

    /// Decodes `%XX`; every other byte stands for itself.
    /// - Throws: `InvalidURI` when a `%` is not followed by two hexadecimal digits.
    package static func percentDecoded(_ bytes: ArraySlice<UInt8>) throws(S3Error) -> [UInt8] {
        guard bytes.contains(UInt8(ascii: "%")) else { return Array(bytes) }
        var decoded: [UInt8] = []
        decoded.reserveCapacity(bytes.count)
        var index = bytes.startIndex
        while index < bytes.endIndex {
            let byte = bytes[index]
            if byte != UInt8(ascii: "%") {
                decoded.append(byte)
                index += 1
                continue
            }
            guard index + 2 < bytes.endIndex, let high = Hexadecimal.value(of: bytes[index + 1]),
                let low = Hexadecimal.value(of: bytes[index + 2])
            else { throw .invalidURI }
            decoded.append(high << 4 | low)
            index += 3
        }
        return decoded
    }
}
