/// The size of the little-endian number that precedes a list or a string of bytes.
package enum LengthWidth: Sendable {
    case bits8, bits16, bits32
}

/// The fields that records, peer messages and a node's small files are made of.
extension [UInt8] {
    package mutating func appendFlag(_ flag: Bool) { append(flag ? 1 : 0) }

    /// The byte that names a case, followed by the numbers that its fields begin with.
    package mutating func appendCode(_ code: some RawRepresentable<UInt8>, _ numbers: UInt64...) {
        append(code.rawValue)
        for number in numbers { appendLittleEndian(number) }
    }

    /// A flag, followed by the value if there is one.
    @inline(__always)
    package mutating func appendOptional<Value>(_ value: Value?, _ write: (inout [UInt8], Value) -> Void) {
        guard let value else { return append(0) }
        append(1)
        write(&self, value)
    }

    @inline(__always)
    package mutating func appendBytes(_ bytes: [UInt8], length width: LengthWidth) {
        appendLength(bytes.count, width)
        append(copying: bytes.span)
    }

    @inline(__always)
    package mutating func appendList<Value>(
        _ values: [Value], count width: LengthWidth, _ write: (inout [UInt8], Value) -> Void
    ) {
        appendLength(values.count, width)
        for value in values { write(&self, value) }
    }

    /// A list in the order of the keys, so that equal maps have equal bytes.
    package mutating func appendMap<Key: Hashable & Comparable, Value>(
        _ map: [Key: Value], count width: LengthWidth, key: (inout [UInt8], Key) -> Void, value: (inout [UInt8], Value) -> Void
    ) {
        appendLength(map.count, width)
        for pair in map.sorted(by: { $0.key < $1.key }) {
            key(&self, pair.key)
            value(&self, pair.value)
        }
    }

    /// Traps if the length does not fit. Callers bound their input before they encode it.
    @inline(__always)
    private mutating func appendLength(_ length: Int, _ width: LengthWidth) {
        switch width {
        case .bits8: append(UInt8(length))
        case .bits16: appendLittleEndian(UInt16(length))
        case .bits32: appendLittleEndian(UInt32(length))
        }
    }
}
