import Fairness
import HTTP1Server
import Logging
import NIOCore
import RequestLog

extension GRPCConnection {
    private static let headers = [HTTP2Field(":status", "200"), HTTP2Field("content-type", "application/grpc")]
    private static let trailers = [HTTP2Field("grpc-status", "0")]

    // MARK: Handlers

    /// The only message is here.
    func start(_ call: GRPCCall, with message: ByteBuffer) {
        guard unsentByteCount <= server.limits.unsentByteCountMaxPerConnection else {
            end(call, GRPCStatus(.resourceExhausted, "The client is not reading its responses."))
            return
        }
        if let deadline = call.context.deadline, deadline <= .now() {
            end(call, .deadlineExceeded)
            return
        }
        var fieldCount = 0
        if let refusal = call.method?.shape?.refusal(of: message, counting: &fieldCount) { return end(call, refusal) }
        let decodedByteCount = GRPCCall.decodedByteCount(of: message, fieldCount: fieldCount)
        switch call.method?.handler {
        case .unary(let reply):
            call.phase = .running
            let byteCount = decodedByteCount + (call.method?.answerByteCount?(message) ?? 0)
            guard call.share.buffers.takeAtOnce(byteCount) else {
                return enqueue(call, for: byteCount) { self.answer(call, reply(message, call.context)) }
            }
            call.adopt(byteCount)
            answer(call, reply(message, call.context))
        case .serverStream(let respond):
            guard admit(call, adding: decodedByteCount) else { return }
            run(call) { try await respond(message, $0.context, $1) }
        case .stream, nil: preconditionFailure("the handler takes one message")
        }
    }

    private func answer(_ call: GRPCCall, _ reply: GRPCReply<GRPCEncodedMessage>) {
        switch reply {
        case .now(let message): respond(to: call, message)
        case .failed(let status): end(call, status)
        case .promised(let promise):
            handlerBegins(call)
            promise(
                GRPCReplyPromise { reply in
                    self.onLoop {
                        self.handlerEnds(call)
                        // Also for a client that has left, as its request may have been done. Only a task is not begun for it.
                        let reply = reply()
                        if call.phase == .running { self.answer(call, reply) }
                    }
                })
            watchDeadline(of: call)
        case .later(let produce):
            run(call) { call, stream in
                let message = try await produce()
                stream.connection.onLoop { stream.connection.respond(to: call, message) }
            }
        }
    }

    /// Has a task answer the call, which ends well when `body` returns.
    func run(_ call: GRPCCall, _ body: @escaping @Sendable (GRPCCall, GRPCStream) async throws -> Void) {
        call.phase = .running
        handlerBegins(call)
        let memory = KeptMemory(in: call.share)
        call.memory = memory
        // Immediate: a handler that need not wait answers without a turn of the event loop.
        let task = Task.immediate(executorPreference: loop.executor) {
            var failure: (any Error)?
            do {
                try await KeptMemory.current.withValue(memory) {
                    try await call.context.notes.clock.run { () async throws in
                        try await body(call, GRPCStream(connection: self, call: call))
                    }
                }
            } catch {
                failure = error
            }
            self.onLoop { [failure] in
                self.handlerEnds(call)
                guard call.phase == .running else { return }
                let status = failure.map { GRPCStatus(thrown: $0) }
                if let failure, status?.code == .unknown, status?.cause == nil {
                    self.loop.logger.error("a handler failed", metadata: ["error": "\(failure)"])
                }
                self.end(call, status)
            }
        }
        guard call.isHandlerAtWork else { return }
        call.task = task
        if call.phase == .ended { task.cancel() }
        watchDeadline(of: call)
    }

    func handlerBegins(_ call: GRPCCall) {
        call.isHandlerAtWork = true
    }

    func handlerEnds(_ call: GRPCCall) {
        guard call.isHandlerAtWork else { return }
        call.isHandlerAtWork = false
        call.task = nil
        if !call.isStreamOpen {
            strayHandlerCount -= 1
            retire(call)
        }
    }

    // MARK: Responses

