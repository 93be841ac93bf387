package import BodyIdentity

/// The value of "counters" + bucket id: what the bucket holds, exact at all times.
package struct BucketCounters: Hashable, Sendable {
    package static let layoutVersion: UInt8 = 1

    /// Keys whose newest version is not a delete marker.
    package var objects: UInt64
    /// All versions, delete markers included.
    package var versions: UInt64
    /// Bytes of the bodies of all versions.
    package var bytes: UInt64

    package init(objects: UInt64 = 0, versions: UInt64 = 0, bytes: UInt64 = 0) {
        self.objects = objects
        self.versions = versions
        self.bytes = bytes
    }

    package var usage: BucketTotals { BucketTotals(objectCount: objects, versionCount: versions, byteCount: bytes) }

    package func encode() -> [UInt8] {
        var record: [UInt8] = []
        record.reserveCapacity(25)
        record.append(Self.layoutVersion)
        record.appendLittleEndian(objects)
        record.appendLittleEndian(versions)
        record.appendLittleEndian(bytes)
        return record
    }

    package static func decode(_ bytes: RawSpan) throws(RecordDamage) -> BucketCounters {
        var reader = RecordReader("BucketCounters")
        try reader.readLayoutVersion(layoutVersion, bytes)
        let objects = try reader.readUInt64(bytes)
        let versions = try reader.readUInt64(bytes)
        let byteCount = try reader.readUInt64(bytes)
        try reader.expectEnd(bytes)
        return BucketCounters(objects: objects, versions: versions, bytes: byteCount)
    }
}

/// The value of "applied": how far the log has been applied, and the digest of the state there. Written with each batch, in it.
package struct AppliedRecord: Hashable, Sendable {
    package static let layoutVersion: UInt8 = 1

    /// 0: nothing yet.
    package var index: UInt64
    package var digest: StateDigest

    package init(index: UInt64, digest: StateDigest) {
        self.index = index
        self.digest = digest
    }

    package func encode() -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(25)
        bytes.append(Self.layoutVersion)
        bytes.appendLittleEndian(index)
        bytes.appendLittleEndian(digest.low)
        bytes.appendLittleEndian(digest.high)
        return bytes
    }

    package static func decode(_ bytes: RawSpan) throws(RecordDamage) -> AppliedRecord {
        var reader = RecordReader("AppliedRecord")
        try reader.readLayoutVersion(layoutVersion, bytes)
        let index = try reader.readUInt64(bytes)
        let low = try reader.readUInt64(bytes)
        let digest = StateDigest(low: low, high: try reader.readUInt64(bytes))
        try reader.expectEnd(bytes)
        return AppliedRecord(index: index, digest: digest)
    }
}

/// The value of "format": which schema the store was written with.
package struct FormatRecord: Hashable, Sendable {
    package static let layoutVersion: UInt8 = 1

    package var schemaVersion: UInt32

    package init(schemaVersion: UInt32) { self.schemaVersion = schemaVersion }

    package func encode() -> [UInt8] {
        var bytes: [UInt8] = [Self.layoutVersion]
        bytes.appendLittleEndian(schemaVersion)
        return bytes
    }

    package static func decode(_ bytes: RawSpan) throws(RecordDamage) -> FormatRecord {
        var reader = RecordReader("FormatRecord")
        try reader.readLayoutVersion(layoutVersion, bytes)
        let record = FormatRecord(schemaVersion: try reader.readUInt32(bytes))
        try reader.expectEnd(bytes)
        return record
    }
}

/// The value of "next-bucket": the number that the next bucket gets.
package struct NextBucketRecord: Hashable, Sendable {
    package static let layoutVersion: UInt8 = 1

    package var id: BucketID

    package init(id: BucketID) { self.id = id }

    package func encode() -> [UInt8] {
        var bytes: [UInt8] = [Self.layoutVersion]
        bytes.appendLittleEndian(id.value)
        return bytes
    }

    package static func decode(_ bytes: RawSpan) throws(RecordDamage) -> NextBucketRecord {
        var reader = RecordReader("NextBucketRecord")
        try reader.readLayoutVersion(layoutVersion, bytes)
        let record = NextBucketRecord(id: BucketID(try reader.readUInt64(bytes)))
        try reader.expectEnd(bytes)
        return record
    }
}

/// The value of "null" + bucket id + key: the position of the key's null version, which is not its newest.
package struct NullIndexRecord: Hashable, Sendable {
    package static let layoutVersion: UInt8 = 1

    package var position: CommitPosition

    package init(position: CommitPosition) { self.position = position }

    package func encode() -> [UInt8] {
        var bytes: [UInt8] = [Self.layoutVersion]
        bytes.appendLittleEndian(position.index)
        bytes.appendLittleEndian(position.offset)
        return bytes
    }

    package static func decode(_ bytes: RawSpan) throws(RecordDamage) -> NullIndexRecord {
        var reader = RecordReader("NullIndexRecord")
        try reader.readLayoutVersion(layoutVersion, bytes)
        let index = try reader.readUInt64(bytes)
        let record = NullIndexRecord(position: CommitPosition(index: index, offset: try reader.readUInt32(bytes)))
        try reader.expectEnd(bytes)
        return record
    }
}

/// The value of "completed" + upload id: the key (in `objects`) of the version that the upload became.
package struct CompletedRecord: Hashable, Sendable {
    package static let layoutVersion: UInt8 = 1

    package var versionKey: [UInt8]

    package init(versionKey: [UInt8]) { self.versionKey = versionKey }

    package func encode() -> [UInt8] { [Self.layoutVersion] + versionKey }

    package static func decode(_ bytes: RawSpan) throws(RecordDamage) -> CompletedRecord {
        var reader = RecordReader("CompletedRecord")
        try reader.readLayoutVersion(layoutVersion, bytes)
        return CompletedRecord(versionKey: try reader.readBytes(bytes.byteCount - reader.offset, bytes))
    }
}

