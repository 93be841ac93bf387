/// Why a record could not be read: its bytes are not what we write. Reported as `.corruption`, never as absence.
package struct RecordDamage: Error, Hashable, Sendable, CustomStringConvertible {
    /// The kind of record, by the name of its type.
    package let record: String
    /// A text of the program's own; never a user's data.
    package let reason: String

    package init(_ record: String, _ reason: String) {
        self.record = record
        self.reason = reason
    }

    package var description: String { "\(record): \(reason)" }
}

/// Reads a record front to back, in place; every step is checked against the end.
///
/// It does not hold the bytes (a span may not be stored), so each call names them again.
package struct RecordReader {
    package private(set) var offset = 0
    let record: String

    package init(_ record: String) {
        self.record = record
    }

    /// Moves past `byteCount` bytes and returns where they began.
    package mutating func skip(_ byteCount: Int, _ bytes: RawSpan) throws(RecordDamage) -> Int {
        guard byteCount <= bytes.byteCount - offset else { throw RecordDamage(record, "it is truncated") }
        defer { offset += byteCount }
        return offset
    }

    package mutating func readUInt8(_ bytes: RawSpan) throws(RecordDamage) -> UInt8 {
        bytes.byte(at: try skip(1, bytes))
    }

    package mutating func readUInt16(_ bytes: RawSpan) throws(RecordDamage) -> UInt16 {
        bytes.littleEndianUInt16(at: try skip(2, bytes))
    }

    package mutating func readUInt32(_ bytes: RawSpan) throws(RecordDamage) -> UInt32 {
        bytes.littleEndianUInt32(at: try skip(4, bytes))
    }

    package mutating func readUInt64(_ bytes: RawSpan) throws(RecordDamage) -> UInt64 {
        bytes.littleEndianUInt64(at: try skip(8, bytes))
    }

    package mutating func readBytes(_ byteCount: Int, _ bytes: RawSpan) throws(RecordDamage) -> [UInt8] {
        let start = try skip(byteCount, bytes)
        return bytes.copy(start..<start + byteCount)
    }

    package mutating func readString(_ byteCount: Int, _ bytes: RawSpan) throws(RecordDamage) -> String {
        let start = try skip(byteCount, bytes)
        guard let string = bytes.string(start..<start + byteCount) else { throw RecordDamage(record, "a string is not UTF-8") }
        return string
    }

    /// A length of 16 bits, then as many bytes.
    package mutating func readString(_ bytes: RawSpan) throws(RecordDamage) -> String {
        let byteCount = Int(try readUInt16(bytes))
        return try readString(byteCount, bytes)
    }

    /// The first byte of every record.
    package mutating func readLayoutVersion(_ expected: UInt8, _ bytes: RawSpan) throws(RecordDamage) {
        guard try readUInt8(bytes) == expected else { throw RecordDamage(record, "its layout version is unknown") }
    }

    package func expectEnd(_ bytes: RawSpan) throws(RecordDamage) {
        guard offset == bytes.byteCount else { throw RecordDamage(record, "it has trailing bytes") }
    }
}

/// Reading integers at a place. Precondition: they lie within the span (the standard library checks it).
extension RawSpan {
    @inline(__always)
    package func byte(at offset: Int) -> UInt8 { unsafe unsafeLoadUnaligned(fromByteOffset: offset, as: UInt8.self) }

    @inline(__always)
    package func littleEndianUInt16(at offset: Int) -> UInt16 {
        unsafe UInt16(littleEndian: unsafeLoadUnaligned(fromByteOffset: offset, as: UInt16.self))
    }

    @inline(__always)
    package func littleEndianUInt32(at offset: Int) -> UInt32 {
        unsafe UInt32(littleEndian: unsafeLoadUnaligned(fromByteOffset: offset, as: UInt32.self))
    }

    @inline(__always)
    package func littleEndianUInt64(at offset: Int) -> UInt64 {
        unsafe UInt64(littleEndian: unsafeLoadUnaligned(fromByteOffset: offset, as: UInt64.self))
    }

    @inline(__always)
    package func bigEndianUInt16(at offset: Int) -> UInt16 {
        unsafe UInt16(bigEndian: unsafeLoadUnaligned(fromByteOffset: offset, as: UInt16.self))
    }

    @inline(__always)
    package func bigEndianUInt32(at offset: Int) -> UInt32 {
        unsafe UInt32(bigEndian: unsafeLoadUnaligned(fromByteOffset: offset, as: UInt32.self))
    }

