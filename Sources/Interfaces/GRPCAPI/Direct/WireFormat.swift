import MetadataState
import NIOCore

/// Protobuf's wire format (protobuf.dev/programming-guides/encoding), for the fields 1 to 15.
enum WireFormat {
    static func fieldByteCount(length: Int) -> Int { 1 + varintByteCount(UInt64(length)) + length }

    static func fieldByteCount(_ number: UInt64) -> Int { number == 0 ? 0 : 1 + varintByteCount(number) }

    private static func varintByteCount(_ number: UInt64) -> Int { (70 - (number | 1).leadingZeroBitCount) / 7 }
}

extension OutputSpan<UInt8> {
    /// Leaves 0 out, as proto3 does.
    @inline(__always)
    mutating func append(field: UInt8, number: UInt64) {
        guard number != 0 else { return }
        append(field << 3)
        append(wireNumber: number)
    }

    /// Leaves an empty text out, as proto3 does.
    mutating func append(field: UInt8, text: String?) {
        if let text, !text.isEmpty { append(field: field, bytes: text.utf8.span) }
    }

    @inline(__always)
    mutating func append(field: UInt8, bytes: Span<UInt8>) {
        appendHead(field: field, length: bytes.count)
        append(copying: bytes)
    }

    /// The field's bytes must follow.
    @inline(__always)
    mutating func appendHead(field: UInt8, length: Int) {
        append(field << 3 | 2)
        append(wireNumber: UInt64(length))
    }

    /// A field whose length is known only once it has been written.
    mutating func append(field: UInt8, write: (inout Self) -> Void) {
        append(field << 3 | 2)
        let start = count
        append(0 as UInt8)
        write(&self)
        let length = count - start - 1
        var (rest, extraCount) = (length, 0)
        while length >> (7 * (extraCount + 1)) > 0 { extraCount += 1 }
        if extraCount > 0 {
            append(repeating: 0, count: extraCount)
            // Both ranges end within what has been appended. `copyMemory` allows them to overlap.
            unsafe withUnsafeMutableBufferPointer { buffer, _ in
                guard let content = unsafe UnsafeMutableRawPointer(buffer.baseAddress)?.advanced(by: start + 1) else { return }
                unsafe (content + extraCount).copyMemory(from: content, byteCount: length)
            }
        }
        for place in 0...extraCount {
            self[start + place] = UInt8(rest & 0x7F) | (place < extraCount ? 0x80 : 0)
            rest >>= 7
        }
    }

    @inline(__always)
    private mutating func append(wireNumber: UInt64) {
        var rest = wireNumber
        while rest >= 0x80 {
            append(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        append(UInt8(rest))
    }
}

extension ByteBuffer {
    /// To write more than `byteCountMax` is a bug, and traps.
    mutating func appendFields(byteCountMax: Int, _ write: (inout OutputSpan<UInt8>) -> Void) {
        // The span checks its bounds, and does not outlive the call.
        _ = unsafe writeWithUnsafeMutableBytes(minimumWritableBytes: byteCountMax) { room in
            let buffer = unsafe UnsafeMutableRawBufferPointer(rebasing: room[..<byteCountMax]).assumingMemoryBound(
                to: UInt8.self)
            var fields = unsafe OutputSpan(buffer: buffer, initializedCount: 0)
            write(&fields)
            return unsafe fields.finalize(for: buffer)
        }
    }
}
