import Authorization
import HTTP1Server
import MetadataState

extension AdmittedRequest {
    /// The largest is that of DeleteObjects. Each operation has its own bound besides.
    static var documentByteCountMax: Int { 7 << 20 }
    /// A key has at most 1,024 bytes; its escapes and what is told of it are more.
    private static var listedKeyByteCount: Int { 4 << 10 }
    /// An object's attributes have up to 32 KiB. They are escaped first, and then copied into the page.
    private static var describedKeyByteCount: Int { 256 << 10 }
    /// A page of metadata ends after 1 MiB.
    private static var describedPageByteCount: Int { 12 << 20 }
    /// XML's escapes make a text up to six times as long, and it is in memory as bytes and decoded too.
    private static var escapingFactor: Int { 8 }

    /// What the decoded request and its response take in memory at once. A listing's size is known when it is written: of many that
    /// are asked for together, all would be there before the first is counted.
    var heldByteCount: Int {
        switch request.operation {
        case .getObject: return HTTPResponsePiece.firstByteCountMax
        case .headObject, .putObject, .uploadPart, .deleteObject: return 0
        case .listObjects, .listObjectsV2, .listObjectVersions, .listMultipartUploads:
            let asked = request.query.string(request.operation == .listMultipartUploads ? "max-uploads" : "max-keys").flatMap {
                Int($0)
            }
            let count = min(max(asked ?? .max, 1), ListingParameters.keyCountMax)
            let canListMetadata = request.operation == .listObjectsV2 || request.operation == .listObjectVersions
            guard canListMetadata, (try? request.listsMetadata()) == true else { return Self.listedKeyByteCount * count }
            return min(Self.describedKeyByteCount * count, Self.describedPageByteCount)
        // Up to 10,000 buckets, or the record of 10,000 parts.
        case .listBuckets, .getObjectAttributes: return 3 << 20
        // Up to 1,000 parts.
        case .listParts: return 512 << 10
        case .getBucketLifecycle: return Self.escapingFactor * BucketDocumentKind.lifecycle.byteCountMax
        // More for a document would fill the share while the body arrives, and slow senders would then be cut off sooner.
        default:
            guard request.operation.row.body == .document else { return BucketDocuments.byteCountMax }
            return 2 * min(Int(clamping: plan.declaredByteCount ?? .max), Self.documentByteCountMax)
        }
    }
}
