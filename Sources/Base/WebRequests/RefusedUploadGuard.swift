import NIOCore
import NIOHTTP1

/// Ends an answer that refuses an unfinished upload with the error `End`. At an ordinary end the library never resumes the task that
/// writes the body, and that task would keep its piece for as long as the process runs.
final class RefusedUploadGuard: ChannelDuplexHandler {
    typealias InboundIn = HTTPClientResponsePart
    typealias OutboundIn = HTTPClientRequestPart

    /// The answer is whole.
    struct End: Error {}

    private var isUploading = false
    private var isRefused = false

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        if case .end = unwrapOutboundIn(data) { isUploading = false } else { isUploading = true }
        context.write(data, promise: promise)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head(let head): isRefused = isUploading && head.status.code >= 300
        case .end where isRefused:
            // Makes the library pass on what it has of the body.
            context.fireChannelReadComplete()
            return context.fireErrorCaught(End())
        case .body, .end: break
        }
        context.fireChannelRead(data)
    }
}
