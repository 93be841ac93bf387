package import NIOCore
package import SwiftProtobuf

/// A message on its way out, behind its prefix.
package struct GRPCEncodedMessage: Sendable {
    package let bytes: ByteBuffer

    package init(_ message: some Message) throws(GRPCStatus) {
        do {
            let bytes: PrefixedBytes = try message.serializedBytes()
            self.bytes = bytes.buffer
        } catch {
            throw GRPCStatus.unencodable(error)
        }
    }

    /// - Parameter bytes: a message that is encoded already.
    package init(encoded bytes: ByteBuffer) {
        self.init(byteCountMax: bytes.readableBytes) { $0.writeImmutableBuffer(bytes) }
    }

    /// The message that `write` appends to a buffer with room for so many bytes.
    package init(byteCountMax: Int, write: (inout ByteBuffer) -> Void) {
        var prefixed = ByteBufferAllocator().buffer(capacity: GRPCMessageDecoder.prefixByteCount + byteCountMax)
        prefixed.writeMultipleIntegers(UInt8(0), UInt32(0))
        write(&prefixed)
        prefixed.setInteger(UInt32(prefixed.readableBytes - GRPCMessageDecoder.prefixByteCount), at: 1)
        bytes = prefixed
    }
}

extension Message {
    /// Of the bytes as they came, without a copy.
    package init(decoding bytes: ByteBuffer, droppingUnknownFields: Bool = false) throws(GRPCStatus) {
        var options = BinaryDecodingOptions()
        options.discardUnknownFields = droppingUnknownFields
        do {
            try self.init(serializedBytes: ReceivedBytes(buffer: bytes), options: options)
        } catch {
            throw GRPCStatus(.internal, "The message could not be decoded.")
        }
    }
}

/// Where SwiftProtobuf writes a message: behind the room for its prefix.
private struct PrefixedBytes: SwiftProtobufContiguousBytes {
    var buffer = ByteBuffer()

    init(repeating byte: UInt8, count: Int) {
        buffer.reserveCapacity(GRPCMessageDecoder.prefixByteCount + count)
        buffer.writeMultipleIntegers(UInt8(0), UInt32(count))
        buffer.writeRepeatingByte(byte, count: count)
    }

    init<Bytes: Sequence>(_ sequence: Bytes) where Bytes.Element == UInt8 {
        self.init(repeating: 0, count: 0)
        let count = buffer.writeBytes(sequence)
        buffer.setInteger(UInt32(count), at: buffer.readerIndex + 1)
    }

    var count: Int { buffer.readableBytes - GRPCMessageDecoder.prefixByteCount }

    // Slices of the buffer's own pointers: SwiftProtobuf keeps neither, and stays within their bounds.
    func withUnsafeBytes<Value>(_ body: (UnsafeRawBufferPointer) throws -> Value) rethrows -> Value {
        try unsafe buffer.withUnsafeReadableBytes { bytes in
            try unsafe body(UnsafeRawBufferPointer(rebasing: bytes[GRPCMessageDecoder.prefixByteCount...]))
        }
    }

    mutating func withUnsafeMutableBytes<Value>(_ body: (UnsafeMutableRawBufferPointer) throws -> Value) rethrows -> Value {
        try unsafe buffer.withUnsafeMutableReadableBytes { bytes in
            try unsafe body(UnsafeMutableRawBufferPointer(rebasing: bytes[GRPCMessageDecoder.prefixByteCount...]))
        }
    }
}

/// Where SwiftProtobuf reads a message.
private struct ReceivedBytes: SwiftProtobufContiguousBytes {
    var buffer: ByteBuffer

    init(buffer: ByteBuffer) { self.buffer = buffer }

    init(repeating byte: UInt8, count: Int) { buffer = ByteBuffer(repeating: byte, count: count) }

    init<Bytes: Sequence>(_ sequence: Bytes) where Bytes.Element == UInt8 { buffer = ByteBuffer(bytes: sequence) }

    var count: Int { buffer.readableBytes }

    func withUnsafeBytes<Value>(_ body: (UnsafeRawBufferPointer) throws -> Value) rethrows -> Value {
        try unsafe buffer.withUnsafeReadableBytes { try unsafe body($0) }
    }

    mutating func withUnsafeMutableBytes<Value>(_ body: (UnsafeMutableRawBufferPointer) throws -> Value) rethrows -> Value {
        try unsafe buffer.withUnsafeMutableReadableBytes { try unsafe body($0) }
    }
}
