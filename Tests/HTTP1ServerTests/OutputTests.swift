import HTTP1Server
import NIOCore
import NIOEmbedded
import Testing

struct OutputTests {
    /// Stands for a socket that takes nothing until it is told to.
    private final class Socket: ChannelOutboundHandler {
        typealias OutboundIn = ByteBuffer

        var writes: [ByteBuffer] = []
        var flushedByteCounts: [Int] = []
        var onFlush: (() -> Void)?
        private var promises: [EventLoopPromise<Void>] = []

        var bytes: [UInt8] { writes.flatMap(\.readableBytesView) }

        func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
            writes.append(unwrapOutboundIn(data))
            if let promise { promises.append(promise) }
        }

        func flush(context: ChannelHandlerContext) {
            flushedByteCounts.append(writes.reduce(0) { $0 + $1.readableBytes } - flushedByteCounts.reduce(0, +))
            onFlush.take()?()
        }

        func drain() { for promise in exchange(&promises, with: []) { promise.succeed() } }
    }

    private let socket = Socket()

    private func pattern(_ count: Int) -> [UInt8] { (0..<count).map { UInt8($0 % 251) } }

    @Test("Small writes to a socket that is behind are joined, and leave when it catches up")
    func joinsSmallWrites() {
        let (channel, bytes) = (EmbeddedChannel(handlers: [socket, OutputPacker()]), pattern(10_000))
        for byte in bytes { channel.writeAndFlush(ByteBuffer(bytes: [byte]), promise: nil) }
        #expect(socket.writes.count < OutputPacker.writeCountMax + 5)
        socket.drain()
        #expect(socket.bytes == bytes)
        #expect(socket.flushedByteCounts.reduce(0, +) == bytes.count)
    }

    @Test("Large writes and those with a promise stay behind joined ones")
    func keepsTheOrder() throws {
        let channel = EmbeddedChannel(handlers: [socket, OutputPacker()])
        var rest = ByteBuffer(bytes: pattern(500_000))
        let bytes = Array(rest.readableBytesView)
        for number in 0..<300 {
            let part = try #require(rest.readSlice(length: number % 7 == 0 ? 5000 : 10) as ByteBuffer?)
            channel.write(part, promise: number % 11 == 0 ? channel.eventLoop.makePromise() : nil)
            if number % 5 == 0 { channel.flush() }
            if number == 150 { socket.drain() }
        }
        channel.writeAndFlush(rest, promise: nil)
        #expect(socket.bytes == bytes)
        socket.drain()
    }

    @Test("A waiting part of a large buffer does not keep that buffer")
    func copiesSlices() throws {
        let (channel, whole) = (EmbeddedChannel(handlers: [socket, OutputPacker()]), ByteBuffer(bytes: pattern(1 << 20)))
        channel.writeAndFlush(try #require(whole.getSlice(at: 0, length: 16_000)), promise: nil)
        #expect(socket.bytes == pattern(16_000))
        #expect(socket.writes.allSatisfy { $0.storageCapacity < 32_000 })
    }

    @Test("TLS gets a large response in parts, ahead of what its flush causes", arguments: [false, true])
    func limitsFlushes(closes: Bool) {
        let (channel, bytes) = (EmbeddedChannel(handlers: [socket, TLSFlushLimit()]), pattern(500_010))
        var closedAt: Int?
        socket.onFlush = { [socket] in
            channel.write(ByteBuffer(bytes: bytes[500_000...]), promise: nil)
            guard closes else { return }
            channel.close(promise: nil)
            closedAt = socket.bytes.count
        }
        channel.write(ByteBuffer(bytes: bytes[..<100]), promise: nil)
        channel.writeAndFlush(ByteBuffer(bytes: bytes[100..<500_000]), promise: nil)
        #expect(socket.bytes == bytes)
        #expect(socket.flushedByteCounts.max() == TLSFlushLimit.byteCountMax)
        #expect(closedAt == (closes ? bytes.count : nil))
    }

    @Test("A write that waits for TLS fails when the connection closes")
    func failsWaitingWrites() throws {
        let channel = EmbeddedChannel(handlers: [TLSFlushLimit()])
        let written = channel.eventLoop.makePromise(of: Void.self)
        var failure: ChannelError?
        written.futureResult.assumeIsolated().whenFailure { failure = $0 as? ChannelError }
        channel.write(ByteBuffer(bytes: pattern(100_000)), promise: written)
        _ = try channel.finish()
        #expect(failure == .ioOnClosedChannel)
    }
}
