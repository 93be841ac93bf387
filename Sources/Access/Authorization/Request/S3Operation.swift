package import AccessPolicy

/// An operation of the S3 API, in the order of docs/reference/s3-compatibility.md. Its `row` holds the facts about it.
package enum S3Operation: Sendable, CaseIterable {
    case listBuckets
    case createBucket, headBucket, deleteBucket, getBucketLocation, getBucketVersioning, putBucketVersioning
    /// Our own. It declares that the bucket needs its read-through source no more.
    case endReadThrough
    case getBucketTagging, putBucketTagging, deleteBucketTagging
    /// Of S3 Control, for the tags of a bucket.
    case listTagsForResource, tagResource, untagResource
    case getBucketPolicy, putBucketPolicy, deleteBucketPolicy, getBucketPolicyStatus
    case getBucketCors, putBucketCors, deleteBucketCors
    case getPublicAccessBlock, putPublicAccessBlock, deletePublicAccessBlock
    case getBucketOwnershipControls, putBucketOwnershipControls, deleteBucketOwnershipControls
    case getBucketACL, putBucketACL, getObjectACL, putObjectACL
    case getBucketLifecycle, putBucketLifecycle, deleteBucketLifecycle
    case getBucketEncryption, putBucketEncryption, deleteBucketEncryption
    case getObjectLockConfiguration, putObjectLockConfiguration
    case getObjectRetention, putObjectRetention, getObjectLegalHold, putObjectLegalHold, restoreObject
    case getBucketNotification, putBucketNotification
    /// MinIO's. Without a bucket it listens to all of the caller's account.
    case listenBucketNotification
    case listObjects, listObjectsV2, listObjectVersions, listMultipartUploads
    /// `postObject` is a form until its fields are read, and then a `putObject`.
    case putObject, postObject, getObject, headObject, getObjectAttributes, deleteObject, deleteObjects, copyObject
    case renameObject
    case getObjectTagging, putObjectTagging, deleteObjectTagging
    case createMultipartUpload, uploadPart, uploadPartCopy, completeMultipartUpload, abortMultipartUpload, listParts
    /// Only gRPC has these.
    case listReleasedBodies, acknowledgeReleasedBodies
    /// Stands for every operation of a feature that no bucket has here. Its answer is fixed, and changes nothing.
    case absentFeature
    /// Stands for every other operation that this service does not have.
    case notImplemented

    /// The table of operations. A row holds only constants, so reading it does not allocate.
    package var row: Row {
        switch self {
        case .listBuckets:
            Row("ListBuckets", .service(.get), .listAllMyBuckets, body: .none, audit: .never, traits: .tellsRegion)
        case .createBucket:
            Row("CreateBucket", .bucket(.put), .createBucket, body: .document, audit: .ifGranting, traits: .takesACL)
        case .headBucket: Row("HeadBucket", .bucket(.head), .listBucket, body: .none, audit: .never)
        case .deleteBucket: Row("DeleteBucket", .bucket(.delete), .deleteBucket, body: .none, audit: .always)
        case .getBucketLocation:
            Row(
                "GetBucketLocation", .bucket(.get, "location"), .getBucketLocation, body: .none, audit: .never,
                traits: .tellsRegion)
        case .getBucketVersioning:
            Row("GetBucketVersioning", .bucket(.get, "versioning"), .getBucketVersioning, body: .none, audit: .never)
        case .putBucketVersioning:
            Row("PutBucketVersioning", .bucket(.put, "versioning"), .putBucketVersioning, body: .document, audit: .always)
        case .endReadThrough:
            Row("EndReadThrough", .bucket(.put, "endReadThrough"), .putBucketVersioning, body: .none, audit: .always)
        case .getBucketTagging: Row("GetBucketTagging", .bucket(.get, "tagging"), .getBucketTagging, body: .none, audit: .never)
        case .putBucketTagging:
            Row("PutBucketTagging", .bucket(.put, "tagging"), .putBucketTagging, body: .document, audit: .always)
        case .deleteBucketTagging:
            Row("DeleteBucketTagging", .bucket(.delete, "tagging"), .putBucketTagging, body: .none, audit: .always)
        case .listTagsForResource: Row("ListTagsForResource", .bucket(.get), .listTagsForResource, body: .none, audit: .never)
        case .tagResource: Row("TagResource", .bucket(.post), .tagResource, body: .document, audit: .always)
        case .untagResource: Row("UntagResource", .bucket(.delete), .untagResource, body: .none, audit: .always)
        case .getBucketPolicy: Row("GetBucketPolicy", .bucket(.get, "policy"), .getBucketPolicy, body: .none, audit: .never)
        case .putBucketPolicy:
            Row("PutBucketPolicy", .bucket(.put, "policy"), .putBucketPolicy, body: .document, audit: .always)
        case .deleteBucketPolicy:
            Row("DeleteBucketPolicy", .bucket(.delete, "policy"), .deleteBucketPolicy, body: .none, audit: .always)
        case .getBucketPolicyStatus:
            Row("GetBucketPolicyStatus", .bucket(.get, "policyStatus"), .getBucketPolicyStatus, body: .none, audit: .never)
        case .getBucketCors: Row("GetBucketCors", .bucket(.get, "cors"), .getBucketCORS, body: .none, audit: .never)
        case .putBucketCors:
            Row("PutBucketCors", .bucket(.put, "cors"), .putBucketCORS, body: .document, audit: .always)
        case .deleteBucketCors:
            Row("DeleteBucketCors", .bucket(.delete, "cors"), .putBucketCORS, body: .none, audit: .always)
        case .getPublicAccessBlock:
            Row(
                "GetPublicAccessBlock", .bucket(.get, "publicAccessBlock"), .getBucketPublicAccessBlock,
                ofAccount: .getAccountPublicAccessBlock, body: .none, audit: .never)
        case .putPublicAccessBlock:
            Row(
                "PutPublicAccessBlock", .bucket(.put, "publicAccessBlock"), .putBucketPublicAccessBlock,
                ofAccount: .putAccountPublicAccessBlock, body: .document, audit: .always)
        case .deletePublicAccessBlock:
            Row(
                "DeletePublicAccessBlock", .bucket(.delete, "publicAccessBlock"), .putBucketPublicAccessBlock,
                ofAccount: .putAccountPublicAccessBlock, body: .none, audit: .always)
        case .getBucketOwnershipControls:
            Row(
                "GetBucketOwnershipControls", .bucket(.get, "ownershipControls"), .getBucketOwnershipControls, body: .none,
                audit: .never)
        case .putBucketOwnershipControls:
            Row(
                "PutBucketOwnershipControls", .bucket(.put, "ownershipControls"), .putBucketOwnershipControls, body: .document,
                audit: .always)
        case .deleteBucketOwnershipControls:
            Row(
                "DeleteBucketOwnershipControls", .bucket(.delete, "ownershipControls"), .putBucketOwnershipControls,
                body: .none, audit: .always)
        case .getBucketACL: Row("GetBucketAcl", .bucket(.get, "acl"), .getBucketAcl, body: .none, audit: .never)
        case .putBucketACL:
            Row("PutBucketAcl", .bucket(.put, "acl"), .putBucketAcl, body: .document, audit: .always, traits: .takesACL)
        case .getObjectACL:
            Row(
                "GetObjectAcl", .object(.get, "acl"), .getObjectAcl, ofVersion: .getObjectVersionAcl, body: .none,
                audit: .never, traits: .asksObject)
        case .putObjectACL:
            Row(
                "PutObjectAcl", .object(.put, "acl"), .putObjectAcl, ofVersion: .putObjectVersionAcl, body: .document,
                audit: .always, traits: [.asksObject, .takesACL])
        case .getBucketLifecycle:
            Row(
                "GetBucketLifecycleConfiguration", .bucket(.get, "lifecycle"), .getLifecycleConfiguration, body: .none,
                audit: .never)
        case .putBucketLifecycle:
            Row(
                "PutBucketLifecycleConfiguration", .bucket(.put, "lifecycle"), .putLifecycleConfiguration, body: .document,
                audit: .always)
        case .deleteBucketLifecycle:
            Row("DeleteBucketLifecycle", .bucket(.delete, "lifecycle"), .putLifecycleConfiguration, body: .none, audit: .always)
        case .getBucketEncryption:
            Row("GetBucketEncryption", .bucket(.get, "encryption"), .getEncryptionConfiguration, body: .none, audit: .never)
        case .putBucketEncryption:
            Row(
                "PutBucketEncryption", .bucket(.put, "encryption"), .putEncryptionConfiguration, body: .document, audit: .always
            )
        case .deleteBucketEncryption:
            Row(
                "DeleteBucketEncryption", .bucket(.delete, "encryption"), .putEncryptionConfiguration, body: .none,
                audit: .always)
        case .getObjectLockConfiguration:
            Row(
                "GetObjectLockConfiguration", .bucket(.get, "object-lock"), .getBucketObjectLockConfiguration, body: .none,
                audit: .never)
        case .putObjectLockConfiguration:
            Row(
                "PutObjectLockConfiguration", .bucket(.put, "object-lock"), .putBucketObjectLockConfiguration, body: .document,
                audit: .always)
        case .getObjectRetention:
            Row(
                "GetObjectRetention", .object(.get, "retention"), .getObjectRetention, body: .none, audit: .never,
                traits: .asksObject)
        case .putObjectRetention:
            Row(
                "PutObjectRetention", .object(.put, "retention"), .putObjectRetention, body: .document, audit: .always,
                traits: .learnsProtection)
        case .getObjectLegalHold:
            Row(
                "GetObjectLegalHold", .object(.get, "legal-hold"), .getObjectLegalHold, body: .none, audit: .never,
                traits: .asksObject)
        case .putObjectLegalHold:
            Row(
                "PutObjectLegalHold", .object(.put, "legal-hold"), .putObjectLegalHold, body: .document, audit: .always,
                traits: .learnsProtection)
        case .getBucketNotification:
            Row(
                "GetBucketNotificationConfiguration", .bucket(.get, "notification"), .getBucketNotification, body: .none,
                audit: .never)
        case .putBucketNotification:
            Row(
                "PutBucketNotificationConfiguration", .bucket(.put, "notification"), .putBucketNotification, body: .document,
                audit: .always)
        case .listenBucketNotification:
            Row(
                "ListenBucketNotification", .bucket(.get), .listenBucketNotification, ofAccount: .listenNotification,
                body: .none, audit: .never)
        case .listObjects:
            Row(
                "ListObjects", .bucket(.get), .listBucket, ofVersion: .listBucketVersions, body: .none, audit: .never,
                traits: [.isListing, .looksBack])
        case .listObjectsV2:
            Row(
                "ListObjectsV2", .bucket(.get), .listBucket, ofVersion: .listBucketVersions, body: .none, audit: .never,
                traits: [.isListing, .looksBack])
        case .listObjectVersions:
            Row(
                "ListObjectVersions", .bucket(.get, "versions"), .listBucketVersions, body: .none, audit: .never,
                traits: .isListing)
        case .listMultipartUploads:
            Row(
                "ListMultipartUploads", .bucket(.get, "uploads"), .listBucketMultipartUploads, body: .none, audit: .never,
                traits: .isListing)
        case .putObject:
            Row(
                "PutObject", .object(.put), .putObject, body: .object, audit: .ifGranting,
                traits: [.takesObjectACL, .comparesTag, .createsObject])
        case .postObject:
            Row("PostObject", .object(.post), .putObject, body: .object, audit: .ifGranting, traits: .createsObject)
        case .getObject:
            Row(
                "GetObject", .object(.get), .getObject, ofVersion: .getObjectVersion, body: .none, audit: .never,
                traits: [.asksObject, .looksBack])
        case .headObject:
            Row(
                "HeadObject", .object(.head), .getObject, ofVersion: .getObjectVersion, body: .none, audit: .never,
                traits: [.asksObject, .looksBack])
        case .getObjectAttributes:
            Row(
                "GetObjectAttributes", .object(.get, "attributes"), .getObjectAttributes,
                ofVersion: .getObjectVersionAttributes, body: .none, audit: .never, traits: .asksObject)
        case .deleteObject:
            Row(
                "DeleteObject", .object(.delete), .deleteObject, ofVersion: .deleteObjectVersion, body: .none,
                audit: .ifBypassing, traits: .comparesTag)
        case .deleteObjects: Row("DeleteObjects", .bucket(.post, "delete"), nil, body: .document, audit: .always)
        case .copyObject:
            Row(
                "CopyObject", .object(.put), .putObject, body: .none, audit: .ifGranting,
                traits: [.takesObjectACL, .comparesTag, .createsObject])
        case .renameObject:
            Row(
                "RenameObject", .object(.put, "renameObject"), .putObject, body: .none, audit: .never,
                traits: [.comparesTag, .createsObject, .learnsProtection])
        case .restoreObject:
            Row("RestoreObject", .object(.post, "restore"), .restoreObject, body: .document, audit: .never, traits: .asksObject)
        case .getObjectTagging:
            Row(
                "GetObjectTagging", .object(.get, "tagging"), .getObjectTagging, ofVersion: .getObjectVersionTagging,
                body: .none, audit: .never, traits: [.comparesTag, .asksObject])
        case .putObjectTagging:
            Row(
                "PutObjectTagging", .object(.put, "tagging"), .putObjectTagging, ofVersion: .putObjectVersionTagging,
                body: .document, audit: .always, traits: [.comparesTag, .asksObject])
        case .deleteObjectTagging:
            Row(
                "DeleteObjectTagging", .object(.delete, "tagging"), .deleteObjectTagging,
                ofVersion: .deleteObjectVersionTagging, body: .none, audit: .always, traits: [.comparesTag, .asksObject])
        case .createMultipartUpload:
            Row(
                "CreateMultipartUpload", .object(.post, "uploads"), .putObject, body: .none, audit: .ifGranting,
                traits: .takesObjectACL)
        case .uploadPart:
            Row(
                "UploadPart", .object(.put, "uploadId", with: "partNumber"), .putObject, body: .object, audit: .never,
                traits: .learnsProtection)
        case .uploadPartCopy:
            Row("UploadPartCopy", .object(.put), .putObject, body: .none, audit: .never, traits: .learnsProtection)
        case .completeMultipartUpload:
            Row(
                "CompleteMultipartUpload", .object(.post, "uploadId"), .putObject, body: .document, audit: .never,
                traits: [.comparesTag, .createsObject, .learnsProtection])
        case .abortMultipartUpload:
            Row("AbortMultipartUpload", .object(.delete, "uploadId"), .abortMultipartUpload, body: .none, audit: .never)
        case .listParts: Row("ListParts", .object(.get, "uploadId"), .listMultipartUploadParts, body: .none, audit: .never)
        case .listReleasedBodies: Row("ListReleasedBodies", nil, .readReleasedBodies, body: .none, audit: .never)
        case .acknowledgeReleasedBodies:
            Row("AcknowledgeReleasedBodies", nil, .acknowledgeReleasedBodies, body: .none, audit: .never)
        case .absentFeature: Row("AbsentFeature", nil, .listBucket, body: .document, audit: .never)
        case .notImplemented: Row("NotImplemented", nil, nil, body: .none, audit: .never)
        }
    }

    /// The operations that this service has.
    package static let implemented = allCases.filter { $0.row.route != nil }

    package var name: String { row.name }

    package func has(_ trait: Traits) -> Bool { row.traits.contains(trait) }

    /// Whether its headers say which tags, storage class and access control list the object has at its key. A rename is decided with
    /// those of its source in their place.
    package var describesObject: Bool { has(.takesObjectACL) || self == .renameObject }
}

