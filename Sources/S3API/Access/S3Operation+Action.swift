import AccessPolicy
import NIOHTTP1

/// What a request needs: an action on something.
struct NeededAction: Sendable {
    enum Resource: Sendable {
        case bucket
        /// The object that the request names.
        case object
        /// What the request puts in its place, which has neither tags nor an access control list yet.
        case newObject
    }

    var action: Action
    var resource: Resource

    static func object(_ action: Action) -> NeededAction { NeededAction(action: action, resource: .object) }
    static func newObject(_ action: Action) -> NeededAction { NeededAction(action: action, resource: .newObject) }
    static func bucket(_ action: Action) -> NeededAction { NeededAction(action: action, resource: .bucket) }
}

extension S3Request {
    /// All of them must be allowed (service authorization reference, "Actions, resources, and condition keys for Amazon S3"). Of
    /// DeleteObjects each key is decided by itself, and of a copy and a renaming the source.
    var neededActions: [NeededAction] {
        let isVersion = query.contains("versionId") || moment != nil
        var needed: [NeededAction]
        switch operation {
        case .deleteObjects: needed = []
        case .listBuckets: needed = [.bucket(.listAllMyBuckets)]
        case .createBucket:
            needed = [.bucket(.createBucket)]
            if grantsToOthers { needed.append(.bucket(.putBucketAcl)) }
            if headers.contains(name: "x-amz-object-ownership") { needed.append(.bucket(.putBucketOwnershipControls)) }
        case .headBucket: needed = [.bucket(.listBucket)]
        case .listObjects, .listObjectsV2: needed = [.bucket(moment == nil ? .listBucket : .listBucketVersions)]
        case .deleteBucket: needed = [.bucket(.deleteBucket)]
        case .getBucketLocation: needed = [.bucket(.getBucketLocation)]
        case .getBucketVersioning: needed = [.bucket(.getBucketVersioning)]
        case .putBucketVersioning: needed = [.bucket(.putBucketVersioning)]
        case .getBucketTagging: needed = [.bucket(.getBucketTagging)]
        case .putBucketTagging, .deleteBucketTagging: needed = [.bucket(.putBucketTagging)]
        case .listTagsForResource: needed = [.bucket(.listTagsForResource)]
        case .tagResource: needed = [.bucket(.tagResource)]
        case .untagResource: needed = [.bucket(.untagResource)]
        case .getBucketPolicy: needed = [.bucket(.getBucketPolicy)]
        case .getBucketPolicyStatus: needed = [.bucket(.getBucketPolicyStatus)]
        case .putBucketPolicy: needed = [.bucket(.putBucketPolicy)]
        case .deleteBucketPolicy: needed = [.bucket(.deleteBucketPolicy)]
        case .getBucketCors: needed = [.bucket(.getBucketCORS)]
        case .putBucketCors, .deleteBucketCors: needed = [.bucket(.putBucketCORS)]
        case .getPublicAccessBlock:
            needed = [.bucket(bucket.isEmpty ? .getAccountPublicAccessBlock : .getBucketPublicAccessBlock)]
        case .putPublicAccessBlock, .deletePublicAccessBlock:
            needed = [.bucket(bucket.isEmpty ? .putAccountPublicAccessBlock : .putBucketPublicAccessBlock)]
        case .getBucketOwnershipControls: needed = [.bucket(.getBucketOwnershipControls)]
        case .putBucketOwnershipControls, .deleteBucketOwnershipControls: needed = [.bucket(.putBucketOwnershipControls)]
        case .getBucketACL: needed = [.bucket(.getBucketAcl)]
        case .putBucketACL: needed = [.bucket(.putBucketAcl)]
        case .getBucketNotification: needed = [.bucket(.getBucketNotification)]
        case .putBucketNotification: needed = [.bucket(.putBucketNotification)]
        case .listenBucketNotification: needed = [.bucket(bucket.isEmpty ? .listenNotification : .listenBucketNotification)]
        case .getObjectACL: needed = [.object(isVersion ? .getObjectVersionAcl : .getObjectAcl)]
        case .putObjectACL: needed = [.object(isVersion ? .putObjectVersionAcl : .putObjectAcl)]
        case .listObjectVersions: needed = [.bucket(.listBucketVersions)]
        case .listMultipartUploads: needed = [.bucket(.listBucketMultipartUploads)]
        case .getObject, .headObject: needed = [.object(isVersion ? .getObjectVersion : .getObject)]
        case .getObjectAttributes:
            needed =
                isVersion
                ? [.object(.getObjectVersion), .object(.getObjectVersionAttributes)]
                : [.object(.getObject), .object(.getObjectAttributes)]
        case .deleteObject: needed = [.object(isVersion ? .deleteObjectVersion : .deleteObject)]
        case .getObjectTagging: needed = [.object(isVersion ? .getObjectVersionTagging : .getObjectTagging)]
        case .putObjectTagging: needed = [.object(isVersion ? .putObjectVersionTagging : .putObjectTagging)]
        case .deleteObjectTagging: needed = [.object(isVersion ? .deleteObjectVersionTagging : .deleteObjectTagging)]
        case .putObject, .postObject, .copyObject, .renameObject, .createMultipartUpload, .uploadPart, .uploadPartCopy,
            .completeMultipartUpload:
            needed = [.object(.putObject)]
        case .abortMultipartUpload: needed = [.object(.abortMultipartUpload)]
        case .listParts: needed = [.object(.listMultipartUploadParts)]
        // They say and change nothing.
        case .absentFeature: needed = [.bucket(.listBucket)]
        case .notImplemented: needed = []
        }
        // The answer would tell something of an object that the caller may not read.
        if operation.comparesTag, headers.contains(name: "if-match") || headers["if-none-match"].contains(where: { $0 != "*" })
        {
            needed.append(.newObject(.getObject))
        }
        if operation == .renameObject,
            headers.contains(where: { ASCIICase.hasPrefix($0.name, "if-") && !ASCIICase.equal($0.name, "if-none-match") })
        {
            needed.append(.newObject(.getObject))
        }
        if operation.describesObject, headers.contains(name: "x-amz-tagging") { needed.append(.newObject(.putObjectTagging)) }
        if operation.takesObjectACL, grantsToOthers { needed.append(.newObject(.putObjectAcl)) }
        return needed
    }
}

