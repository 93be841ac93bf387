extension S3Operation {
    /// The operations that this service has, in the order of docs/s3-compatibility.md.
    package static let implemented: [S3Operation] = [
        .listBuckets,
        .createBucket, .headBucket, .deleteBucket, .getBucketLocation, .getBucketVersioning, .putBucketVersioning,
        .getBucketTagging, .putBucketTagging, .deleteBucketTagging, .listTagsForResource, .tagResource, .untagResource,
        .getBucketPolicy, .putBucketPolicy, .deleteBucketPolicy, .getBucketPolicyStatus,
        .getBucketCors, .putBucketCors, .deleteBucketCors,
        .getPublicAccessBlock, .putPublicAccessBlock, .deletePublicAccessBlock,
        .getBucketOwnershipControls, .putBucketOwnershipControls, .deleteBucketOwnershipControls,
        .getBucketACL, .putBucketACL, .getObjectACL, .putObjectACL,
        .getBucketNotification, .putBucketNotification, .listenBucketNotification,
        .listObjects, .listObjectsV2, .listObjectVersions, .listMultipartUploads,
        .putObject, .postObject, .getObject, .headObject, .getObjectAttributes, .deleteObject, .deleteObjects, .copyObject,
        .renameObject,
        .getObjectTagging, .putObjectTagging, .deleteObjectTagging,
        .createMultipartUpload, .uploadPart, .uploadPartCopy, .completeMultipartUpload, .abortMultipartUpload, .listParts,
    ]

    /// The operation's name in the S3 API reference; also the label of its metrics.
    package var name: String {
        switch self {
        case .listBuckets: "ListBuckets"
        case .createBucket: "CreateBucket"
        case .headBucket: "HeadBucket"
        case .deleteBucket: "DeleteBucket"
        case .getBucketLocation: "GetBucketLocation"
        case .getBucketVersioning: "GetBucketVersioning"
        case .putBucketVersioning: "PutBucketVersioning"
        case .getBucketTagging: "GetBucketTagging"
        case .putBucketTagging: "PutBucketTagging"
        case .deleteBucketTagging: "DeleteBucketTagging"
        case .listTagsForResource: "ListTagsForResource"
        case .tagResource: "TagResource"
        case .untagResource: "UntagResource"
        case .getBucketPolicy: "GetBucketPolicy"
        case .putBucketPolicy: "PutBucketPolicy"
        case .deleteBucketPolicy: "DeleteBucketPolicy"
        case .getBucketPolicyStatus: "GetBucketPolicyStatus"
        case .getBucketCors: "GetBucketCors"
        case .putBucketCors: "PutBucketCors"
        case .deleteBucketCors: "DeleteBucketCors"
        case .getPublicAccessBlock: "GetPublicAccessBlock"
        case .putPublicAccessBlock: "PutPublicAccessBlock"
        case .deletePublicAccessBlock: "DeletePublicAccessBlock"
        case .getBucketOwnershipControls: "GetBucketOwnershipControls"
        case .putBucketOwnershipControls: "PutBucketOwnershipControls"
        case .deleteBucketOwnershipControls: "DeleteBucketOwnershipControls"
        case .getBucketACL: "GetBucketAcl"
        case .putBucketACL: "PutBucketAcl"
        case .getObjectACL: "GetObjectAcl"
        case .putObjectACL: "PutObjectAcl"
        case .getBucketNotification: "GetBucketNotificationConfiguration"
        case .putBucketNotification: "PutBucketNotificationConfiguration"
        case .listenBucketNotification: "ListenBucketNotification"
        case .listObjects: "ListObjects"
        case .listObjectsV2: "ListObjectsV2"
        case .listObjectVersions: "ListObjectVersions"
        case .listMultipartUploads: "ListMultipartUploads"
        case .putObject: "PutObject"
        case .postObject: "PostObject"
        case .getObject: "GetObject"
        case .headObject: "HeadObject"
        case .getObjectAttributes: "GetObjectAttributes"
        case .deleteObject: "DeleteObject"
        case .deleteObjects: "DeleteObjects"
        case .copyObject: "CopyObject"
        case .renameObject: "RenameObject"
        case .getObjectTagging: "GetObjectTagging"
        case .putObjectTagging: "PutObjectTagging"
        case .deleteObjectTagging: "DeleteObjectTagging"
        case .createMultipartUpload: "CreateMultipartUpload"
        case .uploadPart: "UploadPart"
        case .uploadPartCopy: "UploadPartCopy"
        case .completeMultipartUpload: "CompleteMultipartUpload"
        case .abortMultipartUpload: "AbortMultipartUpload"
        case .listParts: "ListParts"
        case .absentFeature(let name), .notImplemented(let name): name
        }
    }
}
