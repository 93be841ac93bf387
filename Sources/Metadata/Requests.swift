// The requests of the engine. A write's request is also the payload of the `MetadataOperation` that carries it through the log.

/// Which state a read may answer from.
package enum ReadConsistency: Hashable, Sendable {
    /// Sees every strong write acknowledged before the read began.
    case linearizable
    /// Sees every strong write acknowledged longer ago than the bound.
    case boundedStaleness(maxStalenessMilliseconds: UInt64)
    /// Whatever the local replica has.
    case eventual
}

/// What a read asks of the state that it is answered from.
package struct ReadOptions: Hashable, Sendable {
    package var consistency: ReadConsistency
    /// The state must contain at least this index of the log, whatever the consistency. 0: any.
    package var minimumIndex: UInt64

    package init(_ consistency: ReadConsistency, minimumIndex: UInt64 = 0) {
        self.consistency = consistency
        self.minimumIndex = minimumIndex
    }

    package static let linearizable = ReadOptions(.linearizable)
    package static let eventual = ReadOptions(.eventual)
}

/// When a write is answered.
package enum WriteConsistency: Hashable, Sendable {
    /// When it is durable as the cluster's `write_quorum` says, and applied.
    case strong
    /// When it is durable on the leader, which may lose it. For unconditional puts and deletes in buckets without versioning; whatever
    /// else asks for it is strong.
    case eventual
}

// MARK: - Conditions on a write

/// An ETag in a condition: `*`, or a tag.
package enum ETagMatch: Hashable, Sendable {
    case any
    case tag(ETag)
    /// A syntactically valid tag that none of ours can equal.
    case foreign
}

/// Conditions on a write, decided inside `apply` against the key's newest version (a delete marker counts as no object).
package struct WriteConditions: Hashable, Sendable {
    /// The object must exist and have one of these tags. Empty: no condition. No object: `.noSuchKey`.
    package var ifMatch: [ETagMatch]
    /// The object must not exist (`*`) or have none of these tags. Empty: no condition.
    package var ifNoneMatch: [ETagMatch]
    /// DeleteObject's `x-amz-if-match-last-modified-time` (milliseconds UTC; compared in whole seconds).
    package var ifMatchLastModifiedMilliseconds: UInt64?
    /// DeleteObject's `x-amz-if-match-size`.
    package var ifMatchSize: UInt64?

    package init(
        ifMatch: [ETagMatch] = [], ifNoneMatch: [ETagMatch] = [], ifMatchLastModifiedMilliseconds: UInt64? = nil,
        ifMatchSize: UInt64? = nil
    ) {
        self.ifMatch = ifMatch
        self.ifNoneMatch = ifNoneMatch
        self.ifMatchLastModifiedMilliseconds = ifMatchLastModifiedMilliseconds
        self.ifMatchSize = ifMatchSize
    }

    package var isEmpty: Bool {
        ifMatch.isEmpty && ifNoneMatch.isEmpty && ifMatchLastModifiedMilliseconds == nil && ifMatchSize == nil
    }
}

// MARK: - Buckets

package struct CreateBucket: Hashable, Sendable {
    package var name: String
    package var owner: Owner
    package var location: String
    /// Those that it has from its beginning, each of at most `BucketDocuments.byteCountMax`.
    package var documents: BucketDocuments

    package init(name: String, owner: Owner, location: String, documents: BucketDocuments = BucketDocuments()) {
        self.name = name
        self.owner = owner
        self.location = location
        self.documents = documents
    }
}

package struct DeleteBucket: Hashable, Sendable {
    package var bucket: BucketReference

    package init(bucket: BucketReference) { self.bucket = bucket }
}

package struct SetBucketVersioning: Hashable, Sendable {
    package var bucket: BucketReference
    /// `.enabled` or `.suspended`.
    package var versioning: BucketVersioning

    package init(bucket: BucketReference, versioning: BucketVersioning) {
        self.bucket = bucket
        self.versioning = versioning
    }
}

package struct ListBuckets: Hashable, Sendable {
    /// Only this owner's buckets (canonical id).
    package var owner: String
    package var prefix: String
    /// Names after this one.
    package var startAfter: String
    package var maxBuckets: Int

    package init(owner: String, prefix: String = "", startAfter: String = "", maxBuckets: Int = 10_000) {
        self.owner = owner
        self.prefix = prefix
        self.startAfter = startAfter
        self.maxBuckets = maxBuckets
    }
}

