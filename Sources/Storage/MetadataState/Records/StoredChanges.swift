/// Consecutive changes of the feed in one value, so that a batch of them costs one insert.
///
/// A page is stored under the position of its *last* change. A seek therefore finds the page that holds the first change at or after a
/// position, and deleting the keys before a position removes no change that follows it. A lone change is stored as its bare record.
///
/// Members apply the log in different batches, so their pages differ. Nothing may depend on where a page ends.
package struct StoredChanges {
    /// It shares its numbers with `ChangeRecord`, whose values have the same keys.
    package static let layoutVersion: UInt8 = 5

    /// A page ends with the change that reaches this size, after about 60 ordinary ones. A reader passes over those before its own, and
    /// a transaction copies the open page in order to roll back.
    package static let fullByteCount = 8 << 10

    /// A change's position and the length of its record.
    private static let headerByteCount = KeySchema.positionByteCount + 4

    private var bytes: [UInt8] = []
    private var count = 0
    private var last = CommitPosition(index: 0, offset: 0)

    var isFull: Bool { bytes.count >= Self.fullByteCount }

    /// - Returns: the size of the change's record.
    mutating func append(_ change: borrowing ChangeRecord, at position: CommitPosition) -> Int {
        let (isFirst, byteCountMax) = (count == 0, 1 + Self.headerByteCount + change.byteCountMax)
        var byteCount = 0
        bytes.append(addingCapacity: byteCountMax) { room in
            if isFirst { room.append(Self.layoutVersion) }
            room.appendLittleEndian(position.index)
            room.appendLittleEndian(position.offset)
            room.appendLittleEndian(UInt32(0))
            let start = room.count
            change.append(to: &room)
            byteCount = room.count - start
            for place in 0..<4 { room[start - 4 + place] = UInt8(truncatingIfNeeded: byteCount >> (8 * place)) }
        }
        count += 1
        last = position
        return byteCount
    }

    /// Hands over the value to store, if there are any changes, and begins the next page. The pointer is valid during the call.
    mutating func flush(_ store: (UnsafeRawBufferPointer, _ last: CommitPosition) -> Void) {
        guard count > 0 else { return }
        let start = count == 1 ? 1 + Self.headerByteCount : 0
        unsafe bytes.withUnsafeBytes { [last] in unsafe store(UnsafeRawBufferPointer(rebasing: $0[start...]), last) }
        // A bucket's former rules can make a page far larger than is worth keeping.
        bytes.removeAll(keepingCapacity: bytes.count < 2 * Self.fullByteCount)
        count = 0
    }
}

// MARK: Reading

extension StoredChanges {
    package typealias Change = (position: CommitPosition, record: ChangeRecord, byteCount: Int)

    /// Where a change lies in a stored value.
    struct Slot {
        let position: CommitPosition
        let record: Range<Int>

        func decode(in value: RawSpan) throws(RecordDamage) -> ChangeRecord {
            try ChangeRecord.decode(value.extracting(record))
        }
    }

    /// The first change at or after a position. It decodes none.
    /// - Parameters:
    ///   - previous: a change of the same value after which to look.
    ///   - last: the position in the value's key.
    /// - Precondition: `position <= last`, and `previous` is not the last change.
    static func slot(
        from position: CommitPosition, after previous: Slot? = nil, in value: RawSpan, endingAt last: CommitPosition
    ) throws(RecordDamage) -> Slot {
        guard value.byteCount > 0, value.byte(at: 0) == layoutVersion else {
            return Slot(position: last, record: 0..<value.byteCount)
        }
        var reader = RecordReader("StoredChanges")
        _ = try reader.skip(previous?.record.upperBound ?? 1, value)
        var passed = previous?.position
        while true {
            let found = CommitPosition(index: try reader.readUInt64(value), offset: try reader.readUInt32(value))
            let start = try reader.skip(Int(try reader.readUInt32(value)), value)
            if let passed, found <= passed { throw RecordDamage("StoredChanges", "its changes are out of order") }
            guard reader.offset == value.byteCount ? found == last : found < last else {
                throw RecordDamage("StoredChanges", "it does not end at the position in its key")
            }
            if found >= position { return Slot(position: found, record: start..<reader.offset) }
            passed = found
        }
    }

    /// The size of all records of the history, up to the end of this value.
    static func byteCount(through value: RawSpan, endingAt last: CommitPosition) throws(RecordDamage) -> UInt64 {
        let slot = try slot(from: last, in: value, endingAt: last)
        return try slot.decode(in: value).precedingByteCount + UInt64(slot.record.count)
    }

    /// All changes of a value.
    package static func decode(_ value: RawSpan, endingAt last: CommitPosition) throws(RecordDamage) -> [Change] {
        var changes: [Change] = []
        var previous: Slot?
        while previous?.position != last {
            let slot = try slot(from: CommitPosition(index: 0, offset: 0), after: previous, in: value, endingAt: last)
            changes.append((slot.position, try slot.decode(in: value), slot.record.count))
            previous = slot
        }
        return changes
    }
}

extension RecordDamage {
    static var malformedChangeKey: RecordDamage { RecordDamage("StoredChanges", "its key is malformed") }
}
