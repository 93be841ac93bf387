package import BodyIdentity
package import Engines
package import MetadataState
package import NIOCore
import Synchronization

/// Encrypts a body on its way to the body store, so that neither a disk nor a peer sees the plaintext.
package final class EncryptingWriter: ObjectBodyWriter {
    private let base: any ObjectBodyWriter
    private let cipher: ObjectCipher
    private let stream: ObjectCipher.Stream
    /// At most one block is held back: only `finish` knows which is the last.
    private let state = Mutex((pending: ByteBuffer(), blockCount: UInt64(0)))

    package init(_ base: any ObjectBodyWriter, _ cipher: ObjectCipher, part: UInt16 = 0) {
        (self.base, self.cipher, stream) = (base, cipher, ObjectCipher.Stream(part: part))
    }

    package func write(_ bytes: ByteBuffer) async throws(EngineError) {
        let sealed = state.withLock { state -> ByteBuffer? in
            var rest = bytes
            let size = CipherLayout.blockByteCount
            state.pending.writeImmutableBuffer(rest.take(size - state.pending.readableBytes))
            guard rest.readableBytes > 0 else { return nil }
            let whole = rest.take((rest.readableBytes - 1) / size * size)
            var sealed = ByteBufferAllocator().buffer(
                capacity: Int(CipherLayout.storedSize(of: UInt64(size + whole.readableBytes))))
            for blocks in [state.pending, whole] where blocks.readableBytes > 0 {
                cipher.seal(blocks, in: stream, first: state.blockCount, isEnd: false, to: &sealed)
                state.blockCount += UInt64(blocks.readableBytes / size)
            }
            state.pending.clear()
            state.pending.writeBuffer(&rest)
            return sealed
        }
        if let sealed { try await base.write(sealed) }
    }

    package func finish() async throws(EngineError) -> BodyReceipt {
        let (pending, blockCount) = state.withLock { $0 }
        var sealed = ByteBuffer()
        cipher.seal(pending, in: stream, first: blockCount, isEnd: true, to: &sealed)
        try await base.write(sealed)
        return try await base.finish()
    }

    package func abort() async { await base.abort() }
}

extension ByteBuffer {
    /// Reads up to so many bytes.
    mutating func take(_ byteCountMax: Int) -> ByteBuffer {
        readSlice(length: min(byteCountMax, readableBytes)) ?? ByteBuffer()
    }
}
