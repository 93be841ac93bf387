import Crypto
import NIOCore
import Synchronization

/// Why a dial came to no connection, where no other error says so.
enum PeerDialFault: Error {
    case handshakeTimeout
    case closedInHandshake
    /// It speaks TLS alone, and this node has neither a secret nor certificates.
    case peerWantsProof
    /// The peer was started anew after the leading lane was connected: that ends too, and begins again.
    case otherVersionThanLeading
}

/// A connection that this node dials: says hello, waits for the welcome, then only sends. On the lanes that follow another it
/// takes frames before it is open, because that one has found out the version already.
///
/// Frames gather in `outbox` until they are flushed, small ones as copies, so that a burst is one write; a large body goes out as
/// it is, in the same vectored write.
///
/// Confined to the loop of its channel, which is the transport's.
final class OutgoingConnection: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private enum Phase {
        /// Being dialled, or in its handshake.
        case opening
        case open
        case closed
    }

    /// What one write to the channel holds.
    private struct Load {
        var frameCount = 0
        var byteCount = 0
    }

    /// Bodies up to this size are copied behind their header, which is cheaper than two writes with their promises.
    private static let copiedByteCountMax = 32 << 10
    private static let outboxByteCountMax = 64 << 10

    let route: PeerRoute
    private let transport: PeerTransport
    /// The peer that the handshake is to find; the incarnation nil: whichever answers.
    private let expected: (node: UInt64, incarnation: UInt64?)
    private(set) var peer: PeerIdentity?
    /// In which to send; nil while that is not known.
    private(set) var version: UInt16?
    /// Of `PeerTransportTLS`.
    let way: Int
    /// On the control lane, the one that the peer has sent. On the others, the one to use.
    private(set) var laneKey: [UInt8]?

    private var phase = Phase.opening
    private var context: ChannelHandlerContext?
    /// On the batch lane, TLS only carries the handshake. The frames are written behind it.
    var belowTLS: ChannelHandlerContext?
    private var batches = BatchFrameEncoder(key: nil)
    private var reader = PeerHandshakeReader()
    private var timeout: Scheduled<Void>?

    /// Frames for when it is open.
    private var early: [(body: ByteBuffer, rest: ByteBuffer?)] = []
    private var outbox = ByteBuffer()
    private var outboxLoad = Load()
    /// What `outbox` holds has been handed to the channel: it is to be emptied before more is put in.
    private var isOutboxWritten = false
    /// All that has not gone, but for what `flush` has given a writable channel.
    private var queued = Load()
    private var isMarked = false

    /// Bytes handed to the channel so far.
    private var writtenByteCount = 0
    private var progress: (byteCount: Int, at: NIODeadline) = (0, .distantPast)

    /// - Parameter version: that of the lane that leads; for that itself nil.
    init(route: PeerRoute, incarnation: UInt64?, version: UInt16?, way: Int, laneKey: [UInt8]?, transport: PeerTransport) {
        self.route = route
        self.version = version
        self.way = way
        self.laneKey = laneKey
        self.transport = transport
        expected = (route.node, incarnation)
    }

    var isOpen: Bool { phase == .open }
    var isClosed: Bool { phase == .closed }

    // MARK: The channel

    /// The channel is connected.
    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        progress.at = .now()
        let time = TimeAmount.milliseconds(transport.settings.handshakeMilliseconds)
        timeout = context.eventLoop.assumeIsolated().scheduleTask(in: time) { [self] in
            transport.counts.handshakeTimeouts += 1
            transport.failed(self, PeerDialFault.handshakeTimeout)
        }
        let hello = PeerHandshake(
            .hello(route.lane), versions: transport.settings.versions, sender: transport.identity, receiverNode: expected.node,
            receiverIncarnation: expected.incarnation)
        context.writeAndFlush(wrapOutboundOut(hello.encoded()), promise: nil)
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        timeout?.cancel()
        self.context = nil
        belowTLS = nil
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard phase != .closed else { return }
        var input = unwrapInboundIn(data)
        if phase == .opening, PeerTransportTLS.isAlert(input) { return transport.failed(self, PeerDialFault.peerWantsProof) }
        do throws(PeerWireFault) {
            guard phase == .opening else { throw .unexpectedBytes }
            guard let answer = try reader.next(from: &input) else { return }
            guard input.readableBytes == 0 else { throw .unexpectedBytes }
            try take(answer)
        } catch {
            transport.broke(self, error, address: context.channel.remoteAddress)
        }
    }

    private func take(_ answer: PeerHandshake) throws(PeerWireFault) {
        switch answer.kind {
        case .hello, .call: throw .malformedHandshake
        case .refusal(let reason): transport.refused(self, by: expected.node, reason)
        case .welcome(let lane):
            let version = answer.versions.lowerBound
            guard lane == route.lane, version == answer.versions.upperBound, transport.settings.versions.contains(version)
            else { throw .malformedHandshake }
            if let reason = transport.refusal(ofAnswer: answer.sender, expected: expected) {
                return transport.refused(self, answer.sender, reason)
            }
            guard self.version ?? version == version else {
                return transport.failed(self, PeerDialFault.otherVersionThanLeading)
            }
            if lane == .control, transport.tls?.laneKey != nil { laneKey = answer.laneKey }
            if lane == .batch {
                guard (answer.laneKey == nil) == (belowTLS == nil) else { throw .malformedHandshake }
                batches = BatchFrameEncoder(key: answer.laneKey.map { SymmetricKey(data: $0) })
            }
            open(answer.sender, version)
        }
    }

    private func open(_ peer: PeerIdentity, _ version: UInt16) {
        timeout?.cancel()
        self.peer = peer
        self.version = version
        phase = .open
        if route.lane == .batch { transport.stripePeers.withLock { _ = $0.insert(route.node) } }
        transport.opened(self, peer, version)
        let waiting = early
        early = []
        for (body, rest) in waiting { write(body, rest) }
        flush()
    }

    func channelInactive(context: ChannelHandlerContext) {
        if phase != .closed { transport.ended(self) }
        context.fireChannelInactive()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if phase == .opening { transport.logTrouble(self, error) }
        (belowTLS ?? context).close(promise: nil)
    }

    /// Ends it without a word to the owner.
    func close() {
        guard phase != .closed else { return }
        if route.lane == .batch, phase == .open { transport.stripePeers.withLock { _ = $0.remove(route.node) } }
        phase = .closed
        timeout?.cancel()
        transport.dropped(early.count, on: route)
        early = []
        (belowTLS ?? context)?.close(promise: nil)
    }

    // MARK: Frames

    /// - Returns: false if the frame is dropped: too much is waiting already, or it is not known yet how it would have to be
    ///   encoded.
    func send(_ body: ByteBuffer, _ rest: ByteBuffer?) -> Bool {
        let byteCount = PeerFrame.headerByteCount + body.readableBytes + (rest?.readableBytes ?? 0)
        guard phase != .closed, version != nil, hasRoom(for: byteCount) else { return false }
        queued.frameCount += 1
        queued.byteCount += byteCount
        guard phase == .open else {
            early.append((body, rest))
            return true
        }
        write(body, rest)
        if !isMarked {
            isMarked = true
            transport.marked.append(self)
        }
        return true
    }

    /// Sends a frame of the batch lane at once. - Returns: false if it is dropped, because too much is waiting.
    func send(_ head: ByteBuffer, _ payload: inout BatchPayload) -> Bool {
        guard let context = belowTLS ?? context, hasRoom(for: head.readableBytes + payload.plaintext.readableBytes) else {
            return false
        }
        let (front, rest) = batches.encode(head, &payload)
        let load = Load(frameCount: 1, byteCount: front.readableBytes + rest.readableBytes)
        queued.frameCount += 1
        queued.byteCount += load.byteCount
        route.traffic.framesSent += 1
        route.traffic.bytesSent += UInt64(load.byteCount)
        let hasPayload = rest.readableBytes > 0
        if hasPayload { context.write(wrapOutboundOut(front), promise: nil) }
        context.writeAndFlush(wrapOutboundOut(hasPayload ? rest : front)).assumeIsolated().whenComplete { [self] _ in
            dequeue(load)
        }
        return true
    }

    @inline(__always)
    private func hasRoom(for byteCount: Int) -> Bool {
        queued.frameCount < transport.settings.queueCountMax[route.lane]
            && (queued.byteCount == 0 || queued.byteCount + byteCount <= transport.settings.queueByteCountMax[route.lane])
    }

    private func write(_ body: ByteBuffer, _ rest: ByteBuffer?) {
        let bodyByteCount = body.readableBytes + (rest?.readableBytes ?? 0)
        route.traffic.framesSent += 1
        route.traffic.bytesSent += UInt64(PeerFrame.headerByteCount + bodyByteCount)
        prepareOutbox()
        PeerFrame.writeHeader(of: body, rest, into: &outbox)
        outboxLoad.frameCount += 1
        outboxLoad.byteCount += PeerFrame.headerByteCount
        if bodyByteCount <= Self.copiedByteCountMax {
            outbox.writeImmutableBuffer(body)
            if let rest { outbox.writeImmutableBuffer(rest) }
            outboxLoad.byteCount += bodyByteCount
        } else if let rest, body.readableBytes <= Self.copiedByteCountMax {
            outbox.writeImmutableBuffer(body)
            outboxLoad.byteCount += body.readableBytes
            writeOutbox()
            write(rest, Load(frameCount: 0, byteCount: rest.readableBytes))
        } else {
            writeOutbox()
            write(body, Load(frameCount: 0, byteCount: body.readableBytes))
            if let rest { write(rest, Load(frameCount: 0, byteCount: rest.readableBytes)) }
        }
        if outboxLoad.byteCount > Self.outboxByteCountMax { writeOutbox() }
    }

    func flush() {
        isMarked = false
        guard phase == .open else { return }
        // To learn when bytes have left costs a promise. While the channel takes more, its high-water mark (64 KiB) bounds them.
        writeOutbox(isCounted: context?.channel.isWritable != true)
        context?.flush()
    }

    private func prepareOutbox() {
        guard isOutboxWritten else { return }
        // Mostly the channel is done with the memory by now, so that this allocates nothing. If not, the new buffer is a small one.
        outbox.clear(minimumCapacity: 256)
        isOutboxWritten = false
    }

    private func writeOutbox(isCounted: Bool = true) {
        guard outboxLoad.byteCount > 0 else { return }
        let load = outboxLoad
        outboxLoad = Load()
        isOutboxWritten = true
        write(outbox, load, isCounted: isCounted)
    }

    /// - Parameter isCounted: it counts as queued until it has left.
    private func write(_ buffer: ByteBuffer, _ load: Load, isCounted: Bool = true) {
        guard let context, load.byteCount > 0 else { return }
        writtenByteCount += load.byteCount
        guard isCounted else {
            dequeue(load)
            return context.write(wrapOutboundOut(buffer), promise: nil)
        }
        context.write(wrapOutboundOut(buffer)).assumeIsolated().whenComplete { [self] _ in dequeue(load) }
    }

    private func dequeue(_ load: Load) {
        queued.frameCount -= load.frameCount
        queued.byteCount -= load.byteCount
    }

    // MARK: Stalls

    /// Something is waiting, and for the time of the settings nothing of it has gone.
    func isStalled(now: NIODeadline) -> Bool {
        guard phase == .open, let options = context?.channel.syncOptions,
            let unsent = try? options.getOption(.bufferedWritableBytes)
        else { return false }
        let gone = writtenByteCount - unsent
        if unsent == 0 || gone > progress.byteCount {
            progress = (gone, now)
            return false
        }
        return now - progress.at >= .milliseconds(transport.settings.stallMilliseconds)
    }
}
