package enum CursorLimits {
    package static let nameByteCountMax = 128
    /// They are read as a whole, by who looks for its own.
    package static let countMax = 1000
}

/// The value of "cursor/" + name.
package struct CursorRecord: Hashable, Sendable {
    package static let layoutVersion: UInt8 = 1

    package var position: CommitPosition

    package init(position: CommitPosition) { self.position = position }

    package func encode() -> [UInt8] {
        var bytes = [Self.layoutVersion]
        bytes.appendLittleEndian(position.index)
        bytes.appendLittleEndian(position.offset)
        return bytes
    }

    package static func decode(_ bytes: RawSpan) throws(RecordDamage) -> CursorRecord {
        var reader = RecordReader("CursorRecord")
        try reader.readLayoutVersion(layoutVersion, bytes)
        let position = CommitPosition(index: try reader.readUInt64(bytes), offset: try reader.readUInt32(bytes))
        try reader.expectEnd(bytes)
        return CursorRecord(position: position)
    }
}