    private func withID(of call: GRPCCall, _ fields: [HTTP2Field]) -> [HTTP2Field] {
        fields + [HTTP2Field("x-amz-request-id", call.context.notes.id, repeats: false)]
    }

    private func addLevel(of call: GRPCCall, to trailers: inout [HTTP2Field]) {
        guard let level = call.context.notes.withFacts({ $0.level }) else { return }
        trailers.append(HTTP2Field("x-rustfs-consistency", level.answer()))
    }

    /// The last headers follow the call's messages.
    private func send(trailers: [HTTP2Field], of call: GRPCCall) {
        if call.unsentByteCount == 0 { session.send(trailers, isLast: true, on: call.id) } else { call.trailers = trailers }
        flushSoon()
    }

    private func respond(to call: GRPCCall, _ message: GRPCEncodedMessage) {
        guard call.phase == .running else { return }
        call.phase = .ended
        server.counters.countCall(.ok)
        call.outcome.answer(nil)
        call.answerByteCount = message.bytes.readableBytes
        session.send(Self.headers, isLast: false, on: call.id)
        queue(message, of: call)
        // HPACK has to encode each id anew, which is wasted on one that appears in no log.
        var trailers = call.context.notes.isRecorded ? withID(of: call, Self.trailers) : Self.trailers
        addLevel(of: call, to: &trailers)
        send(trailers: trailers, of: call)
    }

    /// Writes the last headers, unless they are written.
    /// - Parameter status: nil: the call ended well.
    func end(_ call: GRPCCall, _ status: GRPCStatus?) {
        guard call.phase != .ended else { return }
        call.phase = .ended
        server.counters.countCall(status?.code ?? .ok)
        call.outcome.answer(status)
        if let status { call.method?.onFailure?(status, call.context) }
        var trailers = status?.trailers ?? Self.trailers
        if status == nil || status?.code == .notFound { addLevel(of: call, to: &trailers) }
        if !call.hasHeaders {
            if status == nil {
                session.send(Self.headers, isLast: false, on: call.id)
            } else {
                if status?.code == .unimplemented { trailers.append(HTTP2Field("grpc-accept-encoding", "identity")) }
                trailers = Self.headers + trailers
            }
        }
        send(trailers: withID(of: call, trailers), of: call)
        call.stopWaiting()
        call.task?.cancel()
    }

    func refuse(_ call: GRPCCall, _ refusal: GRPCRequestHead.Refusal) {
        switch refusal {
        case .badTimeout: end(call, GRPCStatus(.internal, "grpc-timeout must be 1 to 8 digits and a unit."))
        case .notPOST, .notGRPC:
            let status = refusal == .notPOST ? 405 : 415
            call.phase = .ended
            server.counters.countCall(.unknown)
            (call.outcome.httpStatus, call.outcome.error) = (status, "NotGRPC")
            send(trailers: withID(of: call, [HTTP2Field(":status", "\(status)")]), of: call)
        }
    }

    /// The stream is closed: nobody waits for the call any more, if it is not answered.
    func streamClosed(_ id: StreamID) {
        guard let call = calls.removeValue(forKey: id) else { return }
        call.isStreamOpen = false
        call.outcome.sentByteCount -= call.unsentByteCount
        call.outcome.isBrokenOff = call.phase != .ended || call.unsentByteCount > 0
        if let answered = call.outcome.answered, !call.isHandlerAtWork { call.context.notes.waited(.sending, since: answered) }
        if call.unsentByteCount > 0 {
            unsentByteCount -= call.unsentByteCount
            (call.unsentByteCount, call.output, call.laterOutput) = (0, ByteBuffer(), ByteBuffer())
        }
        if call.phase != .ended {
            call.phase = .ended
            server.counters.countCall(.cancelled)
            call.stopWaiting()
            call.task?.cancel()
        }
        if call.isHandlerAtWork { strayHandlerCount += 1 } else { retire(call) }
        if calls.isEmpty { fallSilent() }
    }

    // MARK: Streamed responses

