import Authorization
import NIOHTTP1
import TextFormats

extension S3Query.Item {
    /// Whether a parameter that is not in the routing table could select an operation that this service has never heard of.
    ///
    /// Nearly all sub-resources are words without a value, and links often carry other things that nobody is meant to read. But
    /// `uploadId` selects operations too, so a PUT or a DELETE, which could destroy data, is suspect even if the word has a value.
    func mayBeSubresource(_ method: HTTPMethod, _ level: S3ResourceLevel) -> Bool {
        let isEmpty = value?.isEmpty ?? true
        switch method {
        case .PUT, .DELETE:
            if isPlain { return false }
            return isEmpty || name.utf8.count > 2 && !isOfMinIO
        case .GET, .HEAD: return isEmpty && !isOfListing(level) && !isPlain && !isCacheBuster && !isOfMinIO
        default: return isEmpty && !isPlain
        }
    }

    /// An extension such as `x-id`, a part of a presigned URL, or the id of a version or a part.
    private var isPlain: Bool {
        if ASCIICase.hasPrefix(name, "x-") { return true }
        switch name {
        case "partNumber", "versionId", "id", "AWSAccessKeyId", "Signature": return true
        default:
            return ASCIICase.hasPrefix(name, "response-") || ASCIICase.hasPrefix(name, "content-")
                || ASCIICase.equal(name, "expires") || ASCIICase.equal(name, "cache-control")
        }
    }

    /// Clients send these without a value if they have none.
    private func isOfListing(_ level: S3ResourceLevel) -> Bool {
        switch name {
        case "prefix", "delimiter", "marker", "continuation-token", "start-after", "encoding-type", "max-keys", "list-type",
            "fetch-owner", "key-marker", "version-id-marker", "upload-id-marker", "max-uploads", "part-number-marker",
            "max-parts", "max-buckets", "bucket-region":
            true
        case "events", "suffix", "ping", "metadata", "withUpdatedAt": level != .object
        default: false
        }
    }

    /// A number, a hash or a version, such as `?1700000000`, `?deadbeef` or `?v1.2`, or a word that web pages use.
    private var isCacheBuster: Bool {
        name.utf8.count <= 2 || name.allSatisfy(\.isHexDigit) || name == "download" || name == "nocache"
            || !name.utf8.allSatisfy { $0.isLetterOrDigit(or: "-") && !$0.isDigit }
    }

    /// These get an error of their own.
    private var isOfMinIO: Bool { MinIOExtensions.isRefused(self, in: .notImplemented) }
}
