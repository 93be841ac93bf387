import NIOCore
import NIOHTTP2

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

    let id: HTTP2StreamID
    let method: GRPCMethod?
    let context: GRPCContext
    /// Since when the client could have sent its message; of the loop's clock.
    var start: NIODeadline
    var phase = Phase.receiving
    /// The client has not closed it, nor has the server.
    var isStreamOpen = true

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
    /// What the client may still send; nil: not known yet.
    var inputWindow: Int?
    /// Of a message that is longer than the stream's window.
    var reservedByteCount = 0
    /// The handler has it.
    var hasReadReserved = false

    // MARK: To the client

    var hasHeaders = false
    /// Messages that are written together soon.
    var output = ByteBuffer()
    /// With those of `output`.
    var unsentByteCount = 0
    /// When some of them left last, or the first came.
    var lastSent = NIODeadline.uptimeNanoseconds(0)

    init(id: HTTP2StreamID, method: GRPCMethod?, context: GRPCContext, start: NIODeadline, messageByteCountMax: Int) {
        self.id = id
        self.method = method
        self.context = context
        self.start = start
        input = GRPCMessageDecoder(messageByteCountMax: messageByteCountMax)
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
        reader?.resume(returning: .failure(.cancelled))
        reader = nil
        writer?.resume(returning: .failure(.cancelled))
        writer = nil
    }
}

extension GRPCStatus {
    static let cancelled = GRPCStatus(.cancelled, "The call has ended.")
}
