/// One of our actions, and the actions that MinIO asks for when it gets the same requests.
struct MinIORight: Sendable {
    enum Subject: CaseIterable, Sendable {
        case account, bucket, object
        /// We decide it for an object, and MinIO for the object's bucket.
        case objectByBucket
    }

    /// Names are without `s3:`.
    let action: String
    let subject: Subject
    /// An Allow gives the right if it covers all actions of one of these lists.
    let allowedBy: [[String]]
    /// A Deny takes the right if it covers one of these.
    let deniedBy: [String]
    /// Where only some of the requests for the action are meant.
    var condition: MinIOCondition.Translated?

    private init(_ action: String, _ subject: Subject, as name: String? = nil, alsoDeniedBy others: [String] = []) {
        (self.action, self.subject) = (action, subject)
        (allowedBy, deniedBy) = ([[name ?? action]], [name ?? action] + others)
    }

    private init(_ action: String, _ subject: Subject, allowedBy: [[String]]) {
        (self.action, self.subject, self.allowedBy, deniedBy) = (action, subject, allowedBy, allowedBy.flatMap { $0 })
    }

    /// An action that is missing here is given to nobody, not even by `s3:*`: MinIO has no such right to give.
    static let all: [MinIORight] = {
        let ofObjects = [
            "AbortMultipartUpload", "BypassGovernanceRetention", "DeleteObject", "DeleteObjectTagging", "GetObject",
            "GetObjectAttributes", "GetObjectLegalHold", "GetObjectRetention", "GetObjectTagging", "ListMultipartUploadParts",
            "PutObject", "PutObjectLegalHold", "PutObjectRetention", "RestoreObject",
        ]
        let ofBuckets = [
            "CreateBucket", "DeleteBucket", "DeleteBucketPolicy", "GetBucketLocation", "GetBucketNotification",
            "GetBucketObjectLockConfiguration", "GetBucketPolicy", "GetBucketPolicyStatus", "GetBucketTagging",
            "GetBucketVersioning", "GetEncryptionConfiguration", "GetLifecycleConfiguration", "GetReplicationConfiguration",
            "ListBucket", "ListBucketMultipartUploads", "PutBucketNotification", "PutBucketObjectLockConfiguration",
            "PutBucketPolicy", "PutBucketTagging", "PutBucketVersioning", "PutEncryptionConfiguration",
            "PutLifecycleConfiguration", "PutReplicationConfiguration",
        ]
        var rights = ofObjects.map { MinIORight($0, .object) } + ofBuckets.map { MinIORight($0, .bucket) }
        rights += [
            MinIORight("ListAllMyBuckets", .account),
            // MinIO asks for the same action whether a request names a version or not, with two exceptions.
            MinIORight("GetObjectVersion", .object, as: "GetObject"),
            MinIORight("GetObjectVersionTagging", .object, as: "GetObjectTagging"),
            MinIORight("PutObjectVersionTagging", .object, as: "PutObjectTagging"),
            MinIORight("DeleteObjectVersionTagging", .object, as: "DeleteObjectTagging"),
            MinIORight("DeleteObjectVersion", .object, as: "DeleteObject", alsoDeniedBy: ["DeleteObjectVersion"]),
            MinIORight("GetObjectVersionAttributes", .object, allowedBy: [["GetObjectVersionAttributes", "GetObjectVersion"]]),
            MinIORight("ListBucketVersions", .bucket, allowedBy: [["ListBucketVersions"], ["ListBucket"]]),
            MinIORight("GetBucketCORS", .bucket, as: "GetBucketCors"),
            MinIORight("PutBucketCORS", .bucket, allowedBy: [["PutBucketCors", "DeleteBucketCors"]]),
            MinIORight("ListTagsForResource", .bucket, as: "GetBucketTagging"),
            MinIORight("TagResource", .bucket, as: "PutBucketTagging"),
            MinIORight("UntagResource", .bucket, as: "PutBucketTagging"),
            // For `mc watch`. AWS has no such actions, and neither have our earlier releases, but all of them accept a pattern.
            MinIORight("ListenBucketNotification*", .bucket, as: "ListenBucketNotification"),
            MinIORight("ListenNotification*", .account, as: "ListenNotification"),
            MinIORight("GetBucketAcl", .bucket, as: "GetBucketPolicy"),
            MinIORight("PutBucketAcl", .bucket, as: "PutBucketPolicy"),
            MinIORight("GetObjectAcl", .objectByBucket, as: "GetBucketPolicy"),
            MinIORight("GetObjectVersionAcl", .objectByBucket, as: "GetBucketPolicy"),
            MinIORight("PutObjectAcl", .objectByBucket, as: "PutBucketPolicy"),
            MinIORight("PutObjectVersionAcl", .objectByBucket, as: "PutBucketPolicy"),
            tagging, taggingInUpload,
        ]
        return rights
    }()

    /// An upload with tags needs only PutObject in MinIO, and PutObjectTagging as well here.
    static let tagging = MinIORight("PutObjectTagging", .object).inUploads(false)
    static let taggingInUpload = MinIORight("PutObjectTagging", .object, as: "PutObject").inUploads(true)

    /// Only the requests of an upload have a value for the key.
    private func inUploads(_ isUpload: Bool) -> MinIORight {
        var right = self
        right.condition = .init(operation: "Null", key: "s3:ObjectCreationOperation", values: ["\(!isUpload)"])
        return right
    }

    func isCovered(by statement: MinIOPolicy.Statement) -> Bool {
        statement.isAllow
            ? allowedBy.contains { $0.allSatisfy(statement.covers) } : deniedBy.contains(where: statement.covers)
    }
}
