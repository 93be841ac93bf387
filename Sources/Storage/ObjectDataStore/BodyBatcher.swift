import AlignedBuffers
package import NIOCore

/// Gathers the pieces of a body into batches, in memory that a direct write can use.
///
/// A full batch is handed out only when a byte follows it. The last one is thus known to be the last, and a short body is a single batch.
package struct BodyBatcher: Sendable {
    private var filling = ByteBuffer()
    private var byteCountMax = 0

    package init() {}

    /// Takes bytes off `bytes` until a batch is ready, or none are left.
    /// - Parameter batchByteCount: the size of a batch that begins now.
    package mutating func nextBatch(from bytes: inout ByteBuffer, batchByteCount: Int) -> ByteBuffer? {
        while bytes.readableBytes > 0 {
            if filling.readableBytes == 0 {
                byteCountMax = batchByteCount
                filling = bytes.readSlice(length: byteCountMax) ?? ByteBuffer(alignedCapacity: byteCountMax)
            } else if filling.readableBytes == byteCountMax {
                return takeRest()
            }
            let count = min(byteCountMax - filling.readableBytes, bytes.readableBytes)
            if count > 0, let piece = bytes.readSlice(length: count) { filling.writeImmutableBuffer(piece) }
        }
        return nil
    }

    package mutating func takeRest() -> ByteBuffer { exchange(&filling, with: ByteBuffer()) }
}
