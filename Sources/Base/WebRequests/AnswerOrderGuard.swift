import NIOCore
import NIOHTTP1

/// Fails an answer whose body comes without a final status. The library skips a head with a status below 100 as if it were
/// informational, and then traps on the body: any server could end this process.
final class AnswerOrderGuard: ChannelInboundHandler {
    typealias InboundIn = HTTPClientResponsePart

    private var hasFinalHead = false
    private var hasFailed = false

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !hasFailed else { return }
        switch unwrapInboundIn(data) {
        case .head(let head):
            hasFailed = head.status.code < 100
            hasFinalHead = head.status.code >= 200 || head.status == .switchingProtocols
        case .body: hasFailed = !hasFinalHead
        case .end: (hasFailed, hasFinalHead) = (!hasFinalHead, false)
        }
        if hasFailed { context.fireErrorCaught(HTTPParserError.invalidStatus) } else { context.fireChannelRead(data) }
    }
}
