import HTTP1Server
import Logging
import NIOCore
import NIOHPACK
import NIOHTTP2
import NIOSSL

/// One client's connection: takes the frames of all its streams, runs the handlers, writes the responses. It is the last of its channel's
/// handlers, and there are no channels for streams, which would take most of a call's time:
///
/// ```
///   socket (TLS) ◄──► HTTP2FrameAligner ◄──► NIOHTTP2Handler ◄──► GRPCConnection
/// ```
///
/// `NIOHTTP2Handler` keeps the rules of HTTP/2, holds back what the client's windows have no room for, and closes connections that flood it.
/// What a client may send is decided here (`GRPCConnection+Input.swift`).
///
/// `@unchecked Sendable`: all state is touched on `loop.eventLoop` only. The pipeline calls there, the timers run there, handlers' tasks
/// start there; `GRPCStream` and promises, which handlers may use from elsewhere, hop to it before they touch the connection. `deinit`
/// may run elsewhere, when nothing refers to the connection any more.
final class GRPCConnection: ChannelDuplexHandler, ServedConnection, @unchecked Sendable {
    typealias InboundIn = HTTP2Frame
    typealias OutboundIn = Never
    typealias OutboundOut = HTTP2Frame

    /// Clients use fewer than ten.
    private static let settingCountMax = 64

    enum Phase {
        /// No frame has come.
        case opening
        case open
        /// The client was told to leave. Calls that it had begun are still answered.
        case leaving
        /// The client has heard it, and its last call is answered: it is to close the connection.
        case left
        case closed
    }

    let server: GRPCServerPart
    let loop: ServerLoop
    let isSecure: Bool
    let place: HTTPPlace
    let aligner: HTTP2FrameAligner

    var context: ChannelHandlerContext?
    var phase = Phase.opening
    var calls: [HTTP2StreamID: GRPCCall] = [:]
    var lastCallID = HTTP2StreamID.rootStream
    /// Handlers at work for calls whose streams are closed.
    var strayHandlerCount = 0
    private var peer: GRPCPeer?

    /// The client has answered the PING behind the GOAWAY: no further call will come.
    var hasHeardFarewell = false

    /// When the present phase has lasted too long, without a call.
    var deadline: NIODeadline
    /// When the client was heard last.
    var lastInput: NIODeadline
    /// It was asked for a sign of life.
    var isAwaitingLife = false
    /// The socket takes no more, since then.
    var unwritableSince: NIODeadline?
    private var isReadHeld = false
    /// What is left of the connection's window, if it is to be refilled when the socket takes more.
    var lowWindowByteCount: Int?
    /// For the earliest deadline of a call whose handler is at work.
    var callTimer: (deadline: NIODeadline, task: Scheduled<Void>)?

    /// Of messages that are longer than their stream's window.
    var reservedByteCount = 0
    var unsentByteCount = 0
    /// Saves authenticating each call twice. It decides only whose memory a call takes.
    var lastCaller: (authorization: String, share: AccountShare)?
    var isAwaitingRoom = false

    /// Frames are coming in: they are answered together when all have been looked at.
    private var isTakingInput = false
    private var isFlushScheduled = false
    var callsWithOutput: [GRPCCall] = []
    /// `NIOHTTP2Handler` has given up the connection.
    private var hasFailed = false
    /// Those that the client has set. `NIOHTTP2Handler` stores each, even if it does not know it.
    private var settings: Set<HTTP2SettingsParameter> = []

    init(server: GRPCServerPart, isSecure: Bool, place: HTTPPlace) {
        self.server = server
        loop = server.loop
        self.isSecure = isSecure
        self.place = place
        aligner = HTTP2FrameAligner(place: place)
        lastInput = loop.now
        deadline = loop.deadline(after: server.timeouts.opening)
    }

    /// A handler may be at work for a client that has left. It refers to the connection, which keeps its place until then.
    deinit {
        place.leave()
    }