package struct ListBucketsPage: Hashable, Sendable {
    package var buckets: [BucketInfo]
    /// More follow: go on after this name.
    package var nextStartAfter: String?

    package init(buckets: [BucketInfo], nextStartAfter: String?) {
        self.buckets = buckets
        self.nextStartAfter = nextStartAfter
    }
}

// MARK: - Objects

/// A class, unlike the other requests: it is the frequent one, and to copy its fields from hand to hand took 3 % of a write.
package final class PutObject: Sendable {
    package let bucket: BucketReference
    package let key: ObjectKey
    package let body: ObjectBody
    package let etag: ETag
    package let checksum: ObjectChecksum?
    package let attributes: ObjectAttributes
    package let owner: Owner
    package let conditions: WriteConditions

    package init(
        bucket: BucketReference, key: ObjectKey, body: ObjectBody, etag: ETag, checksum: ObjectChecksum? = nil,
        attributes: ObjectAttributes = ObjectAttributes(), owner: Owner, conditions: WriteConditions = WriteConditions()
    ) {
        self.bucket = bucket
        self.key = key
        self.body = body
        self.etag = etag
        self.checksum = checksum
        self.attributes = attributes
        self.owner = owner
        self.conditions = conditions
    }
}

// A new field belongs into `replacing` and `==`, too.
extension PutObject: Hashable {
    package func replacing(body: ObjectBody? = nil, etag: ETag? = nil, attributes: ObjectAttributes? = nil) -> PutObject {
        PutObject(
            bucket: bucket, key: key, body: body ?? self.body, etag: etag ?? self.etag, checksum: checksum,
            attributes: attributes ?? self.attributes, owner: owner, conditions: conditions)
    }

    package static func == (left: PutObject, right: PutObject) -> Bool {
        left.bucket == right.bucket && left.key == right.key && left.body == right.body && left.etag == right.etag
            && left.checksum == right.checksum && left.attributes == right.attributes && left.owner == right.owner
            && left.conditions == right.conditions
    }

    package func hash(into hasher: inout Hasher) {
        hasher.combine(key)
        hasher.combine(etag)
    }
}

package struct PutObjectResult: Hashable, Sendable {
    package var versionID: VersionID
    package var etag: ETag
    package var size: UInt64
    package var lastModifiedMilliseconds: UInt64
    package var checksum: ObjectChecksum?
    package var bucketVersioning: BucketVersioning

    package init(
        versionID: VersionID, etag: ETag, size: UInt64, lastModifiedMilliseconds: UInt64, checksum: ObjectChecksum?,
        bucketVersioning: BucketVersioning
    ) {
        self.versionID = versionID
        self.etag = etag
        self.size = size
        self.lastModifiedMilliseconds = lastModifiedMilliseconds
        self.checksum = checksum
        self.bucketVersioning = bucketVersioning
    }
}

/// Replaces an object's attributes without touching its bytes (CopyObject onto itself with REPLACE in a bucket where that
/// makes no new version). With versioning enabled the engine answers `.invalidArgument`: a copy is what is meant there.
package struct UpdateObjectMetadata: Hashable, Sendable {
    package var bucket: BucketReference
    package var key: ObjectKey
    /// The tag that the caller saw: `.preconditionFailed` when the object has been replaced since.
    package var expectedETag: ETag
    package var attributes: ObjectAttributes
    /// The object keeps the tags that it has when the change is made, whatever `attributes` says.
    package var keepsTags: Bool
    package var conditions: WriteConditions

    package init(
        bucket: BucketReference, key: ObjectKey, expectedETag: ETag, attributes: ObjectAttributes, keepsTags: Bool = false,
        conditions: WriteConditions = WriteConditions()
    ) {
        self.bucket = bucket
        self.key = key
        self.expectedETag = expectedETag
        self.attributes = attributes
        self.keepsTags = keepsTags
        self.conditions = conditions
    }
}

package enum TransactionOutcome: Sendable, Equatable {
    /// One reply for each change.
    case committed([MetadataReply])
    /// Nothing was changed, because this change was refused.
    case refused(at: Int, MetadataError)
}