/// What a path names.
package enum S3ResourceLevel: String, Sendable, CaseIterable {
    case service = "SERVICE"
    case bucket = "BUCKET"
    case object = "OBJECT"
}

extension S3Operation {
    package struct Row: Sendable {
        /// The name in the S3 API reference, and the label of the operation's metrics.
        package let name: String
        package let route: Route?
        /// What a policy must allow (service authorization reference, "Actions, resources, and condition keys for Amazon S3").
        /// DeleteObjects has none, because each of its keys is decided separately.
        package let action: Action?
        /// Replaces `action` when the request names an object's version or reads the past.
        package let versionAction: Action?
        /// Replaces `action` when the request names no bucket and so applies to the caller's account.
        package let accountAction: Action?
        package let body: BodyKind
        /// It has no default, so that nobody adds an operation without deciding.
        package let audit: AuditRule
        package let traits: Traits

        @inline(__always)
        fileprivate init(
            _ name: String, _ route: Route?, _ action: Action?, ofVersion: Action? = nil, ofAccount: Action? = nil,
            body: BodyKind, audit: AuditRule, traits: Traits = []
        ) {
            (self.name, self.route, self.body, self.audit, self.traits) = (name, route, body, audit, traits)
            (self.action, versionAction, accountAction) = (action, ofVersion, ofAccount)
        }
    }