extension S3Operation {
    /// Whether its headers may have an access control list for the object that it makes. A completed upload has that of its
    /// beginning.
    var takesObjectACL: Bool {
        switch self {
        case .putObject, .copyObject, .createMultipartUpload: true
        default: false
        }
    }

    /// Whether its headers say which tags, storage class and access control list the object has at its key. A renaming is decided with
    /// those of its source in their place.
    var describesObject: Bool { takesObjectACL || self == .renameObject }

    /// It may depend on the object that it replaces or deletes, or that a transaction checks.
    fileprivate var comparesTag: Bool {
        switch self {
        case .putObject, .copyObject, .completeMultipartUpload, .deleteObject, .renameObject, .getObjectTagging: true
        default: false
        }
    }

    /// Its handler asks `AccessDecider.check` about the object that the request names.
    var asksObject: Bool {
        switch self {
        case .getObject, .headObject, .getObjectAttributes, .getObjectTagging, .putObjectTagging, .deleteObjectTagging,
            .getObjectACL, .putObjectACL:
            true
        default: false
        }
    }

    /// Of those that need `s3:PutObject`; nil: it does not.
    var createsObject: Bool? {
        switch self {
        case .putObject, .postObject, .copyObject, .renameObject, .completeMultipartUpload: true
        case .createMultipartUpload, .uploadPart, .uploadPartCopy: false
        default: nil
        }
    }
}

extension S3Request {
    /// It may open an object or a bucket to others, which a public access block forbids.
    var opensToOthers: Bool {
        switch operation {
        case .putBucketACL, .putObjectACL: true
        default: operation.takesObjectACL && grantsToOthers
        }
    }
}
