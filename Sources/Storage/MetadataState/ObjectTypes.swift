package import BodyIdentity
package import NIOCore

/// An entity tag: the MD5 of a body, or of the parts' MD5s followed by how many there are.
/// The owner of an external body may supply a digest of 32 bytes instead, which makes a *long* tag.
package struct EntityTag: Hashable, Sendable {
    /// Announces the tail of a long tag in an encoding, in front of a code that never has this value.
    package static var tailMark: UInt8 { 64 }

    /// The 16 bytes of the MD5, big-endian halves.
    package let high: UInt64
    package let low: UInt64
    /// The second 16 bytes of a long tag, and otherwise 0. They are not boxed, so that copying a tag counts no reference.
    package private(set) var tailHigh: UInt64 = 0
    package private(set) var tailLow: UInt64 = 0
    /// 0 for a body sent in one piece; otherwise the number of parts (the `-N` of the text form).
    package let partCount: UInt16
    package private(set) var isLong = false

    package init(high: UInt64, low: UInt64, partCount: UInt16 = 0) {
        self.high = high
        self.low = low
        self.partCount = partCount
    }

    /// - Parameter md5: 16 bytes.
    package init(md5: [UInt8], partCount: UInt16 = 0) {
        var words: (UInt64, UInt64) = (0, 0)
        for byte in md5 { words = (words.0 << 8 | words.1 >> 56, words.1 << 8 | UInt64(byte)) }
        self.init(high: words.0, low: words.1, partCount: partCount)
    }

    /// - Parameter digest: 16 or 32 bytes.
    package init(digest: [UInt8], partCount: UInt16 = 0) {
        self.init(md5: Array(digest.prefix(16)), partCount: partCount)
        guard digest.count > 16 else { return }
        let tail = EntityTag(md5: Array(digest.dropFirst(16)))
        lengthen(tail.high, tail.low)
    }

    package mutating func lengthen(_ high: UInt64, _ low: UInt64) { (tailHigh, tailLow, isLong) = (high, low, true) }

    mutating func readTail(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        try lengthen(reader.readUInt64(bytes), reader.readUInt64(bytes))
    }

    @inline(never)
    package func appendTail(to bytes: inout [UInt8]) {
        bytes.appendLittleEndian(tailHigh)
        bytes.appendLittleEndian(tailLow)
    }

    func appendTail(to bytes: inout OutputSpan<UInt8>) {
        bytes.appendLittleEndian(tailHigh)
        bytes.appendLittleEndian(tailLow)
    }
}

/// The checksum algorithms of S3's "additional checksums".
package enum ChecksumAlgorithm: UInt8, Sendable, CaseIterable {
    case crc32 = 1
    case crc32c = 2
    case sha1 = 3
    case sha256 = 4
    case crc64nvme = 5
    case sha512 = 6
    case md5 = 7
    case xxhash64 = 8
    case xxhash3 = 9
    case xxhash128 = 10

    /// Bytes of a digest.
    package var digestByteCount: Int {
        switch self {
        case .crc32, .crc32c: 4
        case .crc64nvme, .xxhash64, .xxhash3: 8
        case .md5, .xxhash128: 16
        case .sha1: 20
        case .sha256: 32
        case .sha512: 64
        }
    }

    /// The kind of a multipart object's checksum if the client names none.
    package var defaultKind: ObjectChecksum.Kind { self == .crc64nvme ? .fullObject : .composite }

    /// Whether a multipart object can have a checksum of that kind. Only a CRC of the whole can be made from those of the parts.
    package func supports(_ kind: ObjectChecksum.Kind) -> Bool { kind == defaultKind || self == .crc32 || self == .crc32c }
}

