package import HTTPServer
package import Metadata
package import NIOCore
package import NIOHTTP1

/// Who made a request, once its signature has been verified.
package struct S3Identity: Sendable, Hashable {
    package var accessKey: String
    package var owner: Owner
    /// By Signature Version 2, which policies may refuse.
    package var isVersion2: Bool
    /// With a key or a session that the replicated state knows; nil: the root user of an account, or nobody.
    var recorded: RecordedCaller?

    package init(accessKey: String, owner: Owner, isVersion2: Bool = false) {
        self.accessKey = accessKey
        self.owner = owner
        self.isVersion2 = isVersion2
    }

    package init(_ credential: S3Credential, isVersion2: Bool = false) {
        self.init(accessKey: credential.accessKey, owner: credential.owner, isVersion2: isVersion2)
        recorded = credential.recorded
    }

    /// Who signs nothing. The canonical id is the one that S3 has for all of them.
    package static let anonymous = S3Identity(
        accessKey: "", owner: Owner(canonicalID: "65a011a29cdf8ec533ec3d1ccaae921c", displayName: "anonymous"))

    package var isAnonymous: Bool { accessKey.isEmpty }
    /// Of an account of the configuration, which may do all in it.
    var isRoot: Bool { if case nil = recorded { !isAnonymous } else { false } }
}

/// What a request's right to use its bucket rests on.
package struct BucketRight: Sendable, Hashable {
    /// The bucket's documents that admit the caller; nil: the caller owns the bucket, which has none.
    package var documents: CommitPosition?
    /// The version of the access records that admit the caller; nil: they do not matter, or the caller was admitted by a state that was the
    /// cluster's newest after the request had come.
    package var access: CommitPosition?
    /// Without `documents` this is the caller. Whether that is true, the operation finds out (`BucketReference.requiredOwner`).
    package var bucketOwner: Owner
    package var ownership: ObjectOwnership
    /// The object's owner, access control list or tags have the last word (`AccessDecider.check`).
    package var dependsOnObject = false
    /// By a public access block of the bucket or of its owner's account.
    var refusesPublicACLs = false

    package init(
        documents: CommitPosition? = nil, access: CommitPosition? = nil, bucketOwner: Owner,
        ownership: ObjectOwnership = .bucketOwnerEnforced
    ) {
        self.documents = documents
        self.access = access
        self.bucketOwner = bucketOwner
        self.ownership = ownership
    }
}

/// A request that has been parsed, routed and authenticated: all that an operation's handler needs.
package struct S3Request: Sendable {
    package var operation: S3Operation
    package var method: HTTPMethod
    /// Percent-decoded; empty for service-level operations.
    package var bucket: String
    /// Percent-decoded bytes; empty for service- and bucket-level operations. Not yet checked for length or UTF-8.
    package var key: [UInt8]
    package var query: S3Query
    /// As the client reaches the service.
    package var host: String?
    /// Of a request of HTTP: without `Host`, `Content-Length` and those of its signature.
    package var headers: HTTPHeaders
    package var identity: S3Identity
    /// What the caller's right to use the bucket rests on; nil: on owning it.
    package var right: BucketRight?
    package var body: S3RequestBody
    /// 16 upper-case hexadecimal digits, in `x-amz-request-id` and in error documents.
    package var requestID: String
    /// Milliseconds UTC at the request's arrival.
    package var nowMilliseconds: UInt64
    /// The request came over TLS.
    package var isSecure: Bool
    package var tlsVersion: TLSProtocolVersion?
    /// What its signature says of the body.
    var contentHash = ContentHash.unsigned
    /// Those that it gives to its bucket, for conditions; nil: its document has not been read.
    package var bucketTags: [ResourceTag]?
    package var remoteAddress: SocketAddress?
    /// The bucket was named by the host, not by the path.
    package var isVirtualHosted: Bool
    package var eventLoop: any EventLoop
    /// What reads of this request ask of the state.
    package var read: ReadOptions
    /// When its write is answered.
    package var write: WriteConsistency
    /// What it reads is as it was then; nil: as it is.
    package var moment: Moment?

    package init(
        operation: S3Operation, method: HTTPMethod, bucket: String, key: [UInt8], query: S3Query, host: String? = nil,
        headers: HTTPHeaders, identity: S3Identity, body: S3RequestBody, requestID: String, nowMilliseconds: UInt64,
        isSecure: Bool = false,
        remoteAddress: SocketAddress? = nil, isVirtualHosted: Bool = false, eventLoop: any EventLoop,
        read: ReadOptions = .linearizable,
        write: WriteConsistency = .strong
    ) {
        self.operation = operation
        self.method = method
        self.bucket = bucket
        self.key = key
        self.query = query
        self.host = host
        self.headers = headers
        self.identity = identity
        self.body = body
        self.requestID = requestID
        self.nowMilliseconds = nowMilliseconds
        self.isSecure = isSecure
        self.remoteAddress = remoteAddress
        self.isVirtualHosted = isVirtualHosted
        self.eventLoop = eventLoop
        self.read = read
        self.write = write
    }

    /// False: the caller is a root user, and the bucket has no documents.
    var isDecidedByPolicies: Bool { right?.documents != nil || identity.recorded != nil }

    /// Whoever is admitted by documents or access records is held to the newest ones, on a node that is cut off, too.
    package mutating func admit(_ right: BucketRight) {
        self.right = right
        guard isDecidedByPolicies else { return }
        read.consistency = .linearizable
        write = .strong
    }
}

