public import NIOCore
import TextFormats

extension ByteBuffer {
    /// Appends what `write` does.
    /// - Parameter byteCountMax: how much room there is. To write more is a bug, and traps.
    @inlinable
    package mutating func writeText(byteCountMax: Int, write: (inout OutputSpan<UInt8>) -> Void) {
        unsafe writeWithUnsafeMutableBytes(minimumWritableBytes: byteCountMax) { bytes in
            let buffer = unsafe bytes.bindMemory(to: UInt8.self)
            var text = unsafe OutputSpan(buffer: buffer, initializedCount: 0)
            write(&text)
            return unsafe text.finalize(for: buffer)
        }
    }
}

extension OutputSpan<UInt8> {
    /// Control characters become spaces.
    mutating func append(fieldText text: String) {
        let bytes = text.utf8.span
        if bytes.hasControlCharacter {
            for index in bytes.indices { append(bytes[index].isControl && bytes[index] != 0x09 ? 0x20 : bytes[index]) }
        } else {
            unsafe bytes.withUnsafeBufferPointer { unsafe append(copying: $0) }
        }
    }
}

extension UInt8 {
    fileprivate var isControl: Bool { self < 0x20 || self == 0x7F }
}

extension Span<UInt8> {
    @inline(__always)
    fileprivate var hasControlCharacter: Bool {
        guard count >= 8 else {
            for index in indices where self[index].isControl { return true }
            return false
        }
        let ones: UInt64 = 0x0101_0101_0101_0101
        var (marks, offset) = (UInt64(0), 0)
        while offset < count {
            // The span checks its bounds. The last word overlaps the one before it.
            let word = unsafe bytes.unsafeLoadUnaligned(fromByteOffset: Swift.min(offset, count &- 8), as: UInt64.self)
            // Subtracting sets the top bit of an ASCII byte that is below 0x20, or is 0x7F.
            let low = word &- ones &* 0x20
            let delete = (word ^ (ones &* 0x7F)) &- ones
            marks |= (low | delete) & ~word
            offset &+= 8
        }
        return marks & (ones &* 0x80) != 0
    }
}

extension String {
    /// Compares with a string of lower-case letters, digits and hyphens; `self` must hold no control characters.
    func equalsIgnoringCase(_ lowercase: String) -> Bool {
        let (own, expected) = (utf8.span, lowercase.utf8.span)
        guard own.count == expected.count else { return false }
        for index in own.indices where own[index] | 0x20 != expected[index] { return false }
        return true
    }
}