/// A checksum of an object or a part as S3 stores and returns it.
package struct ObjectChecksum: Hashable, Sendable {
    package enum Kind: UInt8, Sendable {
        /// Over all bytes of the object.
        case fullObject = 0
        /// Over the checksums of the parts; the text form ends in `-N`.
        case composite = 1
    }

    package var algorithm: ChecksumAlgorithm
    package var kind: Kind
    /// The digest's raw bytes, big-endian.
    package var digest: [UInt8]

    package init(algorithm: ChecksumAlgorithm, kind: Kind, digest: [UInt8]) {
        self.algorithm = algorithm
        self.kind = kind
        self.digest = digest
    }

    /// The CRC64NVME of all bytes, which is what an object gets if its client asks for no checksum.
    package init(crc64: UInt64) {
        let digest = [UInt8](byteCountMax: 8) { bytes in
            for shift in stride(from: 56, through: 0, by: -8) { bytes.append(UInt8(truncatingIfNeeded: crc64 >> shift)) }
        }
        self.init(algorithm: .crc64nvme, kind: .fullObject, digest: digest)
    }

    /// The digest of a CRC as a number.
    package var crc: UInt64 { digest.reduce(0) { $0 << 8 | UInt64($1) } }
}

/// A header's name and value, kept as sent.
package struct MetadataField: Hashable, Sendable {
    package var name: String
    package var value: String

    package init(name: String, value: String) {
        self.name = name
        self.value = value
    }
}

/// What a client says about an object besides its bytes.
package struct StoredAttributes: Hashable, Sendable {
    package var contentType: String?
    package var cacheControl: String? {
        get { self[.cacheControl] }
        set { self[.cacheControl] = newValue }
    }
    package var contentDisposition: String? {
        get { self[.contentDisposition] }
        set { self[.contentDisposition] = newValue }
    }
    package var contentEncoding: String? {
        get { self[.contentEncoding] }
        set { self[.contentEncoding] = newValue }
    }
    package var contentLanguage: String? {
        get { self[.contentLanguage] }
        set { self[.contentLanguage] = newValue }
    }
    /// As sent: S3 echoes `Expires`, it does not interpret it.
    package var expires: String? {
        get { self[.expires] }
        set { self[.expires] = newValue }
    }
    package var websiteRedirectLocation: String? {
        get { self[.websiteRedirectLocation] }
        set { self[.websiteRedirectLocation] = newValue }
    }
    /// `nil` is `STANDARD`.
    package var storageClass: String? {
        get { self[.storageClass] }
        set { self[.storageClass] = newValue }
    }
    /// `x-amz-meta-…` without the prefix, names in lower case, in the order sent. At most 2 KiB in all (checked by the API).
    package var userMetadata: [MetadataField]
    /// In the order sent. The object's, not the bytes': they change without a new version.
    package var tags: [ResourceTag]
    /// Whom else the object's owner lets use it, as the front of S3 writes it. Empty: nobody. Like tags, it changes without a new version.
    package var accessControlList: String {
        get { self[.accessControlList] ?? "" }
        set { self[.accessControlList] = newValue.isEmpty ? nil : newValue }
    }

    /// What few objects have. Attributes are copied a dozen times for a request, and each stored text is retained every time.
    private enum RareText: Int, CaseIterable {
        case cacheControl, contentDisposition, contentEncoding, contentLanguage, expires, websiteRedirectLocation, storageClass
        case accessControlList
    }

    /// False: of the texts only the content type may be there.
    var hasRareTexts: Bool { !rareTexts.isEmpty }

    /// By `RareText`. Empty if all are nil, so that equal attributes have equal arrays.
    private var rareTexts: [String?] = []

    private subscript(text: RareText) -> String? {
        get { rareTexts.isEmpty ? nil : rareTexts[text.rawValue] }
        @inline(__always) set { if newValue != nil || !rareTexts.isEmpty { set(text, to: newValue) } }
    }

    private mutating func set(_ text: RareText, to value: String?) {
        if rareTexts.isEmpty { rareTexts = Array(repeating: nil, count: RareText.allCases.count) }
        rareTexts[text.rawValue] = value
        if value == nil, rareTexts.allSatisfy({ $0 == nil }) { rareTexts = [] }
    }

    package init(
        contentType: String? = nil, cacheControl: String? = nil, contentDisposition: String? = nil,
        contentEncoding: String? = nil, contentLanguage: String? = nil, expires: String? = nil,
        websiteRedirectLocation: String? = nil, storageClass: String? = nil, userMetadata: [MetadataField] = [],
        tags: [ResourceTag] = []
    ) {
        self.contentType = contentType
        self.userMetadata = userMetadata
        self.tags = tags
        self.cacheControl = cacheControl
        self.contentDisposition = contentDisposition
        self.contentEncoding = contentEncoding
        self.contentLanguage = contentLanguage
        self.expires = expires
        self.websiteRedirectLocation = websiteRedirectLocation
        self.storageClass = storageClass
    }
}

