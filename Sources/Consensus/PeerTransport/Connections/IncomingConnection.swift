import Addresses
import Crypto
import NIOCore

/// A connection that was accepted: waits for the opening and the hello, answers, then only receives.
///
/// Confined to the loop of its channel, which is the transport's.
final class IncomingConnection: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private enum Phase {
        /// The lane is not known: bytes are not yet TLS'.
        case opening
        case handshaking
        /// The question of a call is arriving.
        case called
        case answering
        case open
        case closed
    }

    private let transport: PeerTransport
    private var phase: Phase
    private var context: ChannelHandlerContext?
    /// Where a close does not wait for TLS.
    private var belowTLS: ChannelHandlerContext?
    /// Of the opening what has come; of a connection that was moved here what came behind it.
    private var early: ByteBuffer
    private var reader = PeerHandshakeReader()
    private var decoder = PeerFrameDecoder(byteCountMax: 0)
    private var timeout: Scheduled<Void>?
    /// `readCompleted` is due.
    private var hasReceived = false
    /// It waits for the question, because closing with unread bytes would reset the connection.
    private var strayAnswer: [UInt8]?

    private(set) var peer = PeerIdentity(cluster: nil, node: 0, incarnation: 0)
    /// As the opening says, once it is here.
    private(set) var lane: PeerLane
    private(set) var version: UInt16 = 0
    /// Kept here because `getpeername` fails after a reset. Nil if the reset came before this loop took the socket.
    private(set) var address: SocketAddress?
    /// It is counted among the handshakes that failed: TLS may have several errors for one.
    var isCountedAsFailed = false
    /// Frames received, and their bytes with headers.
    var frameCount: UInt64 = 0
    var byteCount: UInt64 = 0

    /// - Parameter moved: the connection was accepted on another loop, which has read its opening and the bytes behind it.
    init(transport: PeerTransport, moved: (lane: PeerLane, rest: ByteBuffer)? = nil) {
        self.transport = transport
        phase = moved == nil ? .opening : .handshaking
        lane = moved?.lane ?? transport.lanes[0]
        early = moved?.rest ?? ByteBuffer()
    }

    /// The address that it is counted for.
    var source: ClientAddress { ClientAddress(address) }
    var isOpen: Bool { phase == .open }
    var isHandshaking: Bool { phase == .opening || phase == .handshaking || phase == .called }

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        timeout = transport.eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(transport.settings.handshakeMilliseconds))
        {
            [self] in
            transport.timedOut(self)
        }
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        timeout?.cancel()
        self.context = nil
        belowTLS = nil
    }

    func channelActive(context: ChannelHandlerContext) {
        address = context.channel.remoteAddress
        context.fireChannelActive()
        guard phase == .handshaking else { return }
        // On a turn of its own: TLS begins only when all handlers know that the channel is active.
        context.eventLoop.assumeIsolated().execute { [self] in replay() }
    }

    /// What came before the connection was moved here goes through TLS first; only then the socket is read.
    private func replay() {
        guard phase == .handshaking, let context else { return }
        readEarlyBytes(context)
        context.pipeline.fireChannelReadComplete()
        do { try context.channel.syncOptions?.setOption(.autoRead, value: true) } catch { close() }
    }

    private func readEarlyBytes(_ context: ChannelHandlerContext) {
        // NIOSSL takes an empty read for the end of the stream.
        if early.readableBytes > 0 { context.pipeline.fireChannelRead(exchange(&early, with: ByteBuffer())) }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        var input = unwrapInboundIn(data)
        do throws(PeerWireFault) {
            if phase == .opening {
                early.writeBuffer(&input)
                var rest = early
                guard let (lane, stripe) = try PeerOpening.lane(from: &rest) else { return }
                // What follows tells how the connection is secured.
                guard transport.tls == nil || rest.readableBytes > 0 else { return }
                (input, early) = (rest, ByteBuffer())
                self.lane = lane
                guard begin(context, &input, stripe: stripe) else { return }
            }
            if phase == .handshaking {
                guard let hello = try reader.next(from: &input) else { return }
                if hello.kind == .call, lane == .control {
                    if transport.isStray(hello) { strayAnswer = transport.answerStrayCall?(hello.sender) }
                    guard transport.takesCall(hello) || strayAnswer != nil && belowTLS != nil else { return close() }
                    decoder = PeerFrameDecoder(byteCountMax: transport.settings.frameByteCountMax[lane])
                    phase = .called
                } else {
                    guard hello.kind == .hello(lane) else { throw .malformedHandshake }
                    timeout?.cancel()
                    transport.answer(self, hello, lane: lane)
                }
            }
            if phase == .called, let question = try decoder.next(from: &input) { answer(question) }
            // Its frames bypass this handler, and none may come before the welcome.
            if lane == .batch, phase == .open, input.readableBytes > 0 { throw .unexpectedBytes }
            if lane == .snapshot, phase == .open { transport.delegate?.receivingSnapshot(from: peer.node) }
            // What is received may lead to the end of this very connection.
            while phase == .open, let body = try decoder.next(from: &input) {
                frameCount += 1
                byteCount += UInt64(PeerFrame.headerByteCount + body.readableBytes)
                hasReceived = true
                guard let delegate = transport.delegate else { return }
                guard delegate.received(body, from: peer, lane: lane, version: version) else { throw .unreadableBody }
            }
        } catch {
            transport.broke(self, error)
        }
    }

    private func answer(_ question: ByteBuffer) {
        let stray = strayAnswer.map { transport.eventLoop.makeSucceededFuture($0) }
        guard let answer = stray ?? transport.answerCall?(Array(question.readableBytesView)) else { return close() }
        timeout?.cancel()
        phase = .answering
        answer.assumeIsolated().whenComplete { [self] result in
            guard phase == .answering, let context, case .success(let bytes) = result else { return close() }
            context.writeAndFlush(wrapOutboundOut(PeerFrame.whole(bytes))).assumeIsolated().whenComplete { [self] _ in close() }
        }
    }

    /// The lane is known: from here on bytes are TLS' if there is TLS, and another loop's if the lane has one.
    ///
    /// - Returns: whether `rest`, what came behind the opening, is still to be read here.
    private func begin(_ context: ChannelHandlerContext, _ rest: inout ByteBuffer, stripe: Int) -> Bool {
        guard transport.lanes.contains(lane) else {
            transport.move(self, context.channel, rest, stripe: stripe)
            return false
        }
        phase = .handshaking
        guard let tls = transport.tls, !tls.isPlain(rest) else { return true }
        do {
            early = rest
            try secure(context.pipeline.syncOperations, tls)
            readEarlyBytes(context)
        } catch {
            transport.failed(self, error)
            close()
        }
        return false
    }

    /// Puts TLS before this handler.
    func secure(_ pipeline: ChannelPipeline.SynchronousOperations, _ tls: PeerTransportTLS) throws {
        let handler = tls.serverHandler(for: &early, on: lane)
        try pipeline.addHandler(handler, position: .before(self))
        belowTLS = try pipeline.context(handler: handler)
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        if hasReceived {
            hasReceived = false
            transport.delegate?.readCompleted()
        }
        context.fireChannelReadComplete()
    }

    func channelInactive(context: ChannelHandlerContext) {
        let wasOpen = phase == .open
        phase = .closed
        timeout?.cancel()
        transport.ended(self, wasOpen: wasOpen)
        context.fireChannelInactive()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        transport.failed(self, error)
        (lane == .batch && phase == .open ? belowTLS ?? context : context).close(promise: nil)
    }

    func open(_ peer: PeerIdentity, version: UInt16) {
        self.peer = peer
        self.version = version
        decoder = PeerFrameDecoder(
            byteCountMax: transport.settings.frameByteCountMax[lane], copies: lane == .body && belowTLS != nil)
        phase = .open
        var key = lane == .control && belowTLS != nil ? transport.tls?.laneKey?.bytes : nil
        if lane == .batch {
            let fresh = belowTLS == nil ? nil : SymmetricKey(size: .bits256)
            key = unsafe fresh?.withUnsafeBytes { unsafe Array($0) }
            let frames = BatchFrameDecoder(key: fresh, byteCountMax: transport.settings.frameByteCountMax[lane])
            do {
                try context?.pipeline.syncOperations.addHandler(BatchReader(frames, of: self, transport), position: .first)
            } catch { return close() }
        }
        answer(.welcome(lane), versions: version...version, as: transport.identity, to: peer, key: key)
    }

    /// Says nothing that the dialler has not said itself, but why: a stranger that guesses does not learn what would let it in.
    func refuse(_ hello: PeerHandshake, _ reason: PeerRefusal) {
        phase = .closed
        timeout?.cancel()
        let meant = PeerIdentity(cluster: nil, node: hello.receiverNode, incarnation: hello.receiverIncarnation ?? 0)
        answer(.refusal(reason), versions: hello.versions, as: meant, to: hello.sender)
        context?.close(promise: nil)
    }

    private func answer(
        _ kind: PeerHandshake.Kind, versions: ClosedRange<UInt16>, as sender: PeerIdentity, to dialler: PeerIdentity,
        key: [UInt8]? = nil
    ) {
        var answer = PeerHandshake(
            kind, versions: versions, sender: sender, receiverNode: dialler.node, receiverIncarnation: dialler.incarnation)
        answer.laneKey = key
        context?.writeAndFlush(wrapOutboundOut(answer.encoded()), promise: nil)
    }

    /// Ends it without a word to the owner.
    func close() {
        guard phase != .closed else { return }
        // A client in its handshake would not answer a farewell of TLS, and until then the connection would count.
        let end = phase != .open || lane == .batch ? belowTLS ?? context : context
        phase = .closed
        timeout?.cancel()
        end?.close(promise: nil)
    }
}