    /// How a client asks for an operation.
    package struct Route: Sendable {
        package enum Method: String, Sendable {
            case get = "GET", head = "HEAD", put = "PUT", post = "POST", delete = "DELETE"
        }

        /// What the operation acts on. The path names it, except in a form, which has its key in a field.
        package let level: S3ResourceLevel
        package let method: Method
        /// The query parameter that selects the operation. Without one, the router needs a rule of its own for it.
        package let subresource: StaticString?
        /// A second parameter that must be present too.
        package let companion: StaticString?

        fileprivate static func service(_ method: Method) -> Route {
            Route(level: .service, method: method, subresource: nil, companion: nil)
        }

        fileprivate static func bucket(_ method: Method, _ subresource: StaticString? = nil) -> Route {
            Route(level: .bucket, method: method, subresource: subresource, companion: nil)
        }

        fileprivate static func object(_ method: Method, _ subresource: StaticString? = nil, with: StaticString? = nil) -> Route
        {
            Route(level: .object, method: method, subresource: subresource, companion: with)
        }
    }

    package enum BodyKind: Sendable, Equatable {
        /// Nothing is expected, and what comes is not used.
        case none
        /// A small document of XML.
        case document
        /// The bytes of an object or of a part; their MD5 is its ETag.
        case object
    }

