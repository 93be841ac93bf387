package import Metadata

// None of these switches has a default: whoever adds a change has to say which cluster version brings it.

extension MetadataOperation.Payload {
    /// It must not be proposed below this cluster version, because a member with an older build could not apply it.
    package var neededVersion: ClusterVersion {
        switch self {
        case .change(let change): change.neededVersion
        case .batchOps(let changes): changes.reduce(.first) { max($0, $1.neededVersion) }
        case .transaction(let changes): changes.reduce(.changeFeed) { max($0, $1.neededVersion) }
        }
    }
}

extension MetadataChange {
    fileprivate var neededVersion: ClusterVersion {
        switch self {
        case .putObject(let request): max(request.body.neededVersion, request.checksum?.algorithm.neededVersion ?? .first)
        case .putPart(let request):
            max(
                request.body.neededVersion, request.checksum?.algorithm.neededVersion ?? .first,
                request.crc64 == nil ? .first : .moreChecksums)
        case .createMultipartUpload(let request): request.checksumAlgorithm?.neededVersion ?? .first
        case .completeMultipartUpload(let request):
            request.parts.reduce(request.checksum?.algorithm.neededVersion ?? .first) {
                max($0, $1.checksum?.algorithm.neededVersion ?? .first)
            }
        case .setBucketTagging(let request): request.expected == nil ? .first : .swapsBucketTags
        case .deleteObject, .updateMetadata, .deleteBucket, .setBucketVersioning, .abortMultipartUpload, .setObjectTagging,
            .abandonBodies:
            .first
        // With any document it is another type of operation, which is newer than some kinds of documents.
        case .createBucket(let request):
            request.documents.kinds.map { max(.accessControlLists, $0.neededVersion) }.max() ?? .first
        case .setBucketDocument(let request): request.kind.neededVersion
        case .changeAccess: .accessRecords
        case .setObjectACL: .accessControlLists
        case .checkObject, .trimChanges, .setCursor: .changeFeed
        case .renameObject: .renaming
        }
    }
}

extension ObjectBody {
    fileprivate var neededVersion: ClusterVersion {
        switch self {
        case .inline, .stored: .first
        case .external: .changeFeed
        }
    }
}

extension ChecksumAlgorithm {
    fileprivate var neededVersion: ClusterVersion { needsMoreChecksums ? .moreChecksums : .first }
}

extension BucketDocumentKind {
    fileprivate var neededVersion: ClusterVersion {
        switch self {
        case .policy, .cors, .publicAccessBlock: .bucketDocuments
        case .accessControlList, .ownershipControls: .accessControlLists
        case .notification: .changeFeed
        }
    }
}

extension StoredFeature {
    package var neededVersion: ClusterVersion {
        switch self {
        case .moreChecksums: .moreChecksums
        case .widerPolicies: .widerPolicies
        }
    }
}