/// A decoded query string, in order of appearance. Names and values are percent-decoded, and `+` is a space.
package struct S3Query: Sendable, Equatable {
    package struct Item: Sendable, Equatable {
        package var name: String
        /// `nil`: no `=`.
        package var value: [UInt8]?

        package init(name: String, value: [UInt8]?) {
            self.name = name
            self.value = value
        }
    }

    package var items: [Item]

    package init(items: [Item] = []) {
        self.items = items
    }

    /// These items instead of its own, for a decision on a part of the request. What policies ask of a presigned URL stays.
    func replacing(by items: [Item]) -> S3Query {
        S3Query(
            items: items
                + self.items.filter { ["X-Amz-Signature", "X-Amz-Date", "AWSAccessKeyId", "Signature"].contains($0.name) })
    }

    package func contains(_ name: String) -> Bool {
        items.contains { $0.name == name }
    }

    /// The first value of that name as bytes; `nil` when the name is absent. An item without `=` has an empty value.
    package func bytes(_ name: String) -> [UInt8]? {
        items.first { $0.name == name }.map { $0.value ?? [] }
    }

    package func string(_ name: String) -> String? {
        bytes(name).map { String(decoding: $0, as: UTF8.self) }
    }
}

/// What the client's checksum headers, trailers and `Content-MD5` promised, and what the bytes turned out to be.
package struct S3BodyDigests: Sendable, Equatable {
    /// The MD5 of the (decoded) body; the ETag of a single-part object. Empty where neither the operation (PutObject,
    /// UploadPart) nor a `Content-MD5` asks for it: hashing is what a body costs most.
    package var md5: [UInt8]
    /// The additional checksum that was asked for (header, trailer or `x-amz-sdk-checksum-algorithm`), already verified where the client gave its value.
    package var checksum: ObjectChecksum?
    /// The CRC64NVME of a part, and of an object for which no checksum was asked.
    package var crc64: UInt64?

    package init(md5: [UInt8], checksum: ObjectChecksum?, crc64: UInt64? = nil) {
        self.md5 = md5
        self.checksum = checksum
        self.crc64 = crc64
    }
}

/// A request's body, decoded from `aws-chunked` where that is used.
///
/// Verification is part of reading: the last step (the `nil` of the stream, or `collect` returning) happens only after payload
/// hash, chunk signatures, `Content-MD5`, additional checksum and declared length have all been found right.
package protocol S3BodyStream: Sendable {
    /// Bytes of content the client declared (`x-amz-decoded-content-length`, else `Content-Length`); `nil`: not declared.
    var declaredByteCount: UInt64? { get }
    /// For a reader that keeps what it reads, before the first `next()`: waits until so many bytes may be held.
    func reserve(_ byteCount: Int) async throws(S3Error)
    /// The next bytes of content; `nil` at the verified end.
    func next() async throws(S3Error) -> ByteBuffer?
    /// Available after `next()` has returned `nil`.
    var digests: S3BodyDigests { get async }
}

package enum S3RequestBody: Sendable {
    /// No body, or one that has been collected and verified already.
    case collected(ByteBuffer, S3BodyDigests)
    case streamed(any S3BodyStream)

    package static let none = S3RequestBody.collected(ByteBuffer(), S3BodyDigests(md5: [], checksum: nil))
}

/// One operation's name in the S3 API reference; what the router decides from method, path, query and headers.
package enum S3Operation: Sendable, Hashable {
    case listBuckets
    case createBucket, headBucket, deleteBucket, getBucketLocation, getBucketVersioning, putBucketVersioning
    case getBucketTagging, putBucketTagging, deleteBucketTagging
    /// Of S3 Control, for the tags of a bucket.
    case listTagsForResource, tagResource, untagResource
    case getBucketPolicy, putBucketPolicy, deleteBucketPolicy, getBucketPolicyStatus
    case getBucketCors, putBucketCors, deleteBucketCors
    case getPublicAccessBlock, putPublicAccessBlock, deletePublicAccessBlock
    case getBucketOwnershipControls, putBucketOwnershipControls, deleteBucketOwnershipControls
    case getBucketACL, putBucketACL, getObjectACL, putObjectACL
    case getBucketNotification, putBucketNotification
    /// MinIO's. Without a bucket it listens to all of the caller's account.
    case listenBucketNotification
    case listObjects, listObjectsV2, listObjectVersions, listMultipartUploads
    /// `postObject` is a form until its fields are read, and then a `putObject`.
    case putObject, postObject, getObject, headObject, getObjectAttributes, deleteObject, deleteObjects, copyObject
    case renameObject
    case getObjectTagging, putObjectTagging, deleteObjectTagging
    case createMultipartUpload, uploadPart, uploadPartCopy, completeMultipartUpload, abortMultipartUpload, listParts
    /// One of a feature that no bucket has here: `AbsentFeature.all` has the answer to that name.
    case absentFeature(String)
    /// A known operation of S3 that this service does not have; the name is the API reference's (`PutBucketAcl` …).
    case notImplemented(String)
}
