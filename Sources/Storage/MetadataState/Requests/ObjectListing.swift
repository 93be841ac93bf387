package struct ListObjects: Hashable, Sendable {
    package var bucket: BucketReference
    package var prefix: [UInt8]
    /// Empty: none.
    package var delimiter: [UInt8]
    /// Keys and common prefixes strictly after this (V1 `marker`, V2 `start-after`, or decoded from a token). A value that
    /// ends a common prefix, as V1 clients send back, skips that whole folder.
    package var startAfter: [UInt8]
    /// Only keys before this one are listed or folded. Empty: all.
    package var endBefore: [UInt8] = []
    /// 0…1000; keys and common prefixes count alike. 0 gives an empty page that is not truncated.
    package var maxKeys: Int
    /// The bucket as it was then; `nil`: as it is.
    package var moment: Moment?
    package var read: ReadOptions
    package var detail = Detail.none

    /// What a page has besides the fields of S3's listings.
    package enum Detail: Hashable, Sendable {
        case none
        case stamps
        /// Also `bodies`. A page then ends after about a megabyte.
        case bodies
        /// The same with `contents` for every object.
        case contents
        /// Also `infos`, with the same limit.
        case infos
    }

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
    package var etag: EntityTag
    package var size: UInt64
    package var lastModifiedMilliseconds: UInt64
    /// `nil` is `STANDARD`.
    package var storageClass: String?
    package var owner: Owner
    package var checksumAlgorithm: ChecksumAlgorithm?
    package var checksumKind: ObjectChecksum.Kind?

    package init(
        key: ObjectKey, etag: EntityTag, size: UInt64, lastModifiedMilliseconds: UInt64, storageClass: String?,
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

package struct ListedStamp: Hashable, Sendable {
    package var revision: UInt64
    package var lease: UInt64

    package init(revision: UInt64, lease: UInt64) { (self.revision, self.lease) = (revision, lease) }
}

/// Where a page has an object's body.
package enum ListedBody: Hashable, Sendable {
    case tooLarge
    /// In `bodyBytes`.
    case data(Range<Int>)
    case description(Range<Int>)
    /// An index of `contents`, for a version that may be encrypted or has parts.
    case content(Int)
}

package struct ListObjectsPage: Hashable, Sendable {
    /// In key order.
    package var objects = ListedObjects()
    /// These two have one element for each object, or none (`ListObjects.detail`).
    package var stamps: [ListedStamp] = []
    package var bodies: [ListedBody] = []
    /// Likewise, and without parts. Nil for an object that a migration's source cannot describe.
    package var infos: [ObjectInfo?] = []
    /// What `bodies` refer to.
    package var bodyBytes: [UInt8] = []
    package var contents: [SmallObject] = []
    var contentByteCount = 0
    /// In order; each ends with the delimiter.
    package var commonPrefixes: [[UInt8]]
    /// More follow: the last key or common prefix of this page, to be given back as `startAfter`. `nil`: this was the last page.
    package var nextStartAfter: [UInt8]?
    /// Of a past state: keys of which it cannot be told whether they were there. They count like the others.
    package var unknownKeys: [ObjectKey] = []
    /// Likewise: there may be further such keys, whose names were not kept.
    package var mayLackKeys = false

    package init(objects: [ListedObject], commonPrefixes: [[UInt8]], nextStartAfter: [UInt8]?) {
        for object in objects { self.objects.append(object) }
        self.commonPrefixes = commonPrefixes
        self.nextStartAfter = nextStartAfter
    }
}
