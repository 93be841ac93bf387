import Fairness
import HTTP1Server
import NIOCore

/// One call, from its first headers until its stream is closed and its handler has ended.
///
/// `@unchecked Sendable`: everything mutable is touched on the event loop of its connection only; see `GRPCConnection`.
final class GRPCCall: @unchecked Sendable {
    enum Phase {
        /// The client is sending its only message.
        case receiving
        /// The handler is to answer.
        case running
        /// The last headers are written, or there is nobody to read them.
        case ended
    }

    let id: StreamID
    let method: ServedMethod?
    let context: GRPCContext
    /// Since when the client could have sent its message, or more of its upload; of the loop's clock.
    var start: NIODeadline
    var phase = Phase.receiving
    /// The client has not closed it, nor has the server.
    var isStreamOpen = true
    var outcome = GRPCOutcome()

    // MARK: The handler

    var isHandlerAtWork = false
    var task: Task<Void, Never>?
    var reader: GRPCStream.Reader?
    var writer: GRPCStream.Writer?

    // MARK: From the client

    var input: GRPCMessageDecoder
    /// The only message, while the end of the stream is awaited.
    var message: ByteBuffer?
    var hasInputEnded = false
    /// By how much an upload's window has grown.
    var aheadByteCount = 0 { didSet { share.messages.hold(aheadByteCount - oldValue) } }
    /// Of messages that are longer than the stream's window: the one that the handler has, and the next.
    var reservedByteCount = 0 { didSet { share.messages.hold(reservedByteCount - oldValue) } }
    /// The part of that for the handler's message.
    var readByteCount = 0
    var hasRoomForNext: Bool { reservedByteCount > readByteCount }

    // MARK: To the client

    var hasHeaders = false
    /// The messages that are leaving.
    var output = ByteBuffer()
    /// Those written meanwhile. They have their own buffer, so that the other is freed when it has left.
    var laterOutput = ByteBuffer()
    /// The last headers, while they wait behind messages.
    var trailers: [HTTP2Field]?
    /// Of both buffers.
    var unsentByteCount = 0 { didSet { countBuffers() } }
    /// When some of them left last, or the first came.
    var lastSent = NIODeadline.uptimeNanoseconds(0)

    // MARK: Memory

    /// Roughly a call's headers, task and stream, and a short message.
    static let overheadByteCount = 16 << 10

    /// The decoded message, and what a handler makes of it.
    static func decodedByteCount(of message: ByteBuffer, fieldCount: Int) -> Int {
        2 * message.readableBytes + 256 * fieldCount
    }

    let share: AccountShare
    /// Set when the handler has a task.
    var memory: KeptMemory?
    var openByteCount = 0 { didSet { share.calls.hold(openByteCount - oldValue) } }
    /// The input that `openByteCount` covers.
    var countedInputByteCount = 4 << 10
    /// The decoded messages of a stream that `openByteCount` covers.
    var countedMessageByteCount = 0
    /// Of a unary call: what making its response may take, and then the response, which stays in memory until all of it has left.
    /// Of a stream: the messages that are leaving, for the same reason.
    var answerByteCount = 0 { didSet { countBuffers() } }
    var isQueued = false
    private var bufferByteCount = 0

    init(
        id: StreamID, method: ServedMethod?, context: GRPCContext, share: AccountShare, start: NIODeadline,
        messageByteCountMax: Int
    ) {
        self.id = id
        self.method = method
        self.context = context
        self.share = share
        self.start = start
        input = GRPCMessageDecoder(messageByteCountMax: messageByteCountMax)
    }

    /// A handler may drop its promise.
    deinit {
        share.buffers.hold(-bufferByteCount)
        share.messages.hold(-reservedByteCount - aheadByteCount)
        share.calls.hold(-openByteCount)
    }

    /// Takes over bytes that `share.buffers` has granted for the response.
    func adopt(_ byteCount: Int) {
        bufferByteCount += byteCount
        answerByteCount = byteCount
    }

    private func countBuffers() {
        let byteCount = max(answerByteCount, unsentByteCount)
        share.buffers.hold(byteCount - bufferByteCount)
        bufferByteCount = byteCount
    }

    /// Whether a stream may make its next message. While memory is short, the last one must have left.
    func mayWrite(below byteCountMax: Int) -> Bool {
        unsentByteCount == 0 || unsentByteCount < byteCountMax && share.buffers.hasRoom(for: .piece)
    }

    func nextMessage() throws(GRPCStatus) -> ByteBuffer? {
        do throws(GRPCMessageFault) {
            return try input.next()
        } catch {
            switch error {
            case .compressed: throw GRPCStatus(.unimplemented, "The server does not support compressed messages.")
            case .malformed: throw GRPCStatus(.internal, "The compression flag of a message is neither 0 nor 1.")
            case .tooLong(let byteCount):
                throw GRPCStatus(.resourceExhausted, "A message of \(byteCount) bytes is longer than the server allows.")
            }
        }
    }

    /// Whoever waits for the client learns that the call is over.
    func stopWaiting() {
        if isQueued { share.buffers.withdraw(ObjectIdentifier(self)) }
        reader?.resume(returning: .failure(.cancelled))
        reader = nil
        writer?.resume(returning: .failure(.cancelled))
        writer = nil
    }
}

extension GRPCStatus {
    package static let cancelled = GRPCStatus(.cancelled, "The call has ended.")
}
