/// A value that is stored as a sequence of fields, alone or inside another record or an operation (docs/formats/controls.md).
///
/// Lengths have 32 bits, so encoding never traps, and each value has exactly one encoding.
package protocol FieldRecord: Hashable, Sendable {
    func append(to bytes: inout [UInt8])
    init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage)
}

extension FieldRecord {
    /// On its own, after a layout version.
    package func encode() -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(128)
        bytes.append(1)
        append(to: &bytes)
        return bytes
    }

    package static func decode(_ bytes: RawSpan) throws(RecordDamage) -> Self {
        var reader = RecordReader("FieldRecord")
        try reader.readLayoutVersion(1, bytes)
        let record = try Self(&reader, bytes)
        try reader.expectEnd(bytes)
        return record
    }

    /// From one of a bucket's documents; nil if the bucket has none.
    package init?(document: [UInt8]) throws(EngineError) {
        if document.isEmpty { return nil }
        do { self = try unsafe Self.decode(document.span.bytes) } catch { throw EngineError(.corruption, error.description) }
    }
}

extension [UInt8] {
    mutating func appendField(_ field: [UInt8]) { appendBytes(field, length: .bits32) }

    mutating func appendField(_ text: String) {
        appendLittleEndian(UInt32(text.utf8.count))
        append(copying: text)
    }

    package mutating func appendOptional(_ record: (some FieldRecord)?) { appendOptional(record) { $1.append(to: &$0) } }

    mutating func appendList(_ records: [some FieldRecord]) { appendList(records, count: .bits32) { $1.append(to: &$0) } }
}

extension OutputSpan<UInt8> {
    mutating func appendField(_ field: [UInt8]) {
        appendLittleEndian(UInt32(field.count))
        if !field.isEmpty { append(copying: field.span) }
    }

    mutating func appendField(_ text: String) {
        appendLittleEndian(UInt32(text.utf8.count))
        if !text.isEmpty { append(copying: text) }
    }
}

extension RecordReader {
    mutating func readFlag(_ bytes: RawSpan) throws(RecordDamage) -> Bool {
        let byte = try readUInt8(bytes)
        guard byte <= 1 else { throw RecordDamage(record, "a flag is neither 0 nor 1") }
        return byte == 1
    }

    mutating func readCode<Code: RawRepresentable<UInt8>>(_ bytes: RawSpan) throws(RecordDamage) -> Code {
        guard let code = Code(rawValue: try readUInt8(bytes)) else { throw RecordDamage(record, "a code is unknown") }
        return code
    }

    mutating func readNumber(_ bytes: RawSpan) throws(RecordDamage) -> UInt64? {
        try readFlag(bytes) ? try readUInt64(bytes) : nil
    }

    mutating func readField(_ bytes: RawSpan) throws(RecordDamage) -> [UInt8] {
        let count = Int(try readUInt32(bytes))
        return count == 0 ? [] : try readBytes(count, bytes)
    }

    mutating func readText(_ bytes: RawSpan) throws(RecordDamage) -> String {
        let count = Int(try readUInt32(bytes))
        return count == 0 ? "" : try readString(count, bytes)
    }

    mutating func readOptional<Record: FieldRecord>(_ bytes: RawSpan) throws(RecordDamage) -> Record? {
        try readFlag(bytes) ? try Record(&self, bytes) : nil
    }

    mutating func readList<Record: FieldRecord>(_ bytes: RawSpan) throws(RecordDamage) -> [Record] {
        var records: [Record] = []
        for _ in 0..<(try readUInt32(bytes)) { records.append(try Record(&self, bytes)) }
        return records
    }
}

extension ResourceTag: FieldRecord {
    package func append(to bytes: inout [UInt8]) {
        bytes.appendField(key)
        bytes.appendField(value)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        try self.init(key: reader.readText(bytes), value: reader.readText(bytes))
    }
}

extension ObjectChecksum: FieldRecord {
    package func append(to bytes: inout [UInt8]) {
        bytes.append(addingCapacity: 6 + digest.count) { room in
            room.append(algorithm.rawValue)
            room.append(kind.rawValue)
            room.appendField(digest)
        }
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        try self.init(algorithm: reader.readCode(bytes), kind: reader.readCode(bytes), digest: reader.readField(bytes))
    }
}
