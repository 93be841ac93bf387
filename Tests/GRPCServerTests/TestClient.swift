import NIOCore
import NIOHPACK
import NIOHTTP2
import NIOPosix
import NIOSSL
import SwiftProtobuf

/// A client that sends frames as the test wants them. Used by one task.
final class TestClient {
    let channel: any Channel
    private var frames: AsyncStream<HTTP2Frame>.Iterator
    private(set) var answers: [HTTP2StreamID: Answer] = [:]
    private var nextID = HTTP2StreamID(1)
    /// The server has told the client to leave.
    private(set) var goAway: HTTP2ErrorCode?
    /// PINGs of the server. `NIOHTTP2Handler` answers them.
    private(set) var pingCount = 0

    /// What has come of one call.
    struct Answer {
        var headers = HPACKHeaders()
        var trailers = HPACKHeaders()
        var body = ByteBuffer()
        var reset: HTTP2ErrorCode?
        var isComplete = false
        /// The sum of the stream's WINDOW_UPDATE frames.
        var grantedByteCount = 0

        var status: Int? { trailers.first(name: "grpc-status").flatMap { Int($0) } }
        var message: String? { trailers.first(name: "grpc-message") }

        var messages: [ByteBuffer] {
            var (body, messages) = (body, [ByteBuffer]())
            while let length = body.getInteger(at: body.readerIndex + 1, as: UInt32.self), body.readableBytes >= Int(length) + 5
            {
                body.moveReaderIndex(forwardBy: 5)
                messages.append(body.readSlice(length: Int(length)) ?? ByteBuffer())
            }
            return messages
        }

        var texts: [String] {
            get throws {
                try messages.map { try Google_Protobuf_StringValue(serializedBytes: Array($0.readableBytesView)).value }
            }
        }
    }

