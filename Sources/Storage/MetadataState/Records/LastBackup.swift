/// The newest backup that has reached its target, and from which every object can be restored.
package struct LastBackup: FieldRecord {
    package var id: String
    /// When its state was captured, which may be hours before it was complete.
    package var createdMilliseconds: UInt64
    /// The last log entry in it.
    package var index: UInt64
    package var byteCount: UInt64
    package var isDifferential: Bool

    package init(id: String, createdMilliseconds: UInt64, index: UInt64, byteCount: UInt64, isDifferential: Bool) {
        self.id = id
        self.createdMilliseconds = createdMilliseconds
        self.index = index
        self.byteCount = byteCount
        self.isDifferential = isDifferential
    }

    /// A date in the future counts by its distance too. Otherwise one wrong clock could silence the alert for years.
    package func ageSeconds(at now: UInt64) -> UInt64 { (max(now, createdMilliseconds) - min(now, createdMilliseconds)) / 1000 }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendField(id)
        bytes.appendLittleEndian(createdMilliseconds)
        bytes.appendLittleEndian(index)
        bytes.appendLittleEndian(byteCount)
        bytes.appendFlag(isDifferential)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        id = try reader.readText(bytes)
        createdMilliseconds = try reader.readUInt64(bytes)
        index = try reader.readUInt64(bytes)
        byteCount = try reader.readUInt64(bytes)
        isDifferential = try reader.readFlag(bytes)
    }
}