    package struct Traits: OptionSet, Sendable {
        package let rawValue: UInt16

        package init(rawValue: UInt16) { self.rawValue = rawValue }

        /// Its headers may give the new object an access control list. A completed upload keeps the list it was created with.
        package static let takesObjectACL = Traits(rawValue: 1 << 0)
        /// Its headers may give an access control list to a bucket or to an existing object.
        package static let takesACL = Traits(rawValue: 1 << 1)
        /// It may depend on the entity tag or the revision of the object that it changes, or that a transaction checks.
        package static let comparesTag = Traits(rawValue: 1 << 2)
        /// It makes an object appear. The other operations that need `s3:PutObject` only prepare an upload.
        package static let createsObject = Traits(rawValue: 1 << 3)
        /// Its handler asks for a second decision once it has found the object that the request names.
        package static let asksObject = Traits(rawValue: 1 << 4)
        /// It takes a prefix, a delimiter and a limit. HeadBucket has the action of a listing, but ignores them.
        package static let isListing = Traits(rawValue: 1 << 5)
        /// It can read a bucket as it was at an earlier moment.
        package static let looksBack = Traits(rawValue: 1 << 6)
        /// Clients that do not know the region call it, signed for whatever region they have.
        package static let tellsRegion = Traits(rawValue: 1 << 7)
        /// The lock or the encryption that policies ask for is in its document, upload or source. Its handler decides again.
        package static let learnsProtection = Traits(rawValue: 1 << 8)
    }
}
