import NIOCore

/// A small body or description inside its version's record, so that a put makes one insert and a get one lookup
/// (docs/decisions/0008-inline-bodies.md).
///
///     head, with `layoutFlag` │ length (2) │ the other fields │ bytes
///
/// The bytes come last, so a listing does not touch them. Like those in `inline`, they count in the digest by the record's body hash.
/// A version also weighs the same against an allowance, and gives the same `ReadResult`, wherever its bytes are.
package enum EmbeddedBytes {
    /// Longer ones stay in `inline`, because a listing of keys has to load the blocks that they would fill.
    package static var byteCountMax: Int { 1024 }
    /// Is added to the record's layout version.
    package static var layoutFlag: UInt8 { 128 }
    static var lengthByteCount: Int { 2 }

    /// How many bytes at the end of a version's record are embedded. 0 if the record is too damaged to tell.
    @inline(__always)
    static func count(in record: RawSpan) -> Int {
        let room = record.byteCount - VersionRecord.Layout.headByteCount - lengthByteCount
        guard room > 0, record.byte(at: VersionRecord.Layout.versionOffset) & layoutFlag != 0 else { return 0 }
        let count = Int(record.littleEndianUInt16(at: VersionRecord.Layout.headByteCount))
        return count <= room ? count : 0
    }

    /// The record as it would be if its bytes were in `inline`.
    static func removed(from record: RawSpan) -> [UInt8] {
        let (count, headEnd) = (count(in: record), VersionRecord.Layout.headByteCount)
        var fields = record.copy(0..<record.byteCount - count)
        guard count > 0 else { return fields }
        fields[VersionRecord.Layout.versionOffset] &= ~layoutFlag
        fields.removeSubrange(headEnd..<headEnd + lengthByteCount)
        return fields
    }

    /// The size of that record.
    static func fieldByteCount(of record: RawSpan) -> Int {
        let count = count(in: record)
        return record.byteCount - (count > 0 ? lengthByteCount + count : 0)
    }
}

extension VersionFlags {
    /// The bytes of parts can move to a part list, which leaves the record as it is.
    var allowsEmbedding: Bool { intersection([.hasInline, .hasManifest]) == .hasInline }
}

extension VersionRecord {
    /// Decides where the inline bytes of a version that is about to be written go. It must have its revision.
    /// - Returns: those that have to be put into `inline`.
    mutating func embedIfSmall(_ bytes: ByteBuffer?, by rules: ApplyRules) -> ByteBuffer? {
        embedded = nil
        guard let bytes, flags.contains(.hasInline) else { return nil }
        guard rules.embedsSmallBodies, bytes.readableBytes <= EmbeddedBytes.byteCountMax, flags.allowsEmbedding, revision != 0
        else { return bytes }
        embedded = bytes
        return nil
    }
}

// Precondition of all: the same bytes that the head was decoded from.
extension VersionRecordHead {
    func embeddedRange(in record: RawSpan) -> Range<Int> { record.byteCount - embeddedByteCount..<record.byteCount }

    func embedded(in record: RawSpan) -> [UInt8]? { isEmbedded ? record.copy(embeddedRange(in: record)) : nil }

    /// Nil also for a body, which nobody needs in order to remove the version.
    func embeddedDescription(in record: RawSpan) -> [UInt8]? { flags.contains(.isExternal) ? embedded(in: record) : nil }
}