extension StoredAttributes {
    /// As records and operations have them: the user's, and the access control list, if there is one, as a field without a name.
    var storedFields: [MetadataField] {
        guard let list = self[.accessControlList] else { return userMetadata }
        return userMetadata + [MetadataField(name: "", value: list)]
    }

    /// - Returns: whether the field can follow those that were added before.
    mutating func addStored(_ field: MetadataField) -> Bool {
        guard accessControlList.isEmpty else { return false }
        if field.name.isEmpty { accessControlList = field.value } else { userMetadata.append(field) }
        return !field.name.isEmpty || !field.value.isEmpty
    }
}

/// Where a body's bytes are.
package enum VersionBody: Hashable, Sendable {
    /// In the operation and in the store; at most `VersionBody.inlineByteCountMax` bytes.
    case inline(ByteBuffer)
    /// Already durable in the object-data store, written with `ObjectEngine.makeBodyWriter`.
    ///
    /// `holders` come from the writer's receipt. The log keeps them once per operation (`bodyHolders`), so a decoded body has none.
    /// The box keeps inline bodies cheap to copy.
    indirect case stored(StoredBody, holders: [UInt64] = [])
    /// Elsewhere, in a store that the client keeps itself and describes here in its own way; at most `externalByteCountMax` bytes.
    case external(description: ByteBuffer, length: UInt64)

    /// 128 KiB: above it a body goes to the object-data store.
    package static let inlineByteCountMax = 128 * 1024
    /// 64 KiB, of a description.
    package static let externalByteCountMax = 64 * 1024

    package static func stored(_ receipt: BodyReceipt) -> VersionBody { .stored(receipt.body, holders: receipt.holders) }

    package var byteCount: UInt64 {
        switch self {
        case .inline(let bytes): UInt64(bytes.readableBytes)
        case .stored(let body, _): body.length
        case .external(_, let length): length
        }
    }
}

/// One version of an object as a reader sees it.
package struct ObjectInfo: Hashable, Sendable {
    package var versionID: ObjectVersionID
    /// False: an older version, or one under a delete marker.
    package var isLatest: Bool
    package var etag: EntityTag
    package var size: UInt64
    /// Milliseconds UTC; the proposer's clock at the write. HTTP shows whole seconds, XML milliseconds.
    package var lastModifiedMilliseconds: UInt64
    package var attributes: StoredAttributes
    package var checksum: ObjectChecksum?
    /// The owner's canonical id and display name.
    package var owner: Owner
    /// The bucket has been versioned at some time, so replies carry `x-amz-version-id`.
    package var bucketVersioning: BucketVersioning
    /// The parts of a multipart object, in order; empty otherwise.
    package var parts: [ObjectPart]
    /// The bytes are elsewhere: what is kept here describes them (`VersionBody.external`).
    package var isExternal = false
    /// It was written with a lease, even if it is no longer the latest version.
    package var wasLeased = false
    /// It was taken out of a backup.
    package var isExtracted = false
    /// Of an external body; otherwise 0.
    package var descriptionHash: UInt64 = 0
    package var revision: UInt64 = 0
    /// The lease that it is attached to, or 0.
    package var lease: UInt64 = 0
    /// When a rename or an extraction that kept its date put it under this key, or 0.
    package var renewedMilliseconds: UInt64 = 0
    /// If it is encrypted, `size` is that of the plaintext, but the engine's readers return the ciphertext.
    package var protection: ObjectProtection?

    /// As in `VersionRecord`.
    package var ageStartMilliseconds: UInt64 { max(lastModifiedMilliseconds, renewedMilliseconds) }

    package var isEncrypted: Bool { protection?.isEncrypted ?? false }
}

