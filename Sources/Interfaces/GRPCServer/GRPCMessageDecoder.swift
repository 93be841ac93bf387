package import NIOCore

/// Finds the messages in a stream's bytes: each has a byte that says whether it is compressed, and its length in four
/// (https://github.com/grpc/grpc/blob/master/doc/PROTOCOL-HTTP2.md). It does not matter how the bytes are cut.
package struct GRPCMessageDecoder {
    package static let prefixByteCount = 5

    private static let blockByteCount = 64 << 10

    private let messageByteCountMax: Int
    private var bytes = ByteBuffer()
    /// What came while `bytes` was long and held a whole message. In one buffer, the megabytes of a wide window would be copied again
    /// and again.
    private var blocks: [ByteBuffer] = []
    private var blocksByteCount = 0

    package init(messageByteCountMax: Int) {
        self.messageByteCountMax = messageByteCountMax
    }

    package var unreadByteCount: Int { bytes.readableBytes + blocksByteCount }

    /// With its prefix, that of the next message; nil: its prefix is not here yet.
    package var nextByteCount: Int? {
        bytes.getInteger(at: bytes.readerIndex + 1, as: UInt32.self).map { Int($0) + Self.prefixByteCount }
    }

    private var isFull: Bool { bytes.readableBytes >= max(Self.blockByteCount, nextByteCount ?? 0) }

    /// - Parameter hasRoom: memory for the whole next message has been counted, so it may be allocated before the rest arrives.
    package mutating func feed(_ more: ByteBuffer, hasRoom: Bool = false) {
        guard isFull else { return append(more, hasRoom: hasRoom) }
        var more = more
        blocksByteCount += more.readableBytes
        while more.readableBytes > 0 {
            if blocks.last?.writableBytes ?? 0 == 0 {
                blocks.append(ByteBufferAllocator().buffer(capacity: Self.blockByteCount))
            }
            let count = min(more.readableBytes, blocks[blocks.count - 1].writableBytes)
            blocks[blocks.count - 1].writeImmutableBuffer(more.readSlice(length: count) ?? ByteBuffer())
        }
    }

    private mutating func append(_ more: ByteBuffer, hasRoom: Bool) {
        guard bytes.readableBytes > 0 else {
            bytes = more
            return trim()
        }
        if hasRoom, let byteCount = nextByteCount, byteCount <= messageByteCountMax + Self.prefixByteCount,
            byteCount > bytes.readableBytes + bytes.writableBytes
        {
            // One allocation for the whole message.
            var whole = ByteBuffer()
            whole.reserveCapacity(max(byteCount, bytes.readableBytes + more.readableBytes))
            whole.writeImmutableBuffer(bytes)
            bytes = whole
        }
        bytes.writeImmutableBuffer(more)
    }

    /// - Returns: the next message, nil when it has not arrived whole.
    /// - Throws: as soon as its prefix is here. Nothing is to be read after that.
    package mutating func next() throws(GRPCMessageFault) -> ByteBuffer? {
        guard let byteCount = nextByteCount, let compression = bytes.getInteger(at: bytes.readerIndex, as: UInt8.self) else {
            return nil
        }
        switch compression {
        case 0: break
        case 1: throw .compressed
        default: throw .malformed
        }
        guard byteCount <= messageByteCountMax + Self.prefixByteCount else {
            throw .tooLong(byteCount: byteCount - Self.prefixByteCount)
        }
        guard bytes.readableBytes >= byteCount else { return nil }
        bytes.moveReaderIndex(forwardBy: Self.prefixByteCount)
        let message = bytes.readSlice(length: byteCount - Self.prefixByteCount)
        if bytes.readableBytes == 0 { bytes = ByteBuffer() } else { trim() }
        while !blocks.isEmpty, !isFull {
            let block = blocks.removeFirst()
            blocksByteCount -= block.readableBytes
            append(block, hasRoom: nextByteCount ?? 0 <= unreadByteCount + block.readableBytes)
        }
        return message
    }

    /// Only unread bytes are counted, so a few of them must not keep earlier messages or a socket's whole buffer in memory.
    private mutating func trim() {
        guard bytes.storageCapacity > max(8 << 10, 4 * bytes.readableBytes) else { return }
        var rest = ByteBuffer()
        rest.writeImmutableBuffer(bytes)
        bytes = rest
    }
}

/// Why a message cannot be read.
package enum GRPCMessageFault: Error, Sendable, Equatable {
    case compressed
    /// Its first byte is neither 0 nor 1.
    case malformed
    case tooLong(byteCount: Int)
}