/// What has to be so of a key's newest version for the changes after it in a transaction.
package struct CheckObject: Hashable, Sendable {
    package var bucket: BucketReference
    package var key: ObjectKey
    /// The newest version must have this id. `nil`: any.
    package var versionID: VersionID?
    /// The object must have them.
    package var tags: [ResourceTag]
    /// Perhaps among others.
    package var mayHaveMoreTags: Bool
    /// As of a put: `ifNoneMatch: [.any]` means that there must be no object.
    package var conditions: WriteConditions

    package init(
        bucket: BucketReference, key: ObjectKey, versionID: VersionID? = nil, tags: [ResourceTag] = [],
        mayHaveMoreTags: Bool = true, conditions: WriteConditions = WriteConditions()
    ) {
        self.bucket = bucket
        self.key = key
        self.versionID = versionID
        self.tags = tags
        self.mayHaveMoreTags = mayHaveMoreTags
        self.conditions = conditions
    }
}

package struct GetObject: Hashable, Sendable {
    package var bucket: BucketReference
    package var key: ObjectKey
    /// `nil`: the newest.
    package var versionID: VersionID?
    /// The version must be from before: another null version may have taken the place of the one that was found.
    package var moment: Moment?
    package var read: ReadOptions

    package init(
        bucket: BucketReference, key: ObjectKey, versionID: VersionID? = nil, moment: Moment? = nil,
        read: ReadOptions = .linearizable
    ) {
        self.bucket = bucket
        self.key = key
        self.versionID = versionID
        self.moment = moment
        self.read = read
    }
}

/// Asks for the version of a key that was the newest one at a moment of the past.
package struct FindVersion: Hashable, Sendable {
    package var bucket: BucketReference
    package var key: ObjectKey
    package var moment: Moment
    package var read: ReadOptions

    package init(bucket: BucketReference, key: ObjectKey, moment: Moment, read: ReadOptions = .linearizable) {
        self.bucket = bucket
        self.key = key
        self.moment = moment
        self.read = read
    }
}

package struct DeleteObject: Hashable, Sendable {
    package var bucket: BucketReference
    package var key: ObjectKey
    /// `nil`: hide (versioned) or remove (unversioned) the object; otherwise remove this version for good.
    package var versionID: VersionID?
    package var owner: Owner
    package var conditions: WriteConditions

    package init(
        bucket: BucketReference, key: ObjectKey, versionID: VersionID? = nil, owner: Owner,
        conditions: WriteConditions = WriteConditions()
    ) {
        self.bucket = bucket
        self.key = key
        self.versionID = versionID
        self.owner = owner
        self.conditions = conditions
    }
}

/// Gives the newest version of an object another key in its bucket. Its bytes stay where they are.
///
/// With versioning the destination gets a new version, and the source a delete marker above its versions, which stay.
package struct RenameObject: Hashable, Sendable {
    package var bucket: BucketReference
    package var source: ObjectKey
    package var destination: ObjectKey
    /// Of the delete marker. The object keeps its own.
    package var owner: Owner
    /// The source must exist in any case. No object: `.noSuchKey`.
    package var sourceConditions: WriteConditions
    /// Of what is at the destination. No object where there must be one: `.preconditionFailed`.
    package var conditions: WriteConditions
    /// Not empty: the source must be the last object whose key begins so.
    package var emptiedPrefix: [UInt8]
    /// A renaming that comes again succeeds, and changes nothing, as long as the object that it made is the newest of its key.
    package var token: IdempotencyToken?

    package init(
        bucket: BucketReference, source: ObjectKey, destination: ObjectKey, owner: Owner,
        sourceConditions: WriteConditions = WriteConditions(), conditions: WriteConditions = WriteConditions(),
        emptiedPrefix: [UInt8] = [], token: IdempotencyToken? = nil
    ) {
        self.bucket = bucket
        self.source = source
        self.destination = destination
        self.owner = owner
        self.sourceConditions = sourceConditions
        self.conditions = conditions
        self.emptiedPrefix = emptiedPrefix
        self.token = token
    }
}

/// By what a request is known when it comes again.
package struct IdempotencyToken: Hashable, Sendable {
    package static let byteCount = 24

    /// 128 bits that only this client's request has.
    package var high: UInt64
    package var low: UInt64
    /// A hash of what was asked for: with another one the token is used for another request.
    package var parameters: UInt64

    package init(high: UInt64, low: UInt64, parameters: UInt64) {
        self.high = high
        self.low = low
        self.parameters = parameters
    }
}

