import Fairness
import HTTP1Server
import Logging
import NIOCore
import NIOHPACK
import NIOHTTP2
import RequestLog

extension GRPCConnection {
    private static let headers: HPACKHeaders = [":status": "200", "content-type": "application/grpc"]
    private static let trailers: HPACKHeaders = ["grpc-status": "0"]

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

    private func withID(of call: GRPCCall, _ fields: HPACKHeaders) -> HPACKHeaders {
        var fields = fields
        fields.add(name: RequestNotes.idHeader, value: call.context.notes.id, indexing: .nonIndexable)
        return fields
    }

    private func addLevel(of call: GRPCCall, to trailers: inout HPACKHeaders) {
        guard let level = call.context.notes.withFacts({ $0.level }) else { return }
        trailers.add(name: AnsweredLevel.header, value: level.answer(), indexing: .nonIndexable)
    }

    private func writeHeaders(of call: GRPCCall) {
        // The client of a streamed response may leave before the trailers.
        write(.headers(.init(headers: call.hasHeaders ? withID(of: call, Self.headers) : Self.headers)), on: call.id)
        // When the socket takes more, `NIOHTTP2Handler` lets DATA overtake queued headers that have not been flushed.
        if unwritableSince != nil { context?.flush() }
    }

    private func respond(to call: GRPCCall, _ message: GRPCEncodedMessage) {
        guard call.phase == .running else { return }
        call.phase = .ended
        server.counters.countCall(.ok)
        call.outcome.answer(nil)
        call.answerByteCount = message.bytes.readableBytes
        count(message, unsentOf: call)
        writeHeaders(of: call)
        write(.data(.init(data: .byteBuffer(message.bytes))), on: call.id)
        // HPACK has to encode each id anew, which is wasted on one that appears in no log.
        var trailers = call.context.notes.isRecorded ? withID(of: call, Self.trailers) : Self.trailers
        addLevel(of: call, to: &trailers)
        write(.headers(.init(headers: trailers, endStream: true)), on: call.id)
        flushSoon()
    }

    /// Writes the last headers, unless they are written.
    /// - Parameter status: nil: the call ended well.
    func end(_ call: GRPCCall, _ status: GRPCStatus?) {
        guard call.phase != .ended else { return }
        writeOutput(of: call)
        call.phase = .ended
        server.counters.countCall(status?.code ?? .ok)
        call.outcome.answer(status)
        if let status { call.method?.onFailure?(status, call.context) }
        var trailers = status?.trailers ?? Self.trailers
        if status == nil || status?.code == .notFound { addLevel(of: call, to: &trailers) }
        if !call.hasHeaders {
            if status == nil {
                writeHeaders(of: call)
            } else {
                if status?.code == .unimplemented { trailers.add(name: "grpc-accept-encoding", value: "identity") }
                let own = trailers
                trailers = Self.headers
                trailers.add(contentsOf: own)
            }
        }
        write(.headers(.init(headers: withID(of: call, trailers), endStream: true)), on: call.id)
        flushSoon()
        call.stopWaiting()
        call.task?.cancel()
    }

    func refuse(_ call: GRPCCall, _ refusal: GRPCRequestHead.Refusal) {
        switch refusal {
        case .grpc(let status): end(call, status)
        case .http(let status):
            call.phase = .ended
            server.counters.countCall(.unknown)
            (call.outcome.httpStatus, call.outcome.error) = (Int(status) ?? 400, "NotGRPC")
            write(.headers(.init(headers: withID(of: call, [":status": status]), endStream: true)), on: call.id)
            flushSoon()
        }
    }

    /// The stream is closed: nobody waits for the call any more, if it is not answered.
    func streamClosed(_ id: HTTP2StreamID) {
        guard let call = calls.removeValue(forKey: id) else { return }
        call.isStreamOpen = false
        call.outcome.sentByteCount -= call.unsentByteCount
        call.outcome.isBrokenOff = call.phase != .ended || call.unsentByteCount > 0
        if let answered = call.outcome.answered, !call.isHandlerAtWork { call.context.notes.waited(.sending, since: answered) }
        unsentByteCount -= call.unsentByteCount
        call.unsentByteCount = 0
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
        count(message, unsentOf: call)
        if call.output.readableBytes == 0 {
            call.output = message.bytes
            callsWithOutput.append(call)
        } else {
            call.output.writeImmutableBuffer(message.bytes)
        }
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

    /// Messages that were written in one turn of the loop, in one frame.
    func writeOutput(of call: GRPCCall) {
        guard call.output.readableBytes > 0, call.phase == .running else { return }
        if !call.hasHeaders {
            call.hasHeaders = true
            writeHeaders(of: call)
        }
        call.answerByteCount = max(call.answerByteCount, call.output.readableBytes)
        write(.data(.init(data: .byteBuffer(exchange(&call.output, with: ByteBuffer())))), on: call.id)
    }

    private func count(_ message: GRPCEncodedMessage, unsentOf call: GRPCCall) {
        if call.unsentByteCount == 0 { call.lastSent = loop.now }
        call.outcome.sentByteCount += message.bytes.readableBytes
        call.unsentByteCount += message.bytes.readableBytes
        unsentByteCount += message.bytes.readableBytes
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
