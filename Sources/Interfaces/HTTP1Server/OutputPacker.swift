package import NIOCore

/// Stands next to the socket, so that the output which waits for a client takes little more memory than its bytes, by which it is limited.
///
/// A write that fills only a small part of its buffer is copied out of it. Small writes are joined while the socket is behind.
/// Plain HTTP does without it, because `HTTPByteGuard` sees and counts the buffers that wait. HTTPS gets it only after a large write,
/// or once the socket has fallen behind.
package final class OutputPacker: ChannelOutboundHandler {
    package typealias OutboundIn = ByteBuffer
    package typealias OutboundOut = ByteBuffer

    private enum State {
        case passing(writeCount: Int)
        /// Until the last write that was passed has left. Once that has been flushed, a flush cannot speed up those behind it.
        case joining(isFlushed: Bool)
    }

    /// Learning when a write has left costs a promise, so only one in so many gets one.
    package static let writeCountMax = 64
    private static let smallByteCountMax = 4 << 10

    @safe @exclusivity(unchecked) private var state = State.passing(writeCount: 0)
    private var joined = ByteBuffer()

    package init() {}

    package func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        var bytes = unwrapOutboundIn(data)
        if case .joining = state {
            guard promise != nil || bytes.readableBytes > Self.smallByteCountMax else {
                joined.writeImmutableBuffer(bytes)
                if joined.readableBytes > Self.smallByteCountMax { passJoined(context) }
                return
            }
            passJoined(context)
        }
        if bytes.storageCapacity > max(1 << 10, 4 * bytes.readableBytes) { bytes = ByteBuffer(buffer: bytes) }
        var promise = promise
        if case .passing(let writeCount) = state {
            state = .passing(writeCount: writeCount + 1)
            if writeCount + 1 == Self.writeCountMax {
                promise = join(until: promise ?? context.eventLoop.makePromise(), context)
            }
        }
        context.write(wrapOutboundOut(bytes), promise: promise)
    }

    package func flush(context: ChannelHandlerContext) {
        if case .joining(isFlushed: false) = state {
            state = .joining(isFlushed: true)
            passJoined(context)
        }
        context.flush()
    }

    private func join(until sent: EventLoopPromise<Void>, _ context: ChannelHandlerContext) -> EventLoopPromise<Void> {
        state = .joining(isFlushed: false)
        sent.futureResult.assumeIsolated().whenComplete { _ in
            self.state = .passing(writeCount: 0)
            guard self.joined.readableBytes > 0 else { return }
            self.passJoined(context)
            context.flush()
        }
        return sent
    }

    private func passJoined(_ context: ChannelHandlerContext) {
        guard joined.readableBytes > 0 else { return }
        context.write(wrapOutboundOut(exchange(&joined, with: ByteBuffer())), promise: nil)
    }
}