/// Deleting what is not there succeeds, as S3 says.
package struct DeleteObjectResult: Hashable, Sendable {
    /// The version removed, or the delete marker made; `nil` in a bucket that was never versioned.
    package var versionID: VersionID?
    /// A delete marker was made, or the version removed was one.
    package var isDeleteMarker: Bool

    package init(versionID: VersionID?, isDeleteMarker: Bool) {
        self.versionID = versionID
        self.isDeleteMarker = isDeleteMarker
    }
}

// MARK: - Listing

package struct ListObjects: Hashable, Sendable {
    package var bucket: BucketReference
    package var prefix: [UInt8]
    /// Empty: none.
    package var delimiter: [UInt8]
    /// Keys and common prefixes strictly after this (V1 `marker`, V2 `start-after`, or decoded from a token). A value that
    /// ends a common prefix, as V1 clients send back, skips that whole folder.
    package var startAfter: [UInt8]
    /// 0…1000; keys and common prefixes count alike. 0 gives an empty page that is not truncated.
    package var maxKeys: Int
    /// The bucket as it was then; `nil`: as it is.
    package var moment: Moment?
    package var read: ReadOptions

    package init(
        bucket: BucketReference, prefix: [UInt8] = [], delimiter: [UInt8] = [], startAfter: [UInt8] = [],
        maxKeys: Int = 1000, moment: Moment? = nil, read: ReadOptions = .linearizable
    ) {
        self.bucket = bucket
        self.prefix = prefix
        self.delimiter = delimiter
        self.startAfter = startAfter
        self.maxKeys = maxKeys
        self.moment = moment
        self.read = read
    }
}

/// A key of a listing, with what S3 shows of it.
package struct ListedObject: Hashable, Sendable {
    package var key: ObjectKey
    package var etag: ETag
    package var size: UInt64
    package var lastModifiedMilliseconds: UInt64
    /// `nil` is `STANDARD`.
    package var storageClass: String?
    package var owner: Owner
    package var checksumAlgorithm: ChecksumAlgorithm?
    package var checksumKind: ObjectChecksum.Kind?

    package init(
        key: ObjectKey, etag: ETag, size: UInt64, lastModifiedMilliseconds: UInt64, storageClass: String?,
        owner: Owner, checksumAlgorithm: ChecksumAlgorithm?, checksumKind: ObjectChecksum.Kind?
    ) {
        self.key = key
        self.etag = etag
        self.size = size
        self.lastModifiedMilliseconds = lastModifiedMilliseconds
        self.storageClass = storageClass
        self.owner = owner
        self.checksumAlgorithm = checksumAlgorithm
        self.checksumKind = checksumKind
    }
}

package struct ListObjectsPage: Hashable, Sendable {
    /// In key order.
    package var objects = ListedObjects()
    /// In order; each ends with the delimiter.
    package var commonPrefixes: [[UInt8]]
    /// More follow: the last key or common prefix of this page, to be given back as `startAfter`. `nil`: this was the last page.
    package var nextStartAfter: [UInt8]?
    /// Of a past state: keys of which it cannot be told whether they were there. They count like the others.
    package var unknownKeys: [ObjectKey] = []

    package init(objects: [ListedObject], commonPrefixes: [[UInt8]], nextStartAfter: [UInt8]?) {
        for object in objects { self.objects.append(object) }
        self.commonPrefixes = commonPrefixes
        self.nextStartAfter = nextStartAfter
    }
}

package struct ListObjectVersions: Hashable, Sendable {
    package var bucket: BucketReference
    package var prefix: [UInt8]
    package var delimiter: [UInt8]
    /// Empty: from the start. Without `versionMarker`: strictly after all versions of this key.
    package var keyMarker: [UInt8]
    /// With it: strictly after this version of `keyMarker` (in listing order: newest first).
    package var versionMarker: VersionID?
    package var maxKeys: Int
    package var read: ReadOptions

    package init(
        bucket: BucketReference, prefix: [UInt8] = [], delimiter: [UInt8] = [], keyMarker: [UInt8] = [],
        versionMarker: VersionID? = nil, maxKeys: Int = 1000, read: ReadOptions = .linearizable
    ) {
        self.bucket = bucket
        self.prefix = prefix
        self.delimiter = delimiter
        self.keyMarker = keyMarker
        self.versionMarker = versionMarker
        self.maxKeys = maxKeys
        self.read = read
    }
}

