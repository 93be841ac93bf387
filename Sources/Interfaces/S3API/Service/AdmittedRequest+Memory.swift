import Authorization
import HTTP1Server
import MetadataState

extension AdmittedRequest {
    /// The largest is that of DeleteObjects. Each operation has its own bound besides.
    static var documentByteCountMax: Int { 7 << 20 }
    /// A key has at most 1,024 bytes; its escapes and what is told of it are more.
    private static var listedKeyByteCount: Int { 4 << 10 }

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
            return Self.listedKeyByteCount * min(max(asked ?? .max, 1), ListingParameters.keyCountMax)
        // Up to 10,000 buckets, or the record of 10,000 parts.
        case .listBuckets, .getObjectAttributes: return 3 << 20
        // Up to 1,000 parts or rules.
        case .listParts, .getBucketLifecycle: return 512 << 10
        default:
            guard request.operation.row.body == .document else { return BucketDocuments.byteCountMax }
            return 2 * min(Int(clamping: plan.declaredByteCount ?? .max), Self.documentByteCountMax)
        }
    }
}
