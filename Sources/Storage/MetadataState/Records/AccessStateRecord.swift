/// The value of "access": which state the access records are in.
package struct AccessStateRecord: Hashable, Sendable {
    package static let layoutVersion: UInt8 = 1

    /// Where in the log they were changed last.
    package var version: CommitPosition
    /// Of all their keys and values.
    package var byteCount: UInt64

    package init(version: CommitPosition, byteCount: UInt64) {
        self.version = version
        self.byteCount = byteCount
    }

    package func encode() -> [UInt8] {
        var bytes: [UInt8] = [Self.layoutVersion]
        bytes.appendLittleEndian(version.index)
        bytes.appendLittleEndian(version.offset)
        bytes.appendLittleEndian(byteCount)
        return bytes
    }

    package static func decode(_ bytes: RawSpan) throws(RecordDamage) -> AccessStateRecord {
        var reader = RecordReader("AccessStateRecord")
        try reader.readLayoutVersion(layoutVersion, bytes)
        let version = CommitPosition(index: try reader.readUInt64(bytes), offset: try reader.readUInt32(bytes))
        let record = AccessStateRecord(version: version, byteCount: try reader.readUInt64(bytes))
        try reader.expectEnd(bytes)
        return record
    }
}

/// The value of "access/" + key: bytes whose layout is that of the layer which decides about requests.
package enum AccessRecord {
    package static let layoutVersion: UInt8 = 1

    package static func encode(_ value: [UInt8]) -> [UInt8] { [layoutVersion] + value }

    package static func decode(_ bytes: RawSpan) throws(RecordDamage) -> [UInt8] {
        var reader = RecordReader("AccessRecord")
        try reader.readLayoutVersion(layoutVersion, bytes)
        return try reader.readBytes(bytes.byteCount - reader.offset, bytes)
    }
}