package struct ListedVersion: Hashable, Sendable {
    package var object: ListedObject
    package var versionID: VersionID
    package var isLatest: Bool
    package var isDeleteMarker: Bool

    package init(object: ListedObject, versionID: VersionID, isLatest: Bool, isDeleteMarker: Bool) {
        self.object = object
        self.versionID = versionID
        self.isLatest = isLatest
        self.isDeleteMarker = isDeleteMarker
    }
}

package struct ListObjectVersionsPage: Hashable, Sendable {
    package struct Marker: Hashable, Sendable {
        package var key: [UInt8]
        /// `nil` after a common prefix.
        package var versionID: VersionID?

        package init(key: [UInt8], versionID: VersionID?) {
            self.key = key
            self.versionID = versionID
        }
    }

    /// By key, then newest first.
    package var versions: [ListedVersion]
    package var commonPrefixes: [[UInt8]]
    /// More follow after this.
    package var next: Marker?

    package init(versions: [ListedVersion], commonPrefixes: [[UInt8]], next: Marker?) {
        self.versions = versions
        self.commonPrefixes = commonPrefixes
        self.next = next
    }
}

// MARK: - Multipart uploads

package struct CreateMultipartUpload: Hashable, Sendable {
    package var bucket: BucketReference
    package var key: ObjectKey
    package var attributes: ObjectAttributes
    package var owner: Owner
    /// The algorithm that parts are checked with, and how the object's checksum is made of theirs.
    package var checksumAlgorithm: ChecksumAlgorithm?
    package var checksumKind: ObjectChecksum.Kind?

    package init(
        bucket: BucketReference, key: ObjectKey, attributes: ObjectAttributes, owner: Owner,
        checksumAlgorithm: ChecksumAlgorithm? = nil, checksumKind: ObjectChecksum.Kind? = nil
    ) {
        self.bucket = bucket
        self.key = key
        self.attributes = attributes
        self.owner = owner
        self.checksumAlgorithm = checksumAlgorithm
        self.checksumKind = checksumKind
    }
}

package struct MultipartUploadReference: Hashable, Sendable {
    package var bucket: BucketReference
    package var key: ObjectKey
    package var uploadID: UploadID

    package init(bucket: BucketReference, key: ObjectKey, uploadID: UploadID) {
        self.bucket = bucket
        self.key = key
        self.uploadID = uploadID
    }
}

/// What an upload was started with.
package struct MultipartUploadInfo: Hashable, Sendable {
    package var uploadID: UploadID
    package var key: ObjectKey
    package var initiatedMilliseconds: UInt64
    package var owner: Owner
    package var storageClass: String?
    package var checksumAlgorithm: ChecksumAlgorithm?
    package var checksumKind: ObjectChecksum.Kind?

    package init(
        uploadID: UploadID, key: ObjectKey, initiatedMilliseconds: UInt64, owner: Owner, storageClass: String?,
        checksumAlgorithm: ChecksumAlgorithm?, checksumKind: ObjectChecksum.Kind?
    ) {
        self.uploadID = uploadID
        self.key = key
        self.initiatedMilliseconds = initiatedMilliseconds
        self.owner = owner
        self.storageClass = storageClass
        self.checksumAlgorithm = checksumAlgorithm
        self.checksumKind = checksumKind
    }
}

package struct PutPart: Hashable, Sendable {
    package var upload: MultipartUploadReference
    /// 1…10,000.
    package var number: UInt16
    package var body: ObjectBody
    /// The part's MD5 (`partCount` 0).
    package var etag: ETag
    package var checksum: ObjectChecksum?
    /// The part's CRC64NVME, in an upload without an algorithm. If all parts have one, the object gets its default checksum from them.
    /// It is separate from `checksum`, where the client may have chosen another algorithm. Needs `StoredFeature.moreChecksums`.
    package var crc64: UInt64?

    package init(
        upload: MultipartUploadReference, number: UInt16, body: ObjectBody, etag: ETag, checksum: ObjectChecksum?,
        crc64: UInt64? = nil
    ) {
        self.crc64 = crc64
        self.upload = upload
        self.number = number
        self.body = body
        self.etag = etag
        self.checksum = checksum
    }
}

