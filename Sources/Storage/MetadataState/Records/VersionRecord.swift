package import BodyIdentity
package import NIOCore

/// What a version is and where its bytes are.
package struct VersionFlags: OptionSet, Hashable, Sendable {
    package let rawValue: UInt8

    package init(rawValue: UInt8) { self.rawValue = rawValue }

    /// Its version id is `null`, whatever its position.
    package static let isNull = VersionFlags(rawValue: 1)
    package static let isDeleteMarker = VersionFlags(rawValue: 2)
    /// The store has its bytes: embedded in the record, or in `inline` under the version's key. (A multipart object has this
    /// besides `hasManifest`.)
    package static let hasInline = VersionFlags(rawValue: 4)
    /// One stored body, named in the record.
    package static let hasSingleBody = VersionFlags(rawValue: 8)
    /// A manifest under the version's key names the parts and where their bytes are.
    package static let hasManifest = VersionFlags(rawValue: 16)

    /// The inline bytes describe a body that is elsewhere. Always with `hasInline`.
    package static let isExternal = VersionFlags(rawValue: 32)

    /// The record names the request that made the version.
    package static let hasToken = VersionFlags(rawValue: 64)

    /// The record ends in an `ObjectProtection`.
    package static let hasProtection = VersionFlags(rawValue: 128)
}