    @inline(__always)
    package func bigEndianUInt64(at offset: Int) -> UInt64 {
        unsafe UInt64(bigEndian: unsafeLoadUnaligned(fromByteOffset: offset, as: UInt64.self))
    }

    package func copy(_ range: Range<Int>) -> [UInt8] {
        unsafe extracting(range).withUnsafeBytes { unsafe Array($0) }
    }

    /// `nil`: not UTF-8.
    package func string(_ range: Range<Int>) -> String? {
        // Bytes may be read as such, whatever they were stored as.
        unsafe extracting(range).withUnsafeBytes { unsafe String(utf8: $0.assumingMemoryBound(to: UInt8.self).span) }
    }
}

extension String {
    /// `nil`: not UTF-8. A third of the work of `String(validating:as:)`, which is generic.
    package init?(utf8 bytes: Span<UInt8>) {
        do { self.init(copying: try UTF8Span(validating: bytes)) } catch { return nil }
    }
}

/// Appending to a record, key or message under construction. For few bytes `append(contentsOf:)` takes two to five times as long.
extension [UInt8] {
    /// What `write` appends. To write more than there is room for traps. `init(capacity:initializingWith:)` allocates by generic code.
    @inlinable @inline(__always)
    package init(byteCountMax: Int, write: (inout OutputSpan<UInt8>) -> Void) {
        self = []
        reserveCapacity(byteCountMax)
        append(addingCapacity: byteCountMax, initializingWith: write)
    }

    @inlinable @inline(__always)
    package mutating func appendLittleEndian<Value: FixedWidthInteger>(_ value: Value) {
        append(addingCapacity: MemoryLayout<Value>.size) { $0.appendLittleEndian(value) }
    }

    @inlinable @inline(__always)
    package mutating func appendBigEndian(_ value: some FixedWidthInteger) { appendLittleEndian(value.byteSwapped) }

    @inlinable @inline(__always)
    package mutating func append(copying source: Span<UInt8>) {
        append(addingCapacity: source.count) { $0.append(copying: source) }
    }

    @inlinable @inline(__always)
    package mutating func append(copying text: String) { append(copying: text.utf8.span) }

    @inline(__always)
    mutating func append(copying source: RawSpan) {
        append(addingCapacity: source.byteCount) { room in unsafe source.withUnsafeBytes { unsafe room.append(bytes: $0) } }
    }

    /// A length of 16 bits, then the bytes. Precondition: at most 65,535 of them (`RecordLimits`, checked before any write).
    package mutating func appendString(_ text: String) {
        append(addingCapacity: 2 + text.utf8.count) { $0.appendString(text) }
    }
}

/// The same into room that was made for several fields at once, which costs a tenth for each. To write more than there is room for traps.
extension OutputSpan<UInt8> {
    @inlinable @inline(__always)
    package mutating func appendLittleEndian(_ value: some FixedWidthInteger) {
        unsafe withUnsafeBytes(of: value.littleEndian) { unsafe append(bytes: $0) }
    }

    @inlinable @inline(__always)
    package mutating func appendBigEndian(_ value: some FixedWidthInteger) { appendLittleEndian(value.byteSwapped) }

    @inlinable @inline(__always)
    package mutating func append(copying source: Span<UInt8>) { unsafe source.withUnsafeBytes { unsafe append(bytes: $0) } }

    @inlinable @inline(__always)
    package mutating func append(copying text: String) { append(copying: text.utf8.span) }

    package mutating func appendString(_ text: String) {
        let text = text.utf8.span
        precondition(text.count <= Int(UInt16.max), "a text is longer than its length field can say")
        appendLittleEndian(UInt16(text.count))
        append(copying: text)
    }

    /// The room is checked, in release builds too, and neither pointer outlives the call.
    @inlinable @inline(__always)
    mutating func append(bytes: UnsafeRawBufferPointer) {
        precondition(bytes.count <= freeCapacity, "a field is longer than its room")
        unsafe withUnsafeMutableBufferPointer { buffer, initializedCount in
            guard let room = buffer.baseAddress, let start = bytes.baseAddress else { return }
            unsafe UnsafeMutableRawPointer(room + initializedCount).copyMemory(from: start, byteCount: bytes.count)
            initializedCount &+= bytes.count
        }
    }
}