    /// - Returns: nil when the writer is to wait (`awaitRoom`).
    func write(_ message: GRPCEncodedMessage, to call: GRPCCall) -> Result<Void, GRPCStatus>? {
        guard call.phase == .running else { return .failure(.cancelled) }
        if !call.hasHeaders {
            call.hasHeaders = true
            // The client of a streamed response may leave before the trailers.
            session.send(withID(of: call, Self.headers), isLast: false, on: call.id)
        }
        queue(message, of: call)
        flushSoon()
        return call.mayWrite(below: server.limits.streamUnsentByteCountMax) ? .success(()) : nil
    }

    /// - Parameter message: to be written before.
    func awaitRoom(for call: GRPCCall, after message: GRPCEncodedMessage?, _ writer: GRPCStream.Writer) {
        if let message, let result = write(message, to: call) {
            writer.resume(returning: result)
        } else if call.phase != .running {
            writer.resume(returning: .failure(.cancelled))
        } else if call.unsentByteCount == 0 {
            writer.resume(returning: .success(()))
        } else {
            precondition(call.writer == nil, "a stream is written by one task at a time")
            call.writer = writer
        }
    }

    // MARK: Messages on their way out

    private func queue(_ message: GRPCEncodedMessage, of call: GRPCCall) {
        let byteCount = message.bytes.readableBytes
        if call.unsentByteCount == 0 {
            call.lastSent = loop.now
            session.sendData(on: call.id)
        }
        if call.laterOutput.readableBytes == 0 {
            call.laterOutput = message.bytes
        } else {
            call.laterOutput.writeImmutableBuffer(message.bytes)
        }
        call.outcome.sentByteCount += byteCount
        call.unsentByteCount += byteCount
        unsentByteCount += byteCount
    }

    func takeData(of id: StreamID, byteCountMax: Int) -> (bytes: ByteBuffer, isLast: Bool) {
        guard let call = calls[id] else { return (ByteBuffer(), true) }
        if call.output.readableBytes == 0 {
            call.output = exchange(&call.laterOutput, with: ByteBuffer())
            if call.hasHeaders { call.answerByteCount = call.output.readableBytes }
        }
        let bytes: ByteBuffer
        if call.output.readableBytes > byteCountMax, let part = call.output.readSlice(length: byteCountMax) {
            bytes = part
        } else {
            bytes = exchange(&call.output, with: ByteBuffer())
            if call.hasHeaders { call.answerByteCount = 0 }
        }
        call.unsentByteCount -= bytes.readableBytes
        unsentByteCount -= bytes.readableBytes
        call.lastSent = loop.now
        if let writer = call.writer, call.mayWrite(below: server.limits.streamUnsentByteCountMax / 2) {
            call.writer = nil
            server.resume(writer)
        }
        guard call.unsentByteCount == 0 else { return (bytes, false) }
        if let trailers = call.trailers.take() { session.send(trailers, isLast: true, on: id) }
        return (bytes, true)
    }

    // MARK: Deadlines

    /// One timer for all calls: most are answered long before.
    func watchDeadline(of call: GRPCCall) {
        guard let deadline = call.context.deadline, call.phase == .running else { return }
        if let callTimer {
            guard deadline < callTimer.deadline else { return }
            callTimer.task.cancel()
        }
        setCallTimer(deadline)
    }

    private func setCallTimer(_ deadline: NIODeadline) {
        callTimer = (deadline, loop.eventLoop.scheduleTask(deadline: deadline) { self.checkDeadlines() })
    }

    private func checkDeadlines() {
        callTimer = nil
        let now = NIODeadline.now()
        var next: NIODeadline?
        for call in Array(calls.values) where call.phase != .ended {
            guard let deadline = call.context.deadline else { continue }
            if deadline <= now { end(call, .deadlineExceeded) } else { next = min(next ?? deadline, deadline) }
        }
        // A pause, so that many deadlines do not take more time than their calls.
        if let next { setCallTimer(max(next, now + .milliseconds(1))) }
    }
}

extension GRPCStatus {
    static let deadlineExceeded = GRPCStatus(.deadlineExceeded, "The call's deadline has passed.")
}
