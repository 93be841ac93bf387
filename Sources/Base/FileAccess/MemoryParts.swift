/// Parts and integers of memory that files are read into and written from.
///
/// The standard library checks the bounds of unsafe buffers in debug builds only. What stands here is asked for by numbers that
/// were read from a disk, so the bounds are checked in every build.
extension UnsafeRawBufferPointer {
    /// - Precondition: the range lies within the buffer.
    @inlinable @inline(__always)
    package func part(_ range: some RangeExpression<Int>) -> UnsafeRawBufferPointer {
        let range = range.relative(to: 0..<count)
        precondition(range.lowerBound >= 0 && range.upperBound <= count, "a part lies within its buffer")
        return unsafe UnsafeRawBufferPointer(start: baseAddress.map { unsafe $0 + range.lowerBound }, count: range.count)
    }

    /// A little-endian integer. - Precondition: it lies within the buffer.
    @inlinable @inline(__always)
    package func load<Value: FixedWidthInteger & BitwiseCopyable>(at offset: Int, as type: Value.Type) -> Value {
        precondition(offset >= 0 && offset <= count - MemoryLayout<Value>.size, "an integer lies within its buffer")
        return unsafe Value(littleEndian: loadUnaligned(fromByteOffset: offset, as: type))
    }
}

extension UnsafeMutableRawBufferPointer {
    /// - Precondition: the range lies within the buffer.
    @inlinable @inline(__always)
    package func part(_ range: some RangeExpression<Int>) -> UnsafeMutableRawBufferPointer {
        unsafe UnsafeMutableRawBufferPointer(mutating: UnsafeRawBufferPointer(self).part(range))
    }

    /// Writes a little-endian integer. - Precondition: it fits into the buffer there.
    @inlinable @inline(__always)
    package func store<Value: FixedWidthInteger & BitwiseCopyable>(_ value: Value, at offset: Int) {
        precondition(offset >= 0 && offset <= count - MemoryLayout<Value>.size, "an integer lies within its buffer")
        unsafe storeBytes(of: value.littleEndian, toByteOffset: offset, as: Value.self)
    }
}

/// Little-endian integers. - Precondition: they lie within the array.
extension [UInt8] {
    package func uint32(at offset: Int) -> UInt32 {
        unsafe withUnsafeBytes { unsafe $0.load(at: offset, as: UInt32.self) }
    }

    package func uint64(at offset: Int) -> UInt64 {
        unsafe withUnsafeBytes { unsafe $0.load(at: offset, as: UInt64.self) }
    }
}
