/// The value of "access": which state the access records are in.
package struct AccessStateRecord: Hashable, Sendable {
    package static let layoutVersion: UInt8 = 1

    package var versions: AccessVersions
    /// Of all their keys and values.
    package var byteCount: UInt64

    /// Where in the log they were changed last.
    package var version: CommitPosition { versions.latest }

    package init(version: CommitPosition, byteCount: UInt64) {
        versions = AccessVersions(version)
        self.byteCount = byteCount
    }

    package func encode() -> [UInt8] {
        var bytes: [UInt8] = [Self.layoutVersion]
        func append(_ position: CommitPosition) {
            bytes.appendLittleEndian(position.index)
            bytes.appendLittleEndian(position.offset)
        }
        append(version)
        bytes.appendLittleEndian(byteCount)
        if versions.accounts.isEmpty { return bytes }
        append(versions.shared)
        for (tag, position) in versions.accounts.sorted(by: { $0.key < $1.key }) {
            bytes.appendLittleEndian(tag)
            append(position)
        }
        return bytes
    }

    package static func decode(_ bytes: RawSpan) throws(RecordDamage) -> AccessStateRecord {
        var reader = RecordReader("AccessStateRecord")
        try reader.readLayoutVersion(layoutVersion, bytes)
        let version = CommitPosition(index: try reader.readUInt64(bytes), offset: try reader.readUInt32(bytes))
        var record = AccessStateRecord(version: version, byteCount: try reader.readUInt64(bytes))
        if reader.offset == bytes.byteCount { return record }
        record.versions.shared = CommitPosition(index: try reader.readUInt64(bytes), offset: try reader.readUInt32(bytes))
        var previous: UInt32 = 0
        repeat {
            let tag = try reader.readUInt32(bytes)
            guard tag > previous else { throw RecordDamage("AccessStateRecord", "its accounts are out of order") }
            record.versions.accounts[tag] = CommitPosition(
                index: try reader.readUInt64(bytes), offset: try reader.readUInt32(bytes))
            previous = tag
        } while reader.offset < bytes.byteCount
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
