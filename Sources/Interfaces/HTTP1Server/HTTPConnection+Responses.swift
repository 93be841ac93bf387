import Fairness
import Logging
import NIOCore
import NIOHTTP1

extension HTTPConnection {
    /// The body of a request's task.
    func serve(number: UInt64, _ respond: @Sendable () async -> HTTPResponse) async {
        let response = await respond()
        switch response.body {
        case .none, .omitted, .bytes:
            await onLoop { self.respond(response, number: number) }
        case .streamed(let byteCount, let produce):
            await stream(response, byteCount: byteCount, number: number, produce: produce)
        case .chunked(let produce):
            await stream(response, byteCount: nil, number: number, produce: produce)
        }
    }

    private func stream(
        _ response: HTTPResponse, byteCount: UInt64?, number: UInt64,
        produce: @Sendable (any HTTPResponseWriter) async throws -> Void
    ) async {
        guard await onLoop({ self.beginStream(response, byteCount: byteCount, number: number) }) else { return }
        var isWhole = true
        do {
            try await produce(HTTPConnectionWriter(connection: self, exchangeNumber: number))
        } catch {
            loop.logger.debug("a response was interrupted", metadata: ["error": "\(error)"])
            isWhole = false
        }
        await onLoop { [isWhole] in self.endStream(response, isWhole: isWhole, number: number) }
    }

    /// Handlers return on the connection's loop unless they left it by means of their own.
    private func onLoop<Value: Sendable>(_ body: @escaping @Sendable () -> Value) async -> Value {
        if loop.eventLoop.inEventLoop {
            return body()
        }
        return await withCheckedContinuation { continuation in
            loop.eventLoop.execute { continuation.resume(returning: body()) }
        }
    }

    /// From any thread.
    func answerSoon(_ reply: @escaping @Sendable () -> HTTPReply, number: UInt64) {
        if loop.eventLoop.inEventLoop {
            keepPromise(reply, number: number)
        } else {
            loop.inbox.execute { self.keepPromise(reply, number: number) }
        }
    }

    // MARK: On the event loop

    /// The request `number` is still the one to answer, and there is someone to answer.
    private func isAnswering(_ number: UInt64) -> Bool {
        phase == .responding && exchange.number == number
    }

    private func keepPromise(_ reply: () -> HTTPReply, number: UInt64) {
        // Also for a client that has left, so that its request is counted. Only a task is not begun for it.
        let reply = reply()
        if isAnswering(number) { return answer(reply, number: number) }
        if case .now(let response) = reply { report(response, isComplete: false) }
    }

    func respond(_ response: HTTPResponse, number: UInt64) {
        guard isAnswering(number) else { return report(response, isComplete: false) }
        exchange.keepsAlive = keepsAlive(after: response)
        writeWhole(response)
        report(response, isComplete: true)
        finishResponse()
    }

    /// Of a head and a body that share one buffer.
    static var smallResponseByteCountMax: Int { 1 << 10 }

    /// The response of which the head says all, or whose body is at hand.
    func writeWhole(_ response: HTTPResponse) {
        var bytes = ByteBufferAllocator().buffer(capacity: Self.smallResponseByteCountMax)
        var body: ByteBuffer?
        switch response.body {
        case .none:
            writeHead(of: response, framing: .none, to: &bytes)
        case .omitted(let byteCount):
            precondition(exchange.isHead, "only the answer to HEAD leaves its body out")
            writeHead(of: response, framing: .length(byteCount), to: &bytes)
        case .bytes(let whole):
            writeHead(of: response, framing: .length(UInt64(whole.readableBytes)), to: &bytes)
            if !exchange.isHead, response.status.allowsBody {
                body = whole
                sentBodyByteCount = UInt64(whole.readableBytes)
            }
        case .streamed, .chunked:
            preconditionFailure("streamed responses have a writer")
        }
        if let small = body, small.readableBytes <= bytes.writableBytes {
            bytes.writeImmutableBuffer(small)
            body = nil
        }
        input.write(bytes)
        if let body, body.readableBytes > 0 { input.write(body) }
        flushSoon()
    }

    /// - Returns: whether a body has to be produced.
    private func beginStream(_ response: HTTPResponse, byteCount: UInt64?, number: UInt64) -> Bool {
        guard isAnswering(number) else {
            report(response, isComplete: false)
            return false
        }
        exchange.keepsAlive = keepsAlive(after: response) && (byteCount != nil || !exchange.isHTTP10)
        let framing: HTTPResponseFraming =
            if let byteCount { .length(byteCount) } else if exchange.isHTTP10 { .close } else { .chunked }
        var head = ByteBuffer()
        writeHead(of: response, framing: framing, to: &head)
        input.write(head)
        guard !exchange.isHead, response.status.allowsBody else {
            flushSoon()
            report(response, isComplete: true)
            finishResponse()
            return false
        }
        exchange.response = .body(remaining: byteCount)
        if byteCount == nil {
            // The client is waiting for a sign of life; with a length, the first bytes take the head along.
            flushSoon()
        }
        return true
    }

