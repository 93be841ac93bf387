package import BodyIdentity
import Checksum

/// The random id of a lineage or of an outside store.
package struct OutsideID: FieldRecord, Comparable, CustomStringConvertible {
    package var high: UInt64
    package var low: UInt64

    package init(high: UInt64, low: UInt64) { (self.high, self.low) = (high, low) }

    /// Accepts only what `description` returns.
    package init?(_ text: some StringProtocol) {
        guard let high = UInt64(text.prefix(16), radix: 16), let low = UInt64(text.dropFirst(16), radix: 16) else { return nil }
        self.init(high: high, low: low)
        guard description == text else { return nil }
    }

    package var description: String { high.hexadecimal + low.hexadecimal }

    package static func < (left: OutsideID, right: OutsideID) -> Bool { (left.high, left.low) < (right.high, right.low) }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendLittleEndian(high)
        bytes.appendLittleEndian(low)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        try self.init(high: reader.readUInt64(bytes), low: reader.readUInt64(bytes))
    }
}

/// Names the segments of one body in an outside store. Their keys are never used for other bytes.
package struct OutsideCopy: FieldRecord {
    package var store: String
    package var lineage: OutsideID
    /// Random. It spreads the keys over the store's partitions, and keeps cloned data directories from overwriting each other.
    package var nonce: UInt64
    package var body: BodyID
    /// The index of the entry that reserved it.
    package var birth: UInt64

    package init(store: String, lineage: OutsideID, nonce: UInt64, body: BodyID, birth: UInt64) {
        (self.store, self.lineage, self.nonce, self.body, self.birth) = (store, lineage, nonce, body, birth)
    }

    package static func prefix(of lineage: OutsideID) -> String { "\(lineage)/bodies/" }

    package var keyPrefix: String { "\(Self.prefix(of: lineage))\(nonce.hexadecimal)-\(body)-\(birth.hexadecimal)/" }

    /// Keys sort by segment. Eight digits are enough for `StoredBody.lengthMax`.
    package func key(segment: UInt64) -> String { keyPrefix + UInt32(segment).hexadecimal }

    /// Accepts only what `key(segment:)` returns.
    package static func parse(_ key: String, store: String) -> (copy: OutsideCopy, segment: UInt64)? {
        let fields: [Substring] = key.split { $0 == "/" || $0 == "-" }
        guard fields.count == 6, let lineage = OutsideID(fields[0]), let nonce = UInt64(fields[2], radix: 16),
            let body = OutsideID(fields[3]), let birth = UInt64(fields[4], radix: 16),
            let segment = UInt32(fields[5], radix: 16)
        else { return nil }
        let copy = OutsideCopy(
            store: store, lineage: lineage, nonce: nonce, body: BodyID(origin: body.high, sequence: body.low), birth: birth)
        return copy.key(segment: UInt64(segment)) == key ? (copy, UInt64(segment)) : nil
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendField(store)
        lineage.append(to: &bytes)
        bytes.appendLittleEndian(nonce)
        bytes.appendField(body)
        bytes.appendLittleEndian(birth)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        store = try reader.readText(bytes)
        lineage = try OutsideID(&reader, bytes)
        nonce = try reader.readUInt64(bytes)
        body = try reader.readBodyID(bytes)
        birth = try reader.readUInt64(bytes)
    }
}

/// What the state knows of a copy, from before its first segment is put until after its last one is deleted.
package struct CopyRecord: FieldRecord {
    package enum Phase: UInt8, Sendable {
        /// For a new body, which a PUT may name.
        case reserved = 0
        /// For an existing body. Only `OutsideChange.finishMove` can name it.
        case reservedForMove = 1
        case live = 2
        case released = 3
    }

    package var copy: OutsideCopy
    package var phase: Phase
    /// It is or was live, so all of its segments were put.
    package var isWhole: Bool
    /// 0 unless it is whole.
    package var length: UInt64
    /// When it was reserved, last renewed, or released.
    package var milliseconds: UInt64
    /// The index of the entry that released it; 0 until then.
    package var release: UInt64

    package init(
        _ copy: OutsideCopy, phase: Phase, isWhole: Bool = false, length: UInt64 = 0, milliseconds: UInt64 = 0,
        release: UInt64 = 0
    ) {
        (self.copy, self.phase, self.isWhole, self.length) = (copy, phase, isWhole, length)
        (self.milliseconds, self.release) = (milliseconds, release)
    }

    package var isReserved: Bool { phase == .reserved || phase == .reservedForMove }

    package func append(to bytes: inout [UInt8]) {
        copy.append(to: &bytes)
        bytes.append(phase.rawValue)
        bytes.appendFlag(isWhole)
        bytes.appendLittleEndian(length)
        bytes.appendLittleEndian(milliseconds)
        bytes.appendLittleEndian(release)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        copy = try OutsideCopy(&reader, bytes)
        phase = try reader.readCode(bytes)
        isWhole = try reader.readFlag(bytes)
        length = try reader.readUInt64(bytes)
        milliseconds = try reader.readUInt64(bytes)
        release = try reader.readUInt64(bytes)
    }
}

extension [UInt8] {
    mutating func appendField(_ id: BodyID) {
        appendLittleEndian(id.origin)
        appendLittleEndian(id.sequence)
    }
}

extension RecordReader {
    mutating func readBodyID(_ bytes: RawSpan) throws(RecordDamage) -> BodyID {
        try BodyID(origin: readUInt64(bytes), sequence: readUInt64(bytes))
    }
}
