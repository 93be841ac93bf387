import NIOCore

/// Stands before the TLS of a connection, and tells a client that speaks plain HTTP what is wrong; TLS itself would close
/// without a word.
final class PlainTextAnswer: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private static let answer = """
        HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain\r\nContent-Length: 52\r\nConnection: close\r\n\r\n\
        The client sent an HTTP request to an HTTPS server.\n
        """

    private var hasLooked = false

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !hasLooked else { return context.fireChannelRead(data) }
        hasLooked = true
        // Requests begin with a capital letter, TLS with the number of its handshake.
        guard let first = unwrapInboundIn(data).readableBytesView.first, (0x41...0x5A).contains(first) else {
            return context.fireChannelRead(data)
        }
        context.writeAndFlush(wrapOutboundOut(ByteBuffer(string: Self.answer)), promise: nil)
        context.close(promise: nil)
    }
}