    /// - Parameters:
    ///   - source: all of 127.0.0.0/8 are addresses of this machine.
    ///   - readsByItself: without, the server's windows are not filled again.
    ///   - isSilent: it says nothing that the test does not.
    init(
        port: Int, from source: String = "127.0.0.1", tls: NIOSSLContext? = nil, readsByItself: Bool = true,
        isSilent: Bool = false
    ) async throws {
        let (stream, continuation) = AsyncStream.makeStream(of: HTTP2Frame.self)
        channel = try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .channelOption(.tcpOption(.tcp_nodelay), value: 1)
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    if let tls {
                        try channel.pipeline.syncOperations.addHandler(
                            NIOSSLClientHandler(context: tls, serverHostname: "localhost"))
                    }
                    guard !isSilent else { return }
                    try channel.pipeline.syncOperations.addHandlers(
                        NIOHTTP2Handler(mode: .client, initialSettings: [HTTP2Setting(parameter: .enablePush, value: 0)]),
                        TestClientHandler(continuation: continuation, readsByItself: readsByItself))
                }
            }
            .bind(to: SocketAddress(ipAddress: source, port: 0)).connect(host: "127.0.0.1", port: port).get()
        channel.closeFuture.whenComplete { _ in continuation.finish() }
        frames = stream.makeAsyncIterator()
    }

    func write(_ payload: HTTP2Frame.FramePayload, on id: HTTP2StreamID = .rootStream) {
        channel.writeAndFlush(HTTP2Frame(streamID: id, payload: payload), promise: nil)
    }

    /// Begins a call.
    func open(_ path: String, headers: HPACKHeaders = [:], endStream: Bool = false) -> HTTP2StreamID {
        let id = nextID
        nextID = HTTP2StreamID(Int(id) + 2)
        answers[id] = Answer()
        var all: HPACKHeaders = [
            ":method": headers.first(name: ":method") ?? "POST", ":scheme": "http", ":path": path, ":authority": "test",
            "te": "trailers",
        ]
        if !headers.contains(name: "content-type") { all.add(name: "content-type", value: "application/grpc") }
        for (name, value, indexing) in headers where !name.hasPrefix(":") {
            all.add(name: name, value: value, indexing: indexing)
        }
        write(.headers(.init(headers: all, endStream: endStream)), on: id)
        return id
    }

    func send(_ bytes: ByteBuffer, on id: HTTP2StreamID, endStream: Bool = false) {
        write(.data(.init(data: .byteBuffer(bytes), endStream: endStream)), on: id)
    }

    static func framed(_ message: some Message) throws -> ByteBuffer {
        let bytes: [UInt8] = try message.serializedBytes()
        var framed = ByteBuffer()
        framed.writeMultipleIntegers(UInt8(0), UInt32(bytes.count))
        framed.writeBytes(bytes)
        return framed
    }

    static func framed(_ text: String) throws -> ByteBuffer { try framed(Google_Protobuf_StringValue(text)) }

    /// One message, and the whole answer.
    func call(_ path: String, _ text: String = "", headers: HPACKHeaders = [:]) async throws -> Answer {
        let id = open(path, headers: headers)
        try send(Self.framed(text), on: id, endStream: true)
        return await answer(to: id)
    }

    /// When the stream is closed.
    func answer(to id: HTTP2StreamID) async -> Answer {
        while answers[id]?.isComplete == false, await receive() {}
        return answers[id] ?? Answer()
    }

    func receive(until condition: (TestClient) -> Bool) async {
        while !condition(self), await receive() {}
    }

    /// - Returns: false when the server has closed.
    @discardableResult
    func receive() async -> Bool {
        guard let frame = await frames.next(isolation: #isolation) else { return false }
        switch frame.payload {
        case .headers(let headers):
            if headers.endStream || answers[frame.streamID]?.headers.isEmpty == false {
                answers[frame.streamID]?.trailers = headers.headers
            } else {
                answers[frame.streamID]?.headers = headers.headers
            }
            if headers.endStream { answers[frame.streamID]?.isComplete = true }
        case .data(let data):
            if case .byteBuffer(let bytes) = data.data { answers[frame.streamID]?.body.writeImmutableBuffer(bytes) }
        case .rstStream(let code):
            answers[frame.streamID]?.reset = code
            answers[frame.streamID]?.isComplete = true
        case .windowUpdate(let byteCount): answers[frame.streamID]?.grantedByteCount += byteCount
        case .goAway(_, let code, _): goAway = code
        case .ping(_, ack: false): pingCount += 1
        default: break
        }
        return true
    }

    func receiveToEnd() async { while await receive() {} }

    func close() async throws { try await channel.close() }
}

extension HPACKHeaders {
    var isEmpty: Bool { first { _ in true } == nil }
}

private final class TestClientHandler: ChannelInboundHandler {
    typealias InboundIn = HTTP2Frame
    typealias OutboundOut = HTTP2Frame

    private let continuation: AsyncStream<HTTP2Frame>.Continuation
    private let readsByItself: Bool

    init(continuation: AsyncStream<HTTP2Frame>.Continuation, readsByItself: Bool) {
        self.continuation = continuation
        self.readsByItself = readsByItself
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let frame = unwrapInboundIn(data)
        if readsByItself, case .data(let data) = frame.payload, data.data.readableBytes > 0 {
            for id in data.endStream ? [HTTP2StreamID.rootStream] : [.rootStream, frame.streamID] {
                context.write(
                    wrapOutboundOut(
                        HTTP2Frame(streamID: id, payload: .windowUpdate(windowSizeIncrement: data.data.readableBytes))),
                    promise: nil)
            }
            context.flush()
        }
        continuation.yield(frame)
        // As clients of gRPC do: it is told to leave for the last time, or has nothing to wait for.
        if case .goAway(let id, .noError, _) = frame.payload, id != .maxID { context.close(promise: nil) }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if !(error is any NIOHTTP2Error) { context.close(promise: nil) }
    }
}