/// The record of one version of an object, or of a delete marker: the value in `objects`.
///
/// A version without `hasInline`, `hasSingleBody` and `hasManifest` has no bytes.
package struct VersionRecord: Hashable, Sendable {
    /// Why a version's date is earlier than its write. The raw value is the record's layout version.
    package enum Backdating: UInt8, Sendable {
        /// A client has supplied the date, and lifecycle rules count from it.
        case supplied = 5
        /// A rename has kept the date. Lifecycle rules count from the rename.
        case renamed = 6
        /// It was taken out of a backup. Lifecycle rules count from then, or the one that had deleted it would do so again at once.
        case extracted = 7
    }

    package var flags: VersionFlags
    /// It means nothing if `backdatingMilliseconds` is 0.
    package var backdating = Backdating.supplied
    /// What clients see. A client may have supplied it, so it decides at most the age of this version.
    package var modifiedMilliseconds: UInt64
    /// How much earlier than the write or the rename that time is. Always 0 below cluster version 14.
    package var backdatingMilliseconds: UInt64 = 0
    package var size: UInt64
    package var etag: EntityTag
    package var checksum: ObjectChecksum?
    package var owner: Owner
    package var attributes: StoredAttributes
    /// `BodyHash` of its inline bytes; 0 without `hasInline`. It ties those bytes into the state digest.
    package var bodyHash: UInt64
    /// Its inline bytes, if the record holds them itself. See `EmbeddedBytes`.
    package var embedded: ByteBuffer?
    /// With `hasSingleBody`.
    package var bodyID: BodyID?
    /// With `hasToken`.
    package var token: IdempotencyToken?
    /// 0: it was written before cluster version 11. See `StateDigest.legacyRevision`.
    package var revision: UInt64 = 0
    /// 0: none. It counts only while the version is the newest of its key.
    package var lease: UInt64 = 0
    package var protection: ObjectProtection? {
        didSet { if case nil = protection { flags.remove(.hasProtection) } else { flags.insert(.hasProtection) } }
    }

    /// Whether it has inline bytes outside of the record.
    package var hasSeparateBytes: Bool { flags.contains(.hasInline) && embedded == nil }

    /// When it took the place of the version before it.
    package var writtenMilliseconds: UInt64 { modifiedMilliseconds &+ backdatingMilliseconds }

    /// What lifecycle rules count the days of a current version from.
    package var ageStartMilliseconds: UInt64 { backdating == .supplied ? modifiedMilliseconds : writtenMilliseconds }

    /// Of its one body, which is longer than `size` if it is encrypted. The parts of a multipart object have their own.
    package var storedSize: UInt64 { CipherLayout.storedSize(of: size, isEncrypted: protection?.isEncrypted ?? false) }

    package init(
        flags: VersionFlags, modifiedMilliseconds: UInt64, size: UInt64, etag: EntityTag, checksum: ObjectChecksum?,
        owner: Owner,
        attributes: StoredAttributes, bodyHash: UInt64, bodyID: BodyID?, token: IdempotencyToken? = nil
    ) {
        self.flags = flags
        self.modifiedMilliseconds = modifiedMilliseconds
        self.size = size
        self.etag = etag
        self.checksum = checksum
        self.owner = owner
        self.attributes = attributes
        self.bodyHash = bodyHash
        self.bodyID = bodyID
        self.token = token
    }

    /// Where the fields of fixed width stand. After them: owner's id, owner's name, storage class, checksum digest, body id, the
    /// tail of a long tag, token, the rest of the attributes, the protection. `EmbeddedBytes` adds to any of these layouts.
    package enum Layout {
        package static let version: UInt8 = 2
        /// The record ends in its revision.
        package static let revisedVersion: UInt8 = 3
        /// The record ends in its lease and its revision.
        package static let leasedVersion: UInt8 = 4
        /// From here on, the record ends in its backdating, its lease or 0, and its revision.
        package static var backdatedVersion: UInt8 { Backdating.supplied.rawValue }
        static var newestVersion: UInt8 { Backdating.extracted.rawValue }
        package static let versionOffset = 0
        package static let flagsOffset = 1
        package static let checksumAlgorithmOffset = 2
        package static let checksumKindOffset = 3
        package static let etagPartCountOffset = 4
        package static let ownerIDLengthOffset = 6
        package static let ownerNameLengthOffset = 8
        package static let storageClassLengthOffset = 10
        package static let modifiedOffset = 12
        package static let sizeOffset = 20
        package static let etagHighOffset = 28
        package static let etagLowOffset = 36
        package static let bodyHashOffset = 44
        package static let headByteCount = 52
        /// Added to the checksum kind if the entity tag is long.
        package static let longTagFlag: UInt8 = 128
        /// In place of a length: there is no such text.
        package static let absentLength = UInt16.max
    }

    package func encode() -> [UInt8] {
        var record: [UInt8] = []
        encode(into: &record)
        return record
    }

    /// Replaces the array's bytes, and reuses its memory.
    func encode(into record: inout [UInt8]) {
        let storageClass = attributes.storageClass
        let spareByteCount: Int = etag.isLong ? 32 : 16
        let byteCountMax =
            Layout.headByteCount + owner.canonicalID.utf8.count + owner.displayName.utf8.count + (storageClass?.utf8.count ?? 0)
            + (checksum?.digest.count ?? 0) + KeySchema.bodyIDByteCount + IdempotencyToken.byteCount
            + attributes.encodedByteCountMax + spareByteCount
        let embeddedByteCount: Int = embedded?.readableBytes ?? 0
        record.removeAll(keepingCapacity: true)
        record.append(addingCapacity: byteCountMax + EmbeddedBytes.lengthByteCount + embeddedByteCount) { bytes in
            bytes.append(embeddedByteCount == 0 ? layout : layout | EmbeddedBytes.layoutFlag)
            bytes.append(flags.rawValue)
            bytes.append(checksum?.algorithm.rawValue ?? 0)
            bytes.append((checksum?.kind.rawValue ?? 0) | (etag.isLong ? Layout.longTagFlag : 0))
            bytes.appendLittleEndian(etag.partCount)
            bytes.appendLittleEndian(UInt16(owner.canonicalID.utf8.count))
            bytes.appendLittleEndian(UInt16(owner.displayName.utf8.count))
            bytes.appendLittleEndian(storageClass.map { UInt16($0.utf8.count) } ?? Layout.absentLength)
            bytes.appendLittleEndian(modifiedMilliseconds)
            bytes.appendLittleEndian(size)
            bytes.appendLittleEndian(etag.high)
            bytes.appendLittleEndian(etag.low)
            bytes.appendLittleEndian(bodyHash)
            if embeddedByteCount > 0 { bytes.appendLittleEndian(UInt16(embeddedByteCount)) }
            bytes.append(copying: owner.canonicalID.utf8.span)
            bytes.append(copying: owner.displayName.utf8.span)
            if let storageClass { bytes.append(copying: storageClass.utf8.span) }
            if let checksum { bytes.append(copying: checksum.digest.span) }
            if let bodyID {
                bytes.appendLittleEndian(bodyID.origin)
                bytes.appendLittleEndian(bodyID.sequence)
            }
            if etag.isLong { etag.appendTail(to: &bytes) }
            if let token {
                bytes.appendLittleEndian(token.high)
                bytes.appendLittleEndian(token.low)
                bytes.appendLittleEndian(token.parameters)
            }
            attributes.appendRecord(to: &bytes)
        }
        protection?.append(to: &record)
        if backdatingMilliseconds != 0 {
            for number in [backdatingMilliseconds, lease, revision] { record.appendLittleEndian(number) }
        } else {
            if lease != 0 { record.appendLittleEndian(lease) }
            if revision != 0 { record.appendLittleEndian(revision) }
        }
        if let embedded { record.append(copying: embedded.readableBytesSpan) }
    }

    private var layout: UInt8 {
        if backdatingMilliseconds != 0 { return backdating.rawValue }
        return revision == 0 ? Layout.version : lease == 0 ? Layout.revisedVersion : Layout.leasedVersion
    }

    package static func decode(_ bytes: RawSpan) throws(RecordDamage) -> VersionRecord {
        try decode(bytes, withEmbedded: true)
    }

    /// - Parameter withEmbedded: false saves a copy. Such a record describes the version, but must not be written or asked for bytes.
    static func decode(_ bytes: RawSpan, withEmbedded: Bool) throws(RecordDamage) -> VersionRecord {
        let head = try VersionRecordHead.decode(bytes)
        let owner = try head.owner(in: bytes)
        var reader = RecordReader("VersionRecord")
        _ = try reader.skip(head.digestOffset, bytes)
        var checksum: ObjectChecksum?
        if let algorithm = head.checksumAlgorithm, let kind = head.checksumKind {
            let digest = try reader.readBytes(algorithm.digestByteCount, bytes)
            checksum = ObjectChecksum(algorithm: algorithm, kind: kind, digest: digest)
        }
        var bodyID: BodyID?
        if head.flags.contains(.hasSingleBody) {
            bodyID = BodyID(origin: try reader.readUInt64(bytes), sequence: try reader.readUInt64(bytes))
        }
        if head.etag.isLong { _ = try reader.skip(16, bytes) }
        var token: IdempotencyToken?
        if head.flags.contains(.hasToken) {
            token = IdempotencyToken(
                high: try reader.readUInt64(bytes), low: try reader.readUInt64(bytes), parameters: try reader.readUInt64(bytes))
        }
        let storageClass = try head.storageClass(in: bytes)
        let attributes = try StoredAttributes.readRecord(&reader, bytes, storageClass: storageClass)
        var record = VersionRecord(
            flags: head.flags, modifiedMilliseconds: head.modifiedMilliseconds, size: head.size, etag: head.etag,
            checksum: checksum, owner: owner, attributes: attributes, bodyHash: head.bodyHash, bodyID: bodyID,
            token: token)
        if head.flags.contains(.hasProtection) { record.protection = try ObjectProtection(&reader, bytes) }
        (record.revision, record.lease) = head.stamp(in: bytes)
        let layout = head.layout
        if let backdating = Backdating(rawValue: layout) {
            record.backdating = backdating
            record.backdatingMilliseconds = try reader.readUInt64(bytes)
            guard record.writtenMilliseconds > record.modifiedMilliseconds else {
                throw RecordDamage("VersionRecord", "its backdating is out of range")
            }
            _ = try reader.skip(16, bytes)
        } else {
            for _ in Layout.version..<layout where try reader.readUInt64(bytes) == 0 {
                throw RecordDamage("VersionRecord", "its revision or lease is 0")
            }
        }
        _ = try reader.skip(head.embeddedByteCount, bytes)
        try reader.expectEnd(bytes)
        if withEmbedded, head.isEmbedded {
            // The buffer copies the bytes, and does not keep the pointer.
            let range = head.embeddedRange(in: bytes)
            var buffer = ByteBufferAllocator().buffer(capacity: range.count)
            unsafe bytes.extracting(range).withUnsafeBytes { _ = unsafe buffer.writeBytes($0) }
            record.embedded = buffer
        }
        return record
    }
}

extension VersionFlags {
    /// The id that S3 shows for a version with these flags at a position.
    package func versionID(at position: CommitPosition) -> ObjectVersionID {
        contains(.isNull) ? .null : .version(position)
    }
}
