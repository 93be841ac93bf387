package import NIOCore

/// Stands behind the TLS of a connection, and has it encrypt only a little at a time.
///
/// swift-nio-ssl 2.37 encrypts all that is flushed into one buffer, and keeps that buffer's size until the connection closes. It ignores
/// its own `maximumPreservedOutboundBufferCapacity`, which would not free an idle connection's buffer either.
package final class TLSFlushLimit: ChannelOutboundHandler {
    package typealias OutboundIn = ByteBuffer
    package typealias OutboundOut = ByteBuffer

    /// With the overhead of its records, this usually fits a buffer of 64 KiB.
    package static let byteCountMax = 60 << 10

    /// Passed on since the last flush.
    private var byteCount = 0
    private var waiting = CircularBuffer<(bytes: ByteBuffer, promise: EventLoopPromise<Void>?)>(initialCapacity: 0)
    private var isFlushing = false

    package init() {}

    package func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        let bytes = unwrapOutboundIn(data)
        guard waiting.isEmpty, byteCount + bytes.readableBytes <= Self.byteCountMax else {
            return waiting.append((bytes, promise))
        }
        byteCount += bytes.readableBytes
        context.write(data, promise: promise)
    }

    /// A flush can cause further writes and flushes before it returns, so the state is updated before each call.
    package func flush(context: ChannelHandlerContext) {
        let wasFlushing = exchange(&isFlushing, with: true)
        defer { isFlushing = wasFlushing }
        while let nextByteCount = waiting.first?.bytes.readableBytes {
            let room = Self.byteCountMax - byteCount
            if nextByteCount > room, let part = waiting[waiting.startIndex].bytes.readSlice(length: room) {
                byteCount = 0
                context.writeAndFlush(wrapOutboundOut(part), promise: nil)
            } else {
                let (bytes, promise) = waiting.removeFirst()
                byteCount += nextByteCount
                context.write(wrapOutboundOut(bytes), promise: promise)
            }
        }
        byteCount = 0
        context.flush()
    }

    package func close(context: ChannelHandlerContext, mode: CloseMode, promise: EventLoopPromise<Void>?) {
        if isFlushing, !waiting.isEmpty { flush(context: context) }
        context.close(mode: mode, promise: promise)
    }

    package func handlerRemoved(context: ChannelHandlerContext) {
        while let write = waiting.popFirst() { write.promise?.fail(ChannelError.ioOnClosedChannel) }
    }
}