    // MARK: Events of the channel

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        isTakingInput = true
        lastInput = loop.now
        isAwaitingLife = false
        if phase == .opening { begin() }
        let frame = unwrapInboundIn(data)
        switch frame.payload {
        case .headers(let headers): receive(headers, on: frame.streamID)
        case .data(let data):
            guard let call = calls[frame.streamID], case .byteBuffer(let bytes) = data.data else { return }
            receive(bytes, isLast: data.endStream, for: call)
        case .ping(let data, ack: true): receiveAnswer(to: data)
        case .settings(.settings(let changed)): note(changed)
        default: break
        }
    }

    private func note(_ changed: HTTP2Settings) {
        guard !aligner.isClosing else { return }
        settings.formUnion(changed.prefix(Self.settingCountMax + 1).map(\.parameter))
        guard max(settings.count, changed.count) > Self.settingCountMax else { return }
        loop.counters.violations.increment()
        leaveAtOnce(.enhanceYourCalm)
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        isTakingInput = false
        // What was written meanwhile has been flushed by `NIOHTTP2Handler`.
        if !callsWithOutput.isEmpty { flush() }
        context.fireChannelReadComplete()
    }

    /// A client that does not read is not read from, or what it asks for would pile up.
    func read(context: ChannelHandlerContext) {
        if unwritableSince == nil { context.read() } else { isReadHeld = true }
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        unwritableSince = context.channel.isWritable ? nil : unwritableSince ?? loop.now
        if isReadHeld, unwritableSince == nil {
            isReadHeld = false
            context.read()
        }
        if unwritableSince == nil { refillWindows() }
        context.fireChannelWritabilityChanged()
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        switch event {
        case let change as NIOHTTP2WindowUpdatedEvent:
            guard let inputWindow = change.inboundWindowSize else { return }
            if change.streamID == .rootStream {
                refillWindow(from: inputWindow)
            } else if let call = calls[change.streamID] {
                call.inputWindow = inputWindow
                refillWindow(of: call)
            }
        case let closed as StreamClosedEvent: streamClosed(closed.streamID)
        case is NIOHTTP2StreamCreatedEvent: break
        case let change as NIOHTTP2BulkStreamWindowChangeEvent:
            for call in calls.values { call.inputWindow? += change.delta }
        case is HTTPPlace.MakeWay:
            // A call may have come meanwhile.
            guard calls.isEmpty else { return }
            loop.counters.connectionsEvicted.increment()
            leaveAtOnce()
        default: context.fireUserInboundEventTriggered(event)
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // A client's mistakes on single streams are reported, too.
        guard hasFailed || !(error is any NIOHTTP2Error) else { return }
        if hasFailed { loop.counters.violations.increment() }
        // `StreamError` is no `NIOHTTP2Error`. One of our frames was dropped, so a response could seem whole without being so.
        if let dropped = error as? NIOHTTP2Errors.StreamError, phase != .left {
            loop.logger.warning("cannot send a frame; closing the connection", metadata: ["error": "\(dropped.baseError)"])
        } else {
            loop.logger.debug("a connection failed", metadata: ["error": "\(error)"])
        }
        closeNow()
    }

    func channelInactive(context: ChannelHandlerContext) {
        end()
        context.fireChannelInactive()
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        end()
        self.context = nil
    }

    /// The connection is gone, and with it all calls.
    private func end() {
        guard phase != .closed else { return }
        phase = .closed
        callTimer?.task.cancel()
        callTimer = nil
        callsWithOutput = []
        for call in Array(calls.values) { streamClosed(call.id) }
    }

    private func begin() {
        phase = .open
        deadline = loop.deadline(after: server.timeouts.idle)
    }

    /// The handshake is over when it is first asked for.
    func identifiedPeer() -> GRPCPeer {
        if let peer { return peer }
        let certificate = isSecure ? try? context?.pipeline.syncOperations.nioSSL_peerCertificate() : nil
        let peer = GRPCPeer(
            remoteAddress: context?.channel.remoteAddress, isSecure: isSecure,
            tlsVersion: TLSProtocolVersion(of: context?.pipeline),
            // Its number and names, between the brackets and behind the type's name.
            certificate: certificate.map { String("\($0)".drop { $0 != ";" }.dropFirst().dropLast()) },
            server: server)
        self.peer = peer
        return peer
    }

    // MARK: Output

    func write(_ payload: HTTP2Frame.FramePayload, on id: HTTP2StreamID = .rootStream) {
        context?.write(wrapOutboundOut(HTTP2Frame(streamID: id, payload: payload)), promise: nil)
    }

    /// What is written in one turn of the loop leaves together.
    func flushSoon() {
        guard !isTakingInput, !isFlushScheduled else { return }
        isFlushScheduled = true
        loop.inbox.execute {
            self.isFlushScheduled = false
            self.flush()
        }
    }

    private func flush() {
        let calls = callsWithOutput
        callsWithOutput = []
        for call in calls where !call.holdsOutputBack { writeOutput(of: call) }
        context?.flush()
    }

    /// At once where the caller is on the connection's event loop.
    func onLoop(_ body: @escaping @Sendable () -> Void) {
        if loop.eventLoop.inEventLoop { body() } else { loop.inbox.execute(body) }
    }
}

extension GRPCConnection: NIOHTTP2FrameDelegate {
    /// A frame has left `NIOHTTP2Handler`: the client has room for it.
    func wroteFrame(_ frame: HTTP2Frame) {
        switch frame.payload {
        case .data(let data):
            guard let call = calls[frame.streamID] else { return }
            call.unsentByteCount -= data.data.readableBytes
            call.lastSent = loop.now
            unsentByteCount -= data.data.readableBytes
            if call.hasHeaders, call.unsentByteCount == call.output.readableBytes {
                call.answerByteCount = 0
                if call.unsentByteCount > 0 {
                    callsWithOutput.append(call)
                    flushSoon()
                }
            }
            if let writer = call.writer, call.mayWrite(below: server.limits.streamUnsentByteCountMax / 2) {
                call.writer = nil
                server.resume(writer)
            }
        case .headers(let headers):
            guard headers.endStream, let call = calls[frame.streamID], !call.hasInputEnded else { return }
            // Nobody reads what the client is still sending. It has its answer (RFC 9113, section 8.1).
            loop.inbox.execute {
                guard call.isStreamOpen else { return }
                self.write(.rstStream(.noError), on: call.id)
                self.flushSoon()
            }
        case .goAway(_, let code, _): hasFailed = hasFailed || code != .noError
        default: break
        }
    }
}