    /// Writes some of a streamed body; `writer` goes on when the connection takes more, and there is room for it.
    func writeBody(
        _ bytes: ByteBuffer, number: UInt64, writer: @escaping HTTPExchange.Writer
    ) {
        guard isAnswering(number), case .body(let remaining) = exchange.response else {
            writer(.failure(.connectionClosed))
            return
        }
        let byteCount = UInt64(bytes.readableBytes)
        if let remaining {
            guard byteCount <= remaining else {
                exchange.response = .broken
                writer(.failure(.moreThanDeclared))
                return
            }
            exchange.response = .body(remaining: remaining - byteCount)
        }
        guard byteCount > 0 else {
            // In a response without a length, this says that the producer has nothing in the making.
            if remaining == nil {
                exchange.producedByteCount = 0
                countHeld()
            }
            writer(.success(exchange.pieceByteCount))
            return
        }
        precondition(exchange.writer == nil, "a response is written by one task at a time")
        let keepsPace = input.unsentByteCount == 0
        var written = bytes
        if remaining == nil, !exchange.isHTTP10 {
            written = ByteBuffer()
            written.write(chunk: bytes)
        }
        input.write(written)
        sentBodyByteCount += byteCount
        exchange.writer = writer
        exchange.pieceStart = .now()
        exchange.producedByteCount = 0
        countHeld()
        guard !isPieceFlushScheduled else { return }
        // The producer goes first: it has its next piece read while this loop sends the present one. With one that is not
        // flushed it waits, or one that never suspends would keep the loop from other connections.
        isPieceFlushScheduled = true
        loop.inbox.execute {
            self.isPieceFlushScheduled = false
            self.input.flush()
            self.resumeWriter()
        }
        resumeWriter(keepsPace: keepsPace)
    }

    /// Lets the producer make its next piece, whose room is counted from now on. One that waits holds nothing, so that all who
    /// do hold something can finish.
    ///
    /// - Parameter keepsPace: all but the last piece has left.
    func resumeWriter(keepsPace: Bool = false) {
        guard let writer = exchange.writer, isWritable || keepsPace else { return }
        // Kept memory includes one small piece. Those who wait for that memory may hold all other room.
        let hasRoom = findsRoom(for: .piece)
        guard hasRoom || exchange.keepsMemory && input.unsentByteCount == 0 else { return }
        // As much as the client takes in a moment: of who is slow, less is held.
        let isFast = hasRoom && NIODeadline.now() - exchange.pieceStart < .milliseconds(100)
        exchange.pieceByteCount = isFast ? HTTPResponsePiece.byteCountMax : HTTPResponsePiece.firstByteCountMax
        exchange.producedByteCount = exchange.pieceByteCount
        countHeld()
        exchange.writer = nil
        writer(.success(exchange.pieceByteCount))
    }

    private func endStream(_ response: HTTPResponse, isWhole: Bool, number: UInt64) {
        guard isAnswering(number) else { return report(response, isComplete: false) }
        guard isWhole, case .body(let remaining) = exchange.response, (remaining ?? 0) == 0 else {
            // The client must see a broken transfer, not a short object.
            closeNow()
            return report(response, isComplete: false)
        }
        if remaining == nil, !exchange.isHTTP10 {
            input.write(ByteBuffer(staticString: "0\r\n\r\n"))
        }
        flushSoon()
        report(response, isComplete: true)
        finishResponse()
    }

    private func finishResponse() {
        // From here on, what is left of this request's body stream and writer is stale.
        exchange.number += 1
        exchange.task = nil
        if exchange.memory != nil { exchange.memory = nil }
        exchange.response = .none
        exchange.collectedByteCount = 0
        exchange.reservedByteCount = 0
        exchange.reservation?.reader(.failure(.connectionClosed))
        exchange.reservation = nil
        exchange.producedByteCount = 0
        exchange.body?.abandonReader()
        countHeld()
        let isBodyRead = exchange.body?.isComplete ?? true
        if !exchange.keepsAlive {
            let lingers = !isBodyRead || input.heldByteCount > 0
            input.discard()
            exchange.body = nil
            closeAfterFlush(lingers: lingers)
        } else if isBodyRead {
            awaitNextHead()
        } else {
            phase = .draining
            deadline = loop.deadline(after: server.timeouts.bodyWindow)
            drainedByteCount = exchange.body?.dropBuffered() ?? 0
            receiveBody(ByteBuffer())
            readIfWanted()
        }
    }

    /// The connection can be used again after this response.
    private func keepsAlive(after response: HTTPResponse) -> Bool {
        guard exchange.keepsAlive, !response.closesConnection, !loop.isStopping, !loop.isDraining else { return false }
        guard let body = exchange.body, !body.isComplete else { return true }
        guard !body.hasFailed, !body.awaitsInterimResponse else { return false }
        guard let remaining = body.remainingByteCount else { return true }
        // As they are counted when they are dropped.
        return remaining + UInt64(body.bufferedByteCount) <= UInt64(server.limits.drainedBodyByteCountMax)
    }

    private func writeHead(of response: HTTPResponse, framing: HTTPResponseFraming, to bytes: inout ByteBuffer) {
        server.counters.countResponse(status: response.status.code)
        bytes.write(
            headOf: response, framing: framing, isHead: exchange.isHead,
            connection: exchange.keepsAlive ? (exchange.isHTTP10 ? .keepAlive : .unsaid) : .close,
            date: server.date.current())
    }
}