extension ObjectInfo {
    package init(
        versionID: ObjectVersionID, isLatest: Bool, etag: EntityTag, size: UInt64, lastModifiedMilliseconds: UInt64,
        attributes: StoredAttributes, checksum: ObjectChecksum?, owner: Owner, bucketVersioning: BucketVersioning,
        parts: [ObjectPart]
    ) {
        self.init(
            versionID: versionID, isLatest: isLatest, etag: etag, size: size,
            lastModifiedMilliseconds: lastModifiedMilliseconds,
            attributes: attributes, checksum: checksum, owner: owner, bucketVersioning: bucketVersioning, parts: parts,
            protection: nil)
    }

    /// One for each of `parts` if they are external, and otherwise none. - Parameter bytes: what a reader returns as its body.
    package func partDescriptions(in bytes: ByteBuffer?) throws(EngineError) -> [[UInt8]] {
        guard isExternal, !parts.isEmpty, let bytes else { return [] }
        do { return try ExternalParts.descriptions(in: bytes.readableBytesSpan) } catch {
            throw EngineError(.corruption, error.description)
        }
    }
}

/// A part of a completed multipart object.
package struct ObjectPart: Hashable, Sendable {
    /// 1…10,000, as the client numbered it (gaps are allowed).
    package var number: UInt16
    package var size: UInt64
    package var etag: EntityTag
    package var checksum: ObjectChecksum?
    /// See `PutPart.crc64`.
    package var crc64: UInt64?

    package init(number: UInt16, size: UInt64, etag: EntityTag, checksum: ObjectChecksum?, crc64: UInt64? = nil) {
        self.number = number
        self.size = size
        self.etag = etag
        self.checksum = checksum
        self.crc64 = crc64
    }
}

package struct Owner: Hashable, Sendable {
    package var canonicalID: String
    package var displayName: String

    package init(canonicalID: String, displayName: String) {
        self.canonicalID = canonicalID
        self.displayName = displayName
    }
}

package enum BucketVersioning: UInt8, Sendable {
    /// Never turned on.
    case unversioned = 0
    case enabled = 1
    case suspended = 2
}

package struct BucketInfo: Hashable, Sendable {
    /// A bucket that is made anew under its name has another one.
    package var id: BucketID
    package var name: String
    package var createdMilliseconds: UInt64
    package var owner: Owner
    package var versioning: BucketVersioning
    /// The `LocationConstraint` it was made with; empty: the default region.
    package var location: String
    /// Where in the log its documents were changed last; nil: it has none.
    package var documents: CommitPosition?
    package var controls: BucketControls

    package init(
        name: String, createdMilliseconds: UInt64, owner: Owner, versioning: BucketVersioning, location: String,
        documents: CommitPosition? = nil, id: BucketID = BucketID(0), controls: BucketControls = BucketControls()
    ) {
        self.id = id
        self.name = name
        self.createdMilliseconds = createdMilliseconds
        self.owner = owner
        self.versioning = versioning
        self.location = location
        self.documents = documents
        self.controls = controls
    }
}

/// What a bucket holds, exact at all times.
package struct BucketTotals: Hashable, Sendable {
    /// Keys whose newest version is not a delete marker.
    package var objectCount: UInt64
    /// All versions, delete markers included.
    package var versionCount: UInt64
    /// Bytes of the bodies of all versions.
    package var byteCount: UInt64

    package init(objectCount: UInt64, versionCount: UInt64, byteCount: UInt64) {
        self.objectCount = objectCount
        self.versionCount = versionCount
        self.byteCount = byteCount
    }
}

/// A version with its body, if that is small.
package struct SmallObject: Hashable, Sendable {
    /// It has `parts` only together with `bytes`.
    package var info: ObjectInfo
    /// As stored: ciphertext if the version is encrypted, and the description if it is external. Nil: too large, or not asked for.
    package var bytes: ByteBuffer?
}