/// The value in `bodies`: what needs a stored body, and how long that is. Something does, for as long as the record is there.
package struct BodyReference: Hashable, Sendable {
    package enum Owner: Hashable, Sendable {
        /// A version (its record, or its manifest), by its key in `objects`.
        case version(key: [UInt8])
        /// An uploaded part, by its key in `parts`.
        case part(key: [UInt8])
        /// So many versions, parts and part lists, after a rename or a copy has shared the body. At least one.
        case versions(count: UInt64)
    }

    package var owner: Owner
    /// Bytes of the body.
    package var length: UInt64
    /// Every member keeps a file of it. Always true without a copy.
    package var isLocal = true
    /// If the body is local as well, it is moving back, and only the copy is certain to exist.
    package var copy: OutsideCopy?
    /// A copy has shared it, so its users move separately. It is cleared when only one is left.
    package var isCopied = false
    /// The first body that had these bytes, if a move has made this one. It need not exist any more.
    package var original: BodyID?

    package init(_ owner: Owner, length: UInt64) {
        self.owner = owner
        self.length = length
    }

    /// Whether it counts a version or a part that would be the only one otherwise.
    func isShared(as alone: BodyReference) -> Bool {
        guard case .versions = owner else { return false }
        return length == alone.length
    }

    package static let layoutVersion: UInt8 = 2
    /// Of a reference with a copy.
    package static let outsideLayoutVersion: UInt8 = 3
    /// Precedes the original, which a reference of another layout follows.
    package static let replacementLayoutVersion: UInt8 = 4
    package static let versionCode: UInt8 = 0
    package static let partCode: UInt8 = 1
    package static let versionsCode: UInt8 = 2
    package static let copiesCode: UInt8 = 3

    package func encode() -> [UInt8] {
        var bytes: [UInt8] = []
        if let original {
            bytes.append(Self.replacementLayoutVersion)
            bytes.appendLittleEndian(original.origin)
            bytes.appendLittleEndian(original.sequence)
        }
        bytes.append(copy == nil ? Self.layoutVersion : Self.outsideLayoutVersion)
        if let copy {
            bytes.appendFlag(isLocal)
            copy.append(to: &bytes)
        }
        let key: [UInt8]
        switch owner {
        case .version(let versionKey):
            bytes.append(Self.versionCode)
            key = versionKey
        case .part(let partKey):
            bytes.append(Self.partCode)
            key = partKey
        case .versions(let count):
            bytes.append(isCopied ? Self.copiesCode : Self.versionsCode)
            bytes.appendLittleEndian(length)
            bytes.appendLittleEndian(count)
            return bytes
        }
        bytes.appendLittleEndian(length)
        return bytes + key
    }

    package static func decode(_ bytes: RawSpan) throws(RecordDamage) -> BodyReference {
        var reader = RecordReader("BodyReference")
        var layout = try reader.readUInt8(bytes)
        var (original, isLocal, copy) = (BodyID?.none, true, OutsideCopy?.none)
        if layout == replacementLayoutVersion {
            original = try reader.readBodyID(bytes)
            layout = try reader.readUInt8(bytes)
        }
        if layout != layoutVersion {
            guard layout == outsideLayoutVersion else { throw RecordDamage("BodyReference", "its layout version is unknown") }
            isLocal = try reader.readFlag(bytes)
            copy = try OutsideCopy(&reader, bytes)
        }
        var reference = try readOwner(&reader, bytes)
        (reference.original, reference.isLocal, reference.copy) = (original, isLocal, copy)
        return reference
    }

    private static func readOwner(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) -> BodyReference {
        let code = try reader.readUInt8(bytes)
        let length = try reader.readUInt64(bytes)
        if code == versionsCode || code == copiesCode {
            let count = try reader.readUInt64(bytes)
            try reader.expectEnd(bytes)
            guard count > 0 else { throw RecordDamage("BodyReference", "nothing refers to the body") }
            var reference = BodyReference(.versions(count: count), length: length)
            reference.isCopied = code == copiesCode
            return reference
        }
        let key = try reader.readBytes(bytes.byteCount - reader.offset, bytes)
        switch code {
        case versionCode: return BodyReference(.version(key: key), length: length)
        case partCode: return BodyReference(.part(key: key), length: length)
        default: throw RecordDamage("BodyReference", "its kind is unknown")
        }
    }
}

/// The value of "abandoned" + body id: no record names the body, and none ever will (`MetadataChange.abandonBodies`).
package struct AbandonedRecord: Hashable, Sendable {
    package static let layoutVersion: UInt8 = 1

    /// Milliseconds UTC, of the operation.
    package var timestamp: UInt64

    package init(timestamp: UInt64) { self.timestamp = timestamp }

    package func encode() -> [UInt8] {
        var bytes: [UInt8] = [Self.layoutVersion]
        bytes.appendLittleEndian(timestamp)
        return bytes
    }

    package static func decode(_ bytes: RawSpan) throws(RecordDamage) -> AbandonedRecord {
        var reader = RecordReader("AbandonedRecord")
        try reader.readLayoutVersion(layoutVersion, bytes)
        let record = AbandonedRecord(timestamp: try reader.readUInt64(bytes))
        try reader.expectEnd(bytes)
        return record
    }
}
