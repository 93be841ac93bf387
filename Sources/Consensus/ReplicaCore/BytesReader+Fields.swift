package import MetadataState

/// Reads what `appendFlag`, `appendOptional`, `appendList` and their relatives write.
extension BytesReader {
    /// Reads one value. It throws only `DecodingFault`, but Swift does not infer a closure's error type.
    package typealias Element<Value> = (inout BytesReader) throws -> Value

    package mutating func readBool(_ field: String) throws(DecodingFault) -> Bool {
        switch try readUInt8() {
        case 0: return false
        case 1: return true
        case let code: throw .unknownCode(field: field, code: UInt64(code))
        }
    }

    /// One byte that is the raw value of a case.
    package mutating func readCode<Code: RawRepresentable<UInt8>>(_ field: String) throws(DecodingFault) -> Code {
        let code = try readUInt8()
        guard let value = Code(rawValue: code) else { throw .unknownCode(field: field, code: UInt64(code)) }
        return value
    }

    package mutating func readOptional<Value>(_ field: String, _ element: Element<Value>) throws(DecodingFault) -> Value? {
        guard try readBool(field) else { return nil }
        return .some(try readElement(field, element))
    }

    package mutating func readBytes(length width: LengthWidth) throws(DecodingFault) -> [UInt8] {
        try readBytes(readLength(width))
    }

    package mutating func readList<Value>(
        _ field: String, count width: LengthWidth, max: Int, _ element: Element<Value>
    ) throws(DecodingFault) -> [Value] {
        let count = try readLength(width)
        guard count <= max else { throw .tooMany(field: field, count: count) }
        var values: [Value] = []
        for _ in 0..<count { values.append(try readElement(field, element)) }
        return values
    }

    /// Refuses keys that repeat or are out of order, so that each map has only one encoding.
    package mutating func readMap<Key: Hashable & Comparable, Value>(
        _ field: String, count width: LengthWidth, max: Int, _ pair: Element<(Key, Value)>
    ) throws(DecodingFault) -> [Key: Value] {
        let pairs = try readList(field, count: width, max: max, pair)
        for (first, second) in zip(pairs, pairs.dropFirst()) where first.0 >= second.0 { throw .invalid(field: field) }
        return Dictionary(uniqueKeysWithValues: pairs)
    }

    private mutating func readLength(_ width: LengthWidth) throws(DecodingFault) -> Int {
        switch width {
        case .bits8: Int(try readUInt8())
        case .bits16: Int(try readUInt16())
        case .bits32: Int(try readUInt32())
        }
    }

    private mutating func readElement<Value>(_ field: String, _ element: Element<Value>) throws(DecodingFault) -> Value {
        do { return try element(&self) } catch { throw error as? DecodingFault ?? DecodingFault.invalid(field: field) }
    }
}
