import Fairness
import NIOCore
import NIOHTTP1

/// Feeds NIOHTTP1's decoder: bounds what arrives, and hands over one message at a time. The next handler gets what the decoder makes of it.
///
/// The decoder by itself turns a whole read into events, however many requests it holds; it buffers a header without end when the
/// bytes are spaces; and it reports a long target, long headers and many headers as one error. So here bytes and line ends are
/// counted, and nothing is parsed:
///
/// - **Limits.** While a head is expected its lines are counted, and the first limit broken is fired down the pipeline as an
///   `HTTPProtocolViolation`, after which everything is discarded.
/// - **One message at a time.** Both a head and a chunked body end with an empty line. The decoder is fed up to the first empty line
///   and not a byte further; then `HTTPConnection`, which learns from the decoder what the line ended, says what comes next:
///   a body of so many bytes, a chunked one, or, once it has written its response, the next head. The rest waits here. An empty line
///   within the data of a chunk only cuts that data once more.
/// - **What a decoded head no longer shows:** that a line ended without CR, or continued the one before it (obs-fold, which could
///   hide a value from another parser).
///
/// It also counts the bytes in both directions, because nothing else sees both, and joins small parts of responses, so that one with a
/// small body leaves as one buffer. What the client does not read is held for it, and counted as such.
final class HTTPByteGuard: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = HTTPServerRequestPart
    typealias OutboundOut = ByteBuffer

    private enum Mode {
        /// Wait until the connection says what comes next.
        case holding
        case head
        case body(remaining: UInt64)
        case chunkedBody
        case discarding
    }

    /// Section 2.2 of RFC 9112: an empty line before the request line is ignored; a flood of them is not.
    private static let emptyLineCountMax = 4

    /// Copying a little is cheaper than another element in the socket's vector.
    private static let joinedPartByteCountMax = 8 << 10
    /// The channel learns of bytes, and whether they are too many, only when they are passed on.
    private static let joinedByteCountMax = 32 << 10
    /// Requests that a client has pipelined, or pieces of a chunked body, in one turn of the event loop: others have theirs in between.
    private static let pieceCountMax = 64
    /// To learn when bytes have left costs a promise, which must be little beside them.
    private static let countedByteCountMin = 32 << 10

    private let limits: HTTPServerLimits
    private let counters: HTTPServerCounters
    private let place: HTTPPlace
    /// Whose share the next responses count against.
    var client: MemoryShare
    /// With TLS, until the first large write, or until the socket falls behind. An `OutputPacker` would cost small requests time.
    var lacksPacker = false
    private var context: ChannelHandlerContext?
    @safe @exclusivity(unchecked) private var mode = Mode.head
    private var held = ByteBuffer()
    /// Called directly: a `ByteToMessageHandler` would gather the bytes a second time. The decoder must not be re-entered, which
    /// `isDelivering` sees to in that handler's place.
    private let decoder: HTTPRequestDecoder
    /// Handed to the decoder, which needs them again: the beginning of a name or a value.
    private var undecoded: ByteBuffer?
    /// Small parts of responses until the next flush.
    private var joined = ByteBuffer()
    /// Passed on, and not counted as held yet.
    @safe @exclusivity(unchecked) private var uncountedByteCount = 0
    /// Passed on and counted; they have not left.
    @safe @exclusivity(unchecked) private(set) var unsentByteCount = 0
    /// Completes when all of `unsentByteCount` has left.
    private(set) var lastCountedWrite: EventLoopFuture<Void>?
    /// Passed on since the connection began.
    @safe @exclusivity(unchecked) private(set) var writtenByteCount = 0
    @safe @exclusivity(unchecked) private var isDelivering = false
    /// More is held than one turn of the event loop may use: the next turn goes on, and nothing is read before.
    @safe @exclusivity(unchecked) private(set) var isPausing = false
    /// The end of a head was handed over, and the connection has not said what follows.
    @safe @exclusivity(unchecked) private var awaitsVerdict = false

    // The lines since the head's or chunked body's first byte.
    private var line = HTTPLineCounter()
    @safe @exclusivity(unchecked) private var emptyLineCount = 0
    /// Complete lines of the head, the request line among them.
    @safe @exclusivity(unchecked) private var lineCount = 0
    @safe @exclusivity(unchecked) private(set) var headersByteCount = 0

    init(limits: HTTPServerLimits, counters: HTTPServerCounters, place: HTTPPlace) {
        self.limits = limits
        self.counters = counters
        self.place = place
        client = place.client.buffers
        // Heads are bounded here; the decoder's own limits, and that on `undecoded`, bound the trailers of chunked bodies.
        var decoderLimits = NIOHTTPDecoderLimitConfiguration()
        decoderLimits.maxHeaderFieldSize = limits.headByteCountMax
        decoderLimits.maxHeaderListSize = limits.headByteCountMax
        // One more: the guard is first to find a head's headers too many.
        decoderLimits.maxHeaderFieldCount = limits.headerCountMax + 1
        decoder = HTTPRequestDecoder(limitConfiguration: decoderLimits)
    }

    // MARK: For the connection

    /// Bytes that the decoder has not seen.
    var heldByteCount: Int { held.readableBytes }

    /// Some of the expected head has arrived.
    var hasHeadBegun: Bool {
        switch mode {
        case .head: held.readableBytes > 0 || lineCount > 0 || emptyLineCount > 0 || line.byteCount > 0
        case .holding, .body, .chunkedBody, .discarding: held.readableBytes > 0
        }
    }

    /// The next bytes are a request's head. Takes effect with `deliver()`, as the following do.
    /// Without effect while a head is under way already.
    func expectHead() {
        guard case .holding = mode else { return }
        mode = .head
        line = HTTPLineCounter()
        emptyLineCount = 0
        lineCount = 0
        headersByteCount = 0
    }

    func expectBody(_ framing: HTTPBodyFraming) {
        awaitsVerdict = false
        switch framing {
        case .length(let byteCount): mode = byteCount > 0 ? .body(remaining: byteCount) : .holding
        case .chunked: mode = .chunkedBody
        }
        line = HTTPLineCounter()
    }

    /// The decoder has found the message's end.
    func hold() {
        if case .discarding = mode { return }
        mode = .holding
    }

    /// Nothing that is held or still arrives is looked at.
    func discard() {
        mode = .discarding
        awaitsVerdict = false
        held = ByteBuffer()
        undecoded = nil
    }

    /// Feeds the decoder what may be fed. Called within, it returns at once, and the call under way goes on.
    func deliver() {
        guard !isDelivering, !isPausing, let context else { return }
        isDelivering = true
        var pieceCount = 0
        while held.readableBytes > 0 {
            guard pieceCount < Self.pieceCountMax else {
                pause(context)
                break
            }
            guard let piece = nextPiece(context) else { break }
            pieceCount += 1
            decode(piece, context)
            if awaitsVerdict {
                // What looks like a head's end was none to the decoder (the preface of HTTP/2).
                refuse(.malformedRequest, context)
            }
        }
        isDelivering = false
    }

    private func decode(_ piece: consuming ByteBuffer, _ context: ChannelHandlerContext) {
        var bytes = consume piece
        if var earlier = undecoded.take() {
            earlier.discardReadBytes()
            earlier.writeBuffer(&bytes)
            bytes = earlier
        }
        do {
            _ = try decoder.decode(context: context, buffer: &bytes)
            // The decoder keeps any number of spaces before the value of a trailer.
            guard bytes.readableBytes <= limits.headByteCountMax else { throw HTTPParserError.headerOverflow }
            if bytes.readableBytes > 0 { undecoded = bytes }
        } catch {
            // The decoder cannot go on.
            discard()
            context.fireErrorCaught(error)
        }
    }

    private func pause(_ context: ChannelHandlerContext) {
        isPausing = true
        context.eventLoop.assumeIsolated().execute {
            self.isPausing = false
            self.deliver()
            // As after a read: the connection flushes what it has answered, and reads on.
            self.context?.fireChannelReadComplete()
        }
    }

    // MARK: Events of the channel

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        decoder.decoderAdded(context: context)
    }

    /// Never within `decode`: a channel removes its handlers on a later turn than it closes.
    func handlerRemoved(context: ChannelHandlerContext) {
        decoder.decoderRemoved(context: context)
        self.context = nil
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        var bytes = unwrapInboundIn(data)
        counters.bytesReceived.increment(by: bytes.readableBytes)
        place.noteRead(byteCount: bytes.readableBytes)
        if held.readableBytes == 0 {
            held = bytes
        } else {
            // With pipelined requests, it may never become empty.
            if held.readerIndex > held.readableBytes { held.discardReadBytes() }
            held.writeBuffer(&bytes)
        }
        deliver()
    }

    // MARK: Responses

    /// All that the connection sends goes this way, and so stays in order.
    func write(_ bytes: ByteBuffer, promise: EventLoopPromise<Void>? = nil) {
        guard let context else { return promise?.fail(ChannelError.ioOnClosedChannel) ?? () }
        counters.bytesSent.increment(by: bytes.readableBytes)
        // Only these bytes are counted, so they must not keep a much larger buffer in memory while the client is slow.
        let bytes = bytes.storageCapacity > max(2 << 10, 2 * bytes.readableBytes) ? ByteBuffer(buffer: bytes) : bytes
        guard promise == nil, bytes.readableBytes <= Self.joinedPartByteCountMax else {
            writeJoined(context)
            pass(bytes, promise, context)
            return
        }
        if joined.readableBytes == 0 {
            joined = bytes
        } else {
            joined.writeImmutableBuffer(bytes)
        }
        if joined.readableBytes > Self.joinedByteCountMax {
            writeJoined(context)
        }
    }

    func flush() {
        guard let context else { return }
        writeJoined(context)
        context.flush()
    }

    private func writeJoined(_ context: ChannelHandlerContext) {
        guard joined.readableBytes > 0 else { return }
        pass(exchange(&joined, with: ByteBuffer()), nil, context)
    }

    private func pass(_ bytes: ByteBuffer, _ promise: EventLoopPromise<Void>?, _ context: ChannelHandlerContext) {
        writtenByteCount += bytes.readableBytes
        // After a large write, TLS puts even the shortest response into a buffer of that size.
        if bytes.readableBytes > Self.joinedPartByteCountMax { addPacker(context) }
        // A short response has a buffer of its own.
        uncountedByteCount += max(bytes.readableBytes, HTTPConnection.smallResponseByteCountMax)
        guard uncountedByteCount >= Self.countedByteCountMin else {
            return context.write(wrapOutboundOut(bytes), promise: promise)
        }
        if unsentByteCount > 0 { addPacker(context) }
        let byteCount = uncountedByteCount
        uncountedByteCount = 0
        unsentByteCount += byteCount
        client.hold(byteCount)
        let promise = promise ?? context.eventLoop.makePromise()
        lastCountedWrite = promise.futureResult
        promise.futureResult.assumeIsolated().whenComplete { [client] _ in
            self.unsentByteCount -= byteCount
            client.hold(-byteCount)
        }
        context.write(wrapOutboundOut(bytes), promise: promise)
    }

    private func addPacker(_ context: ChannelHandlerContext) {
        guard exchange(&lacksPacker, with: false) else { return }
        try? context.pipeline.syncOperations.addHandler(OutputPacker(), position: .first)
    }

    // MARK: Cutting

    private func nextPiece(_ context: ChannelHandlerContext) -> ByteBuffer? {
        switch mode {
        case .holding:
            return nil
        case .discarding:
            held = ByteBuffer()
            return nil
        case .body(let remaining):
            let byteCount = Int(min(remaining, UInt64(held.readableBytes)))
            let left = remaining - UInt64(byteCount)
            mode = left > 0 ? .body(remaining: left) : .holding
            return take(byteCount)
        case .chunkedBody:
            return take(endOfEmptyLine(in: held))
        case .head:
            switch countHead(held) {
            case .success(let byteCount):
                return take(byteCount)
            case .failure(let refusal):
                refuse(refusal.reason, context)
                return nil
            }
        }
    }

    private func refuse(_ reason: HTTPProtocolViolation, _ context: ChannelHandlerContext) {
        discard()
        context.fireUserInboundEventTriggered(reason)
    }

    private func take(_ byteCount: Int) -> ByteBuffer? {
        guard byteCount < held.readableBytes else {
            defer { held = ByteBuffer() }
            return held
        }
        return held.readSlice(length: byteCount)
    }

    private func endOfEmptyLine(in held: ByteBuffer) -> Int {
        let bytes = held.readableBytesUInt8Span
        var position = 0
        while let end = line.next(in: bytes, from: &position) {
            if end.isEmpty { break }
        }
        return position
    }

    private struct Refusal: Error {
        var reason: HTTPProtocolViolation
    }

    /// Counts lines up to the head's end or the end of the bytes.
    private func countHead(_ held: ByteBuffer) -> Result<Int, Refusal> {
        let bytes = held.readableBytesUInt8Span
        var (position, line) = (0, line)
        defer { self.line = line }
        while true {
            if lineCount > 0, line.byteCount == 0, position < bytes.count, bytes[position] == 0x20 || bytes[position] == 0x09 {
                return .failure(Refusal(reason: .malformedRequest))
            }
            let end = line.next(in: bytes, from: &position)
            if let reason = judge(end, byteCount: end?.byteCount ?? line.byteCount) {
                return .failure(Refusal(reason: reason))
            }
            guard let end else { return .success(position) }
            if lineCount > 0, end.isEmpty {
                mode = .holding
                awaitsVerdict = true
                return .success(position)
            }
            if end.isEmpty {
                emptyLineCount += 1
            } else {
                if lineCount > 0 { headersByteCount += end.byteCount }
                lineCount += 1
            }
        }
    }

    /// - Parameter end: the line that ended, or `nil` for the unfinished one.
    private func judge(_ end: HTTPLineCounter.Line?, byteCount: Int) -> HTTPProtocolViolation? {
        if let end, !end.endsInCRLF { return .malformedRequest }
        guard lineCount > 0 else {
            // Two more for the line's end.
            if byteCount > limits.requestLineByteCountMax + 2 { return .requestLineTooLong }
            return emptyLineCount > Self.emptyLineCountMax ? .malformedRequest : nil
        }
        // The empty line, or what may become it, is no header.
        if byteCount < 2 || end?.isEmpty == true { return nil }
        if headersByteCount + byteCount > limits.headersByteCountMax { return .headersTooLarge }
        // `lineCount` is the number of headers before this line and the request line.
        return lineCount > limits.headerCountMax ? .tooManyHeaders : nil
    }
}

extension HTTPServerLimits {
    fileprivate var headByteCountMax: Int { requestLineByteCountMax + headersByteCountMax }
}
