package import BodyIdentity

/// The front of a version record, read in place: what a listing shows, and what replacing or removing a version needs.
///
/// Decoding checks that the texts and the body id lie within the record; the attributes behind them are not looked at.
package struct VersionRecordHead: Hashable, Sendable {
    /// Without `EmbeddedBytes.layoutFlag`.
    let layout: UInt8
    package let flags: VersionFlags
    package let modifiedMilliseconds: UInt64
    package let size: UInt64
    package private(set) var etag: EntityTag
    package let checksumAlgorithm: ChecksumAlgorithm?
    package let checksumKind: ObjectChecksum.Kind?
    package let bodyHash: UInt64
    private let ownerIDLength: UInt16
    private let ownerNameLength: UInt16
    private let storageClassLength: UInt16
    private let embeddedLength: UInt16

    package var isDeleteMarker: Bool { flags.contains(.isDeleteMarker) }
    package var isNull: Bool { flags.contains(.isNull) }
    package var isEmbedded: Bool { embeddedLength != 0 }
    package var embeddedByteCount: Int { Int(embeddedLength) }
    /// As in `VersionRecord`.
    package var hasSeparateBytes: Bool { flags.contains(.hasInline) && !isEmbedded }

    package static func decode(_ bytes: RawSpan) throws(RecordDamage) -> VersionRecordHead {
        typealias Layout = VersionRecord.Layout
        guard bytes.byteCount >= Layout.headByteCount else { throw RecordDamage("VersionRecord", "it is truncated") }
        let layout = bytes.byte(at: Layout.versionOffset) & ~EmbeddedBytes.layoutFlag
        guard (Layout.version...Layout.newestVersion).contains(layout) else {
            throw RecordDamage("VersionRecord", "its layout version is unknown")
        }
        let flags = VersionFlags(rawValue: bytes.byte(at: Layout.flagsOffset))
        let embeddedByteCount = EmbeddedBytes.count(in: bytes)
        if layout != bytes.byte(at: Layout.versionOffset) {
            guard embeddedByteCount > 0, layout != Layout.version, flags.allowsEmbedding else {
                throw RecordDamage("VersionRecord", "it cannot have these embedded bytes")
            }
        }
        let kind = bytes.byte(at: Layout.checksumKindOffset)
        let checksum = try ChecksumCode.read(
            algorithm: bytes.byte(at: Layout.checksumAlgorithmOffset), kind: kind & ~Layout.longTagFlag,
            record: "VersionRecord")
        var head = VersionRecordHead(
            layout: layout, flags: flags,
            modifiedMilliseconds: bytes.littleEndianUInt64(at: Layout.modifiedOffset),
            size: bytes.littleEndianUInt64(at: Layout.sizeOffset),
            etag: EntityTag(
                high: bytes.littleEndianUInt64(at: Layout.etagHighOffset),
                low: bytes.littleEndianUInt64(at: Layout.etagLowOffset),
                partCount: bytes.littleEndianUInt16(at: Layout.etagPartCountOffset)),
            checksumAlgorithm: checksum?.algorithm, checksumKind: checksum?.kind,
            bodyHash: bytes.littleEndianUInt64(at: Layout.bodyHashOffset),
            ownerIDLength: bytes.littleEndianUInt16(at: Layout.ownerIDLengthOffset),
            ownerNameLength: bytes.littleEndianUInt16(at: Layout.ownerNameLengthOffset),
            storageClassLength: bytes.littleEndianUInt16(at: Layout.storageClassLengthOffset),
            embeddedLength: UInt16(truncatingIfNeeded: embeddedByteCount))
        let end = head.bodyIDOffset + (flags.contains(.hasSingleBody) ? 16 : 0)
        let fieldsEnd = bytes.byteCount - embeddedByteCount
        guard end <= fieldsEnd else { throw RecordDamage("VersionRecord", "it is truncated") }
        if kind & Layout.longTagFlag != 0 {
            guard end + 16 <= fieldsEnd else { throw RecordDamage("VersionRecord", "it is truncated") }
            head.etag.lengthen(bytes.littleEndianUInt64(at: end), bytes.littleEndianUInt64(at: end + 8))
        }
        return head
    }

    // MARK: Where the texts stand

    private var ownerIDRange: Range<Int> {
        let start = VersionRecord.Layout.headByteCount + (isEmbedded ? EmbeddedBytes.lengthByteCount : 0)
        return start..<start + Int(ownerIDLength)
    }
    private var ownerNameRange: Range<Int> { ownerIDRange.upperBound..<ownerIDRange.upperBound + Int(ownerNameLength) }
    private var storageClassRange: Range<Int> {
        let length = storageClassLength == VersionRecord.Layout.absentLength ? 0 : Int(storageClassLength)
        return ownerNameRange.upperBound..<ownerNameRange.upperBound + length
    }
    package var digestOffset: Int { storageClassRange.upperBound }
    private var bodyIDOffset: Int { digestOffset + (checksumAlgorithm?.digestByteCount ?? 0) }

    // MARK: Reading what is not of fixed width
    // Precondition of all: the same bytes that the head was decoded from.

    /// Of owner and storage class. Records that agree in their lengths and in these bytes have the same.
    var textsRange: Range<Int> { ownerIDRange.lowerBound..<storageClassRange.upperBound }
    var textLengths: (UInt16, UInt16, UInt16) { (ownerIDLength, ownerNameLength, storageClassLength) }

    package func owner(in bytes: RawSpan) throws(RecordDamage) -> Owner {
        guard let id = bytes.string(ownerIDRange), let name = bytes.string(ownerNameRange) else {
            throw RecordDamage("VersionRecord", "a string is not UTF-8")
        }
        return Owner(canonicalID: id, displayName: name)
    }

    /// `nil` is `STANDARD`.
    package func storageClass(in bytes: RawSpan) throws(RecordDamage) -> String? {
        guard storageClassLength != VersionRecord.Layout.absentLength else { return nil }
        guard let text = bytes.string(storageClassRange) else { throw RecordDamage("VersionRecord", "a string is not UTF-8") }
        return text
    }

    /// As in `VersionRecord`.
    package func stamp(in bytes: RawSpan) -> (revision: UInt64, lease: UInt64) {
        typealias Layout = VersionRecord.Layout
        let end = bytes.byteCount - embeddedByteCount
        return (
            layout == Layout.version ? 0 : bytes.littleEndianUInt64(at: end - 8),
            layout >= Layout.leasedVersion ? bytes.littleEndianUInt64(at: end - 16) : 0
        )
    }

    /// As in `VersionRecord`.
    package func writtenMilliseconds(in bytes: RawSpan) -> UInt64 {
        guard layout >= VersionRecord.Layout.backdatedVersion else { return modifiedMilliseconds }
        return modifiedMilliseconds &+ bytes.littleEndianUInt64(at: bytes.byteCount - embeddedByteCount - 24)
    }

    /// The stored body of a version with `hasSingleBody`.
    package func bodyID(in bytes: RawSpan) -> BodyID? {
        guard flags.contains(.hasSingleBody) else { return nil }
        return BodyID(
            origin: bytes.littleEndianUInt64(at: bodyIDOffset), sequence: bytes.littleEndianUInt64(at: bodyIDOffset + 8))
    }
}

/// An optional checksum's algorithm and kind in two bytes: 0 and 0 for none.
enum ChecksumCode {
    @inline(__always)
    static func read(
        algorithm: UInt8, kind: UInt8, record: String
    ) throws(RecordDamage) -> (algorithm: ChecksumAlgorithm, kind: ObjectChecksum.Kind)? {
        if algorithm == 0, kind == 0 { return nil }
        guard let algorithm = ChecksumAlgorithm(rawValue: algorithm), let kind = ObjectChecksum.Kind(rawValue: kind) else {
            throw RecordDamage(record, "its checksum is of an unknown kind")
        }
        return (algorithm, kind)
    }
}
