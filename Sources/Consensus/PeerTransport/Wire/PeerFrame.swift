import Checksum
package import NIOCore

/// A frame: the length of its body, the CRC-32C of it, the body (docs/formats/peer-frames.md).
package enum PeerFrame {
    package static let headerByteCount = 8

    /// The body may be in two parts, so that a large one need not be copied behind what is put before it.
    package static func writeHeader(of body: ByteBuffer, _ rest: ByteBuffer?, into buffer: inout ByteBuffer) {
        let byteCount = body.readableBytes + (rest?.readableBytes ?? 0)
        buffer.writeInteger(UInt32(byteCount), endianness: .little)
        buffer.writeInteger(rest?.checksum(after: body.checksum) ?? body.checksum, endianness: .little)
    }
}

/// Takes frames off what arrives. A body that came in one read is a slice of that read; one that is spread over several is put
/// together in memory that grows with what arrives, whatever its length says, unless the decoder `copies`.
package struct PeerFrameDecoder: Sendable {
    private let byteCountMax: Int
    private let copies: Bool
    /// The beginning of a frame whose end has not come.
    private var partial = ByteBuffer()

    /// Of the frame whose end has not come.
    package var heldByteCount: Int { partial.readableBytes }
    package var reservedByteCount: Int { partial.capacity }

    /// - Parameters:
    ///   - byteCountMax: of a body.
    ///   - copies: gives each body its own memory, reserved as soon as its length is known. Use it behind TLS for bodies that are
    ///     kept: while a slice of its buffer lives, NIOSSL copies the buffer's whole capacity before the next read.
    package init(byteCountMax: Int, copies: Bool = false) {
        self.copies = copies
        self.byteCountMax = byteCountMax
    }

    /// - Parameter input: what has arrived; what the frame takes is taken off it. All of it if there is no whole frame.
    /// - Returns: a body, or nil while there is more to come. Not to be called again once it has thrown.
    package mutating func next(from input: inout ByteBuffer) throws(PeerWireFault) -> ByteBuffer? {
        if copies || partial.readableBytes > 0 { return try complete(from: &input) }
        if let (byteCount, checksum) = try header(of: input), input.readableBytes >= PeerFrame.headerByteCount + byteCount {
            input.moveReaderIndex(forwardBy: PeerFrame.headerByteCount)
            return try body(of: byteCount, checksum, from: &input)
        }
        // A copy, so that the buffer of the read can be used again.
        partial.writeBuffer(&input)
        return nil
    }

    private mutating func complete(from input: inout ByteBuffer) throws(PeerWireFault) -> ByteBuffer? {
        partial.fill(upTo: PeerFrame.headerByteCount, from: &input)
        guard let (byteCount, checksum) = try header(of: partial) else { return nil }
        if copies, partial.readableBytes + partial.writableBytes < PeerFrame.headerByteCount + byteCount {
            var whole = ByteBuffer(pageAlignedAfter: PeerFrame.headerByteCount + byteCount)
            whole.writeBuffer(&partial)
            partial = whole
        }
        partial.fill(upTo: PeerFrame.headerByteCount + byteCount, from: &input)
        guard partial.readableBytes == PeerFrame.headerByteCount + byteCount else { return nil }
        var frame = partial
        partial = ByteBuffer()
        frame.moveReaderIndex(forwardBy: PeerFrame.headerByteCount)
        return try body(of: byteCount, checksum, from: &frame)
    }

    private func header(of buffer: ByteBuffer) throws(PeerWireFault) -> (byteCount: Int, checksum: UInt32)? {
        guard let byteCount = buffer.getInteger(at: buffer.readerIndex, endianness: .little, as: UInt32.self),
            let checksum = buffer.getInteger(at: buffer.readerIndex + 4, endianness: .little, as: UInt32.self)
        else { return nil }
        guard byteCount > 0 else { throw .emptyFrame }
        guard byteCount <= byteCountMax else { throw .frameTooLong(byteCount: byteCount, max: byteCountMax) }
        return (Int(byteCount), checksum)
    }

    private func body(
        of byteCount: Int, _ checksum: UInt32, from input: inout ByteBuffer
    ) throws(PeerWireFault) -> ByteBuffer? {
        guard let body = input.readSlice(length: byteCount) else { return nil }
        guard body.checksum == checksum else { throw .wrongChecksum }
        return body
    }
}

extension ByteBuffer {
    /// An empty buffer with room for `byteCount` bytes. If they are many, they end on a page boundary, so that whole pages at
    /// their end can go to a direct write without another copy.
    fileprivate init(pageAlignedAfter byteCount: Int) {
        let mask = byteCount < 128 << 10 ? 0 : 4095
        var buffer = ByteBufferAllocator().buffer(capacity: byteCount + mask)
        let start = unsafe buffer.withUnsafeReadableBytes { Int(bitPattern: $0.baseAddress) }
        let padding = (0 &- start &- byteCount) & mask
        buffer.moveWriterIndex(to: padding)
        buffer.moveReaderIndex(to: padding)
        self = buffer
    }

    /// Moves bytes from `input` until this buffer has `byteCount` of them, or `input` is empty.
    mutating func fill(upTo byteCount: Int, from input: inout ByteBuffer) {
        let missing = Swift.min(byteCount - readableBytes, input.readableBytes)
        guard missing > 0, var slice = input.readSlice(length: missing) else { return }
        writeBuffer(&slice)
    }

    var checksum: UInt32 { checksum(after: 0) }

    /// Of all that came before it, and of its readable bytes.
    func checksum(after seed: UInt32) -> UInt32 {
        // The checksum takes a pointer and a count, and keeps neither.
        unsafe withUnsafeReadableBytes { unsafe CRC32C.checksum($0, seed: seed) }
    }
}
