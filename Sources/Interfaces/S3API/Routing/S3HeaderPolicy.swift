package import Authorization
package import NIOHTTP1
import TextFormats

/// What becomes of headers that ask for things this service does not have.
///
/// A header is refused by name where ignoring it would break what it promises, and
/// ignored where nothing is lost. docs/reference/s3-compatibility.md has the list.
package enum S3HeaderPolicy {
    /// A request's headers, sorted in one walk. Each later look at `rest` is a walk over it, and most requests have little there.
    struct Sorted {
        /// Of a repeated one the first.
        private(set) var host, contentLength: String?
        private(set) var authentication = AuthenticationHeaders()
        /// Without the two, and without those that mean nothing once a request is authenticated. The lines of a repeated header are
        /// joined by commas, as they are for the signature, so that policies and operations see just what was signed. Only those that
        /// `check` refuses stay apart.
        var rest = HTTPHeaders()
        /// One bit for each length of a name in `rest`.
        private var nameLengths: UInt64 = 0

        /// False saves a walk over `rest`.
        func mayHave(_ name: StaticString) -> Bool { (nameLengths &>> UInt64(name.utf8CodeUnitCount)) & 1 == 1 }

        init(_ headers: HTTPHeaders) {
            var kept: [(String, String)] = []
            for (name, value) in headers {
                if ASCIICase.equal(name, "host") {
                    if case nil = host { host = value }
                } else if ASCIICase.equal(name, "content-length") {
                    if case nil = contentLength { contentLength = value }
                } else if !authentication.take(name, value), !isSpent(name) {
                    if kept.isEmpty { kept.reserveCapacity(headers.count) }
                    if let place = kept.firstIndex(where: { ASCIICase.equal($0.0, name) }), !hasOneValue(name) {
                        kept[place].1 += "," + value
                    } else {
                        kept.append((name, value))
                        nameLengths |= 1 &<< UInt64(name.utf8.count)
                    }
                }
            }
            if !kept.isEmpty { rest = HTTPHeaders(kept) }
        }
    }

    private static func isSpent(_ name: String) -> Bool {
        // The length rules most names out.
        switch name.utf8.count {
        case 6: ASCIICase.equal(name, "accept")
        case 10: ASCIICase.equal(name, "connection")
        case 15: ASCIICase.equal(name, "accept-encoding") || ASCIICase.equal(name, "amz-sdk-request")
        case 21: ASCIICase.equal(name, "amz-sdk-invocation-id")
        default: false
        }
    }

    /// Headers that are no lists, and whose joined lines could pass for a value or be ignored. Others, such as a checksum or a length, are
    /// refused when their value is read.
    private static let singleValueHeaders = [
        "x-amz-acl", "x-amz-checksum-mode", "x-amz-client-token", "x-amz-copy-source",
        "x-amz-copy-source-if-modified-since", "x-amz-copy-source-if-unmodified-since", "x-amz-metadata-directive",
        "x-amz-object-ownership", "x-amz-rename-source", "x-amz-rename-source-if-modified-since",
        "x-amz-rename-source-if-unmodified-since", "x-amz-server-side-encryption-aws-kms-key-id", "x-amz-storage-class",
        "x-amz-tagging", "x-amz-tagging-directive",
        "x-amz-website-redirect-location",
    ]

    private static func hasOneValue(_ name: String) -> Bool { singleValueHeaders.contains { ASCIICase.equal(name, $0) } }

    /// - Throws: `NotImplemented` naming the header; `InvalidArgument` for one that has a single value and stands there twice.
    package static func check(_ headers: HTTPHeaders, of operation: S3Operation = .putObject) throws(S3Error) {
        for (name, value) in headers where ASCIICase.hasPrefix(name, "x-") {
            guard ASCIICase.hasPrefix(name, "x-amz-") else {
                if ASCIICase.hasPrefix(name, MinIOExtensions.headerPrefix) {
                    try MinIOExtensions.check(header: name, value: value, of: operation)
                }
                continue
            }
            if ASCIICase.equal(name, MinIOExtensions.archiveHeader) {
                try MinIOExtensions.checkArchive(value: value, among: headers, of: operation)
            }
            // Lowercasing costs more than all the comparisons, so ordinary headers avoid it.
            var lowercased: String { name.lowercased() }
            if ASCIICase.equal(name, "x-amz-write-offset-bytes") { throw .notImplemented(header: lowercased, value: value) }
            if ASCIICase.equal(name, "x-amz-bucket-object-lock-enabled"), Bool(value.lowercased()) == nil {
                throw .invalidArgument("The value must be true or false.", name: lowercased, value: value)
            }
            if hasOneValue(name), headers.count(where: { ASCIICase.equal($0.name, name) }) > 1 { throw .repeated(lowercased) }
            if protectionPrefixes.contains(where: { ASCIICase.hasPrefix(name, $0) }),
                !protectionHeaders.contains(where: { ASCIICase.equal(name, $0) })
            {
                throw .notImplemented(header: lowercased)
            }
        }
    }

    /// Any other header of these families, such as an event hold, asks for a protection that the object would not get.
    private static let protectionPrefixes = ["x-amz-object-lock-", EncryptionHeaders.algorithm]
    private static let protectionHeaders: [String] = [
        "x-amz-object-lock-mode", "x-amz-object-lock-retain-until-date", "x-amz-object-lock-legal-hold",
        EncryptionHeaders.algorithm, EncryptionHeaders.keyID, EncryptionHeaders.context, EncryptionHeaders.bucketKey,
        "\(EncryptionHeaders.customerPrefix)algorithm", "\(EncryptionHeaders.customerPrefix)key",
        "\(EncryptionHeaders.customerPrefix)key-md5",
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
