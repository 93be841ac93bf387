import Addresses
package import NIOCore
import NIOPosix
import NIOSSL
import NameLookup

/// One question and its answer on a connection of their own. A call is authenticated like any peer connection, but the two nodes
/// need not be in the same cluster, so a promoted cluster can reach the nodes of the one that it has replaced.
package struct PeerCaller: Sendable {
    private let identity: PeerIdentity
    private let eventLoop: any EventLoop
    private let settings: PeerTransportSettings
    private let tls: PeerTransportTLS?

    package init(identity: PeerIdentity, eventLoop: any EventLoop, settings: PeerTransportSettings, tls: PeerTransportTLS?) {
        (self.identity, self.eventLoop, self.settings, self.tls) = (identity, eventLoop, settings, tls)
    }

    /// - Parameter question: may arrive more than once.
    /// - Returns: nil: no answer came in time, or the task was cancelled.
    package func call(_ peer: PeerContact, _ question: [UInt8], timeoutMilliseconds: Int64) async -> [UInt8]? {
        guard let address = try? NetworkAddress(ofPeer: peer.address) else { return nil }
        var bytes = PeerHandshake(
            .call, versions: settings.versions, sender: identity, receiverNode: peer.node, receiverIncarnation: peer.incarnation
        ).encoded()
        bytes.writeImmutableBuffer(PeerFrame.whole(question))
        let deadline = NIODeadline.now() + .milliseconds(timeoutMilliseconds)
        for way in 0..<(tls?.wayCount ?? 1) where !Task.isCancelled && NIODeadline.now() < deadline {
            guard let channel = try? await eventLoop.flatSubmit({ settings.connect(to: address, on: eventLoop) }).get() else {
                return nil
            }
            let answer = eventLoop.flatSubmit { [bytes] in
                send(bytes, on: channel, host: address.host, way: way, until: deadline)
            }
            let received = try? await withTaskCancellationHandler {
                try await answer.get()
            } onCancel: {
                channel.pipeline.fireErrorCaught(CancellationError())
            }
            if let received { return received }
        }
        return nil
    }

    /// Completes when the channel is closed.
    private func send(
        _ bytes: ByteBuffer, on channel: any Channel, host: String, way: Int, until deadline: NIODeadline
    ) -> EventLoopFuture<[UInt8]?> {
        let reader = AnswerReader(byteCountMax: settings.frameByteCountMax.control)
        let pipeline = channel.pipeline.syncOperations
        do {
            channel.write(PeerOpening.encoded(.control), promise: nil)
            if let handler = try tls?.clientHandler(host: host, way: way) {
                try pipeline.addHandler(handler)
                reader.belowTLS = try pipeline.context(handler: handler)
            }
            try pipeline.addHandler(reader)
            channel.writeAndFlush(bytes, promise: nil)
        } catch { channel.close(promise: nil) }
        let timeout = eventLoop.scheduleTask(deadline: deadline) {
            channel.pipeline.fireErrorCaught(PeerDialFault.handshakeTimeout)
        }
        return channel.closeFuture.assumeIsolated().map { _ -> [UInt8]? in
            timeout.cancel()
            return reader.answer
        }.nonisolated()
    }
}

private final class AnswerReader: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private(set) var answer: [UInt8]?
    /// Where a close does not wait for a peer that may be gone.
    var belowTLS: ChannelHandlerContext?
    private var decoder: PeerFrameDecoder?

    init(byteCountMax: Int) { decoder = PeerFrameDecoder(byteCountMax: byteCountMax) }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        var input = unwrapInboundIn(data)
        do {
            guard let body = try decoder?.next(from: &input) else { return }
            answer = Array(body.readableBytesView)
        } catch { answer = nil }
        end(context)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) { end(context) }
    func handlerRemoved(context: ChannelHandlerContext) { belowTLS = nil }

    private func end(_ context: ChannelHandlerContext) {
        decoder = nil
        (belowTLS ?? context).close(promise: nil)
    }
}

extension PeerFrame {
    static func whole(_ bytes: [UInt8]) -> ByteBuffer {
        var (frame, body) = (ByteBuffer(), ByteBuffer(bytes: bytes))
        writeHeader(of: body, nil, into: &frame)
        frame.writeBuffer(&body)
        return frame
    }
}

extension PeerTransport {
    /// A caller must name this node, and its disk or its cluster. So an address that now leads elsewhere does no harm.
    func takesCall(_ call: PeerHandshake) -> Bool {
        let knowsCluster = identity.cluster != nil && call.sender.cluster == identity.cluster
        return answerCall != nil && call.receiverNode == identity.node
            && call.receiverIncarnation.map { $0 == identity.incarnation } ?? knowsCluster
    }

    func isStray(_ call: PeerHandshake) -> Bool {
        call.receiverNode == identity.node && (call.receiverIncarnation ?? identity.incarnation) != identity.incarnation
    }
}

extension PeerTransportSettings {
    func connect(to address: NetworkAddress, on eventLoop: any EventLoop) -> EventLoopFuture<any Channel> {
        var bootstrap = ClientBootstrap(group: eventLoop).connectTimeout(.milliseconds(connectMilliseconds))
        for (option, value) in socketOptions { bootstrap = bootstrap.channelOption(option, value: value) }
        if let literal = try? SocketAddress(ipAddress: address.host, port: address.port) {
            return bootstrap.connect(to: literal)
        }
        return bootstrap.resolver(NameResolver(on: eventLoop)).connect(host: address.host, port: address.port)
    }
}