/// A part as the client lists it in a completion.
package struct CompletedPart: Hashable, Sendable {
    package var number: UInt16
    /// What the client gave; a tag that is not an MD5 never matches.
    package var etag: ETagMatch
    package var checksum: ObjectChecksum?

    package init(number: UInt16, etag: ETagMatch, checksum: ObjectChecksum?) {
        self.number = number
        self.etag = etag
        self.checksum = checksum
    }
}

package struct CompleteMultipartUpload: Hashable, Sendable {
    package var upload: MultipartUploadReference
    /// In ascending order of number, else `.invalidPartOrder`; not empty.
    package var parts: [CompletedPart]
    /// The whole object's checksum as the client computed it (`x-amz-checksum-…` on the completion).
    package var checksum: ObjectChecksum?
    /// `x-amz-mp-object-size`.
    package var expectedSize: UInt64?
    package var conditions: WriteConditions

    package init(
        upload: MultipartUploadReference, parts: [CompletedPart], checksum: ObjectChecksum? = nil,
        expectedSize: UInt64? = nil, conditions: WriteConditions = WriteConditions()
    ) {
        self.upload = upload
        self.parts = parts
        self.checksum = checksum
        self.expectedSize = expectedSize
        self.conditions = conditions
    }
}

package struct ListParts: Hashable, Sendable {
    package var upload: MultipartUploadReference
    /// Parts with a greater number.
    package var partNumberMarker: UInt16
    package var maxParts: Int
    package var read: ReadOptions

    package init(
        upload: MultipartUploadReference, partNumberMarker: UInt16 = 0, maxParts: Int = 1000,
        read: ReadOptions = .linearizable
    ) {
        self.upload = upload
        self.partNumberMarker = partNumberMarker
        self.maxParts = maxParts
        self.read = read
    }
}

package struct ListedPart: Hashable, Sendable {
    package var number: UInt16
    package var etag: ETag
    package var size: UInt64
    package var lastModifiedMilliseconds: UInt64
    package var checksum: ObjectChecksum?

    package init(
        number: UInt16, etag: ETag, size: UInt64, lastModifiedMilliseconds: UInt64, checksum: ObjectChecksum?
    ) {
        self.number = number
        self.etag = etag
        self.size = size
        self.lastModifiedMilliseconds = lastModifiedMilliseconds
        self.checksum = checksum
    }
}

package struct ListPartsPage: Hashable, Sendable {
    package var upload: MultipartUploadInfo
    package var parts: [ListedPart]
    /// More follow after this number.
    package var nextPartNumberMarker: UInt16?

    package init(upload: MultipartUploadInfo, parts: [ListedPart], nextPartNumberMarker: UInt16?) {
        self.upload = upload
        self.parts = parts
        self.nextPartNumberMarker = nextPartNumberMarker
    }
}

package struct ListMultipartUploads: Hashable, Sendable {
    package var bucket: BucketReference
    package var prefix: [UInt8]
    package var delimiter: [UInt8]
    /// Without `uploadIDMarker`: keys after this one. With it: this key's uploads after that one, then later keys.
    package var keyMarker: [UInt8]
    package var uploadIDMarker: UploadID?
    package var maxUploads: Int
    package var read: ReadOptions

    package init(
        bucket: BucketReference, prefix: [UInt8] = [], delimiter: [UInt8] = [], keyMarker: [UInt8] = [],
        uploadIDMarker: UploadID? = nil, maxUploads: Int = 1000, read: ReadOptions = .linearizable
    ) {
        self.bucket = bucket
        self.prefix = prefix
        self.delimiter = delimiter
        self.keyMarker = keyMarker
        self.uploadIDMarker = uploadIDMarker
        self.maxUploads = maxUploads
        self.read = read
    }
}

package struct ListMultipartUploadsPage: Hashable, Sendable {
    package struct Marker: Hashable, Sendable {
        package var key: [UInt8]
        package var uploadID: UploadID?

        package init(key: [UInt8], uploadID: UploadID?) {
            self.key = key
            self.uploadID = uploadID
        }
    }

    /// By key, then in the order of their start.
    package var uploads: [MultipartUploadInfo]
    package var commonPrefixes: [[UInt8]]
    package var next: Marker?

    package init(uploads: [MultipartUploadInfo], commonPrefixes: [[UInt8]], next: Marker?) {
        self.uploads = uploads
        self.commonPrefixes = commonPrefixes
        self.next = next
    }
}
