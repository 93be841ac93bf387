import Authorization
import NIOHTTP1
import TextFormats

/// Refuses the extensions of MinIO that this service lacks, including unknown ones. If they were ignored, the request would succeed
/// without doing what it says. docs/reference/mc.md has the table.
enum MinIOExtensions {
    static var headerPrefix: String { "x-minio-" }
    static var archiveHeader: String { "x-amz-meta-snowball-auto-extract" }

    /// For a header that has `headerPrefix`.
    @inline(never)
    static func check(header: String, value: String, of operation: S3Operation) throws(S3Error) {
        let (name, isOff) = (header.lowercased(), ASCIICase.equal(value, "false"))
        switch name {
        case "x-minio-extract":
            if !isOff { throw refusal(name, "Download the archive to read the files in it.") }
        case "x-minio-force-delete":
            // DeleteBucket itself refuses a bucket that is not empty.
            if !isOff, operation != .deleteBucket {
                throw refusal(name, "Delete each version instead, as mc rm --recursive --versions --force does.")
            }
        case "x-minio-force-create" where operation == .createBucket: break
        default: throw .notImplemented(header: name)
        }
    }

    /// A copy or a migration only passes on the metadata of an archive that was stored as it is.
    @inline(never)
    static func checkArchive(value: String, among headers: HTTPHeaders, of operation: S3Operation) throws(S3Error) {
        guard ASCIICase.equal(value, "true"), operation == .putObject || operation == .createMultipartUpload,
            !headers.contains(name: "x-amz-rustfs-last-modified")
        else { return }
        throw refusal(archiveHeader, "This server does not unpack archives. Upload each file as an object.")
    }

    @inline(never)
    static func check(_ query: S3Query, of operation: S3Operation) throws(S3Error) {
        for item in query.items where isRefused(item, in: operation) {
            throw S3Error(
                "NotImplemented", .badRequest,
                "The query parameter \(PathEscape.encode(Array(item.name.utf8.prefix(64)))) asks for a MinIO extension that is not implemented."
            )
        }
    }

    static func isRefused(_ item: S3Query.Item, in operation: S3Operation) -> Bool {
        let name = item.name
        // The first letter rules most names out.
        switch ASCIICase.lower(name.utf8.first ?? 0) {
        case UInt8(ascii: "l"): return name == "lambdaArn"
        case UInt8(ascii: "m"): return ASCIICase.hasPrefix(name, "minio-")
        case UInt8(ascii: "q"): return name == "qos" || name == "qos-metrics"
        case UInt8(ascii: "r"): return ASCIICase.hasPrefix(name, "replication-")
        case UInt8(ascii: "x"): return ASCIICase.hasPrefix(name, headerPrefix)
        case UInt8(ascii: "v"):
            // MinIO gives this id to the new version.
            guard name == "versionId", operation.has(.takesObjectACL), let value = item.value else { return false }
            return !value.isEmpty && !value.elementsEqual("null".utf8)
        default: return false
        }
    }

    private static func refusal(_ header: String, _ advice: String) -> S3Error {
        var error = S3Error.notImplemented(header: header)
        error.message += " " + advice
        return error
    }
}
