public import NIOCore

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
        var text = text
        text.withUTF8 { text in
            precondition(text.count <= freeCapacity, "a text is longer than its room")
            unsafe withUnsafeMutableBufferPointer { buffer, initializedCount in
                let room = unsafe UnsafeMutableBufferPointer(rebasing: buffer[initializedCount...])
                // Over the pointers, as checks of each byte would keep the loop from being vectorized.
                for index in text.indices {
                    let byte = unsafe text[index]
                    unsafe room[index] = (byte < 0x20 && byte != 0x09) || byte == 0x7F ? 0x20 : byte
                }
                initializedCount += text.count
            }
        }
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
