import NIOCore

/// Reads the frames of an accepted connection of the batch lane. It comes before TLS, which has done its work with the handshake.
///
/// Confined to the loop of its channel, which is the transport's.
final class BatchReader: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let connection: IncomingConnection
    private let transport: PeerTransport
    private var decoder: BatchFrameDecoder

    init(_ decoder: BatchFrameDecoder, of connection: IncomingConnection, _ transport: PeerTransport) {
        (self.decoder, self.connection, self.transport) = (decoder, connection, transport)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        var input = unwrapInboundIn(data)
        guard connection.isOpen, let delegate = transport.batchDelegate else { return }
        connection.byteCount += UInt64(input.readableBytes)
        do throws(PeerWireFault) {
            while let (head, payload) = try decoder.next(from: &input) {
                connection.frameCount += 1
                guard delegate.received(head, payload: payload, from: connection.peer) else { throw .unreadableBody }
            }
            if decoder.isInPayload { delegate.receivingPayload(from: connection.peer.node) }
        } catch { transport.broke(connection, error) }
    }
}
