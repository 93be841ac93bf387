import Metadata
package import NIOHTTP1

/// What becomes of headers that ask for things this service does not have.
///
/// A header is refused by name where ignoring it would break what it promises (encryption, locks), and
/// ignored where nothing is lost. docs/s3-compatibility.md has the list.
package enum S3HeaderPolicy {
    /// The headers without those that mean nothing once a request is authenticated: of most requests one or two are left. Each later look
    /// at a header is a walk over all of them.
    static func unspent(_ headers: HTTPHeaders) -> HTTPHeaders {
        var unspent: [(String, String)] = []
        unspent.reserveCapacity(headers.count)
        for (name, value) in headers where !isSpent(name) { unspent.append((name, value)) }
        return HTTPHeaders(unspent)
    }

    private static func isSpent(_ name: String) -> Bool {
        // The length rules most names out.
        switch name.utf8.count {
        case 6: ASCIICase.equal(name, "accept")
        case 10: ASCIICase.equal(name, "connection") || ASCIICase.equal(name, "x-amz-date")
        case 13: ASCIICase.equal(name, "authorization")
        case 15: ASCIICase.equal(name, "accept-encoding") || ASCIICase.equal(name, "amz-sdk-request")
        case 20: ASCIICase.equal(name, "x-amz-content-sha256")
        case 21: ASCIICase.equal(name, "amz-sdk-invocation-id")
        default: false
        }
    }

    /// - Throws: `NotImplemented` naming the header; `InvalidArgument` for one that stands there twice, so that policies and operations see
    ///   the same of it.
    package static func check(_ headers: HTTPHeaders) throws(S3Error) {
        for (name, value) in headers where ASCIICase.hasPrefix(name, "x-amz-") {
            let name = name.lowercased()
            switch name {
            case "x-amz-bucket-object-lock-enabled":
                if !ASCIICase.equal(value, "false") { throw .notImplemented(header: name, value: value) }
            case "x-amz-object-lock-legal-hold":
                if value != "OFF" { throw .notImplemented(header: name, value: value) }
            case "x-amz-object-lock-mode", "x-amz-object-lock-retain-until-date", "x-amz-write-offset-bytes":
                throw .notImplemented(header: name, value: value)
            case "x-amz-acl", "x-amz-copy-source", "x-amz-metadata-directive", "x-amz-object-ownership", "x-amz-storage-class",
                "x-amz-tagging", "x-amz-tagging-directive", "x-amz-website-redirect-location":
                if headers[name].count > 1 { throw .repeated(name) }
            case _ where name.hasPrefix("x-amz-grant-"): if headers[name].count > 1 { throw .repeated(name) }
            default:
                if refusedPrefixes.contains(where: { name.hasPrefix($0) }) { throw .notImplemented(header: name) }
            }
        }
    }

    private static let refusedPrefixes = [
        "x-amz-server-side-encryption", "x-amz-copy-source-server-side-encryption",
    ]

    /// Removes `aws-chunked` from `Content-Encoding`: it says how the body travels, not what is stored.
    package static func removeTransferCoding(from headers: inout HTTPHeaders) {
        guard headers.contains(name: "content-encoding") else { return }
        let codings = headers["content-encoding"].flatMap { $0.split(separator: ",") }.map { $0.trimmingSpaces() }
        let kept = codings.filter { !ASCIICase.equal($0, "aws-chunked") }
        guard kept.count < codings.count else { return }
        headers.remove(name: "content-encoding")
        if !kept.isEmpty { headers.add(name: "content-encoding", value: kept.joined(separator: ",")) }
    }
}

extension Substring {
    fileprivate func trimmingSpaces() -> String {
        var text = utf8.drop { $0 == UInt8(ascii: " ") }
        while text.last == UInt8(ascii: " ") { text.removeLast() }
        return String(Substring(text))
    }
}

extension S3Error {
    fileprivate static func repeated(_ name: String) -> S3Error {
        .invalidArgument("The header must not be repeated.", name: name, value: "")
    }
}
