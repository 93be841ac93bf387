import HTTP1Server
import NIOCore
import NIOHTTP2
import RequestLog

extension GRPCConnection {
    /// The connection's own window is always open: what its streams may send bounds it.
    static let windowByteCount = 1 << 20

    func receive(_ frame: HTTP2Frame.FramePayload.Headers, on id: HTTP2StreamID) {
        if let call = calls[id] {
            // Trailers, which mean nothing.
            if frame.endStream { receive(ByteBuffer(), isLast: true, for: call) }
            return
        }
        guard calls.count + strayHandlerCount < server.limits.callCountMaxPerConnection, !hasHeardFarewell else {
            // The client may try again: nothing has been done.
            write(.rstStream(.refusedStream), on: id)
            return recordRefusedStream(frame.headers)
        }
        if calls.isEmpty { place.speak() }
        lastCallID = id
        let head = Result { () throws(GRPCRequestHead.Refusal) in try GRPCRequestHead(frame.headers) }
        var (method, deadline): (GRPCMethod?, NIODeadline?)
        if case .success(let head) = head {
            method = server.methods[head.path]
            deadline = head.timeout.map { .now() + $0 }
        }
        let context = makeContext(frame.headers, deadline: deadline)
        let (share, isAssigned) = self.share(for: method, context)
        let call = GRPCCall(
            id: id, method: method, context: context, share: share, start: loop.now,
            messageByteCountMax: server.limits.messageByteCountMax)
        calls[id] = call
        call.hasInputEnded = frame.endStream
        if case .failure(let refusal) = head {
            refuse(call, refusal)
            return
        }
        guard isAssigned else { return refuse(call, beyondShareOf: "connections") }
        guard admit(call, adding: GRPCCall.overheadByteCount + 256 * max(0, frame.headers.count - 24)) else { return }
        if case .success(let head) = head, let cluster = head.cluster, let refusal = method?.checkCluster?(cluster, context) {
            return end(call, refusal)
        }
        switch method?.handler {
        case nil: end(call, GRPCStatus(.unimplemented, "The server has no such method."))
        case .stream(let respond): run(call) { try await respond($0.context, $1) }
        case .unary, .serverStream: if frame.endStream { receiveOnlyMessage(of: call) }
        }
    }

    func receive(_ bytes: ByteBuffer, isLast: Bool, for call: GRPCCall) {
        call.hasInputEnded = call.hasInputEnded || isLast
        call.outcome.receivedByteCount += bytes.readableBytes
        guard admit(call, receiving: bytes) else { return }
        let hasRoom = call.hasRoomForNext
        switch call.phase {
        case .receiving:
            if bytes.readableBytes > 0 { call.input.feed(bytes, hasRoom: hasRoom) }
            receiveOnlyMessage(of: call)
        case .running:
            if bytes.readableBytes > 0 {
                call.input.feed(bytes, hasRoom: hasRoom)
                call.start = loop.now
            }
            guard let reader = call.reader, let result = nextMessage(of: call) else { return }
            call.reader = nil
            reader.resume(returning: result)
        case .ended: break
        }
    }

    /// Starts the handler that takes one message, when that has come and the client has said that it is the only one.
    private func receiveOnlyMessage(of call: GRPCCall) {
        do throws(GRPCStatus) {
            if call.message == nil { call.message = try call.nextMessage() }
            guard call.message == nil || call.input.unreadByteCount == 0 else {
                throw GRPCStatus(.unimplemented, "The method accepts only one message.")
            }
            guard call.hasInputEnded else { return }
            guard let message = call.message else {
                let isCut = call.input.unreadByteCount > 0
                throw isCut ? .cutMessage : GRPCStatus(.unimplemented, "The method requires a message, but none was sent.")
            }
            call.message = nil
            call.context.notes.waited(.body, since: call.context.notes.begin)
            start(call, with: message)
        } catch {
            end(call, error)
        }
    }

    // MARK: Streams of messages

    /// - Returns: nil when it has not come.
    func nextMessage(of call: GRPCCall) -> Result<ByteBuffer?, GRPCStatus>? {
        guard call.phase == .running else { return .failure(.cancelled) }
        // The handler is done with the one before.
        release(call.readByteCount, of: call)
        do throws(GRPCStatus) {
            if let message = try call.nextMessage() {
                call.readByteCount = call.reservedByteCount
                refillWindow(of: call)
                return .success(message)
            }
            guard call.hasInputEnded else {
                refillWindow(of: call)
                return nil
            }
            guard call.input.unreadByteCount == 0 else { throw .cutMessage }
            return .success(nil)
        } catch {
            return .failure(error)
        }
    }

    func read(_ call: GRPCCall, _ reader: GRPCStream.Reader) {
        if let result = nextMessage(of: call) {
            reader.resume(returning: result)
        } else {
            precondition(call.reader == nil, "a stream is read by one task at a time")
            call.reader = reader
        }
    }

    // MARK: Windows

    /// Catches up when the socket takes more. Until then no window is refilled, because `NIOHTTP2Handler` would queue the update and go
    /// on reporting the old size. It also fails a queued update if the client has ended the stream meanwhile.
    func refillWindows() {
        if let byteCount = lowWindowByteCount.take() { refillWindow(from: byteCount) }
        for call in calls.values { refillWindow(of: call) }
    }

    func refillWindow(from byteCount: Int) {
        guard byteCount <= Self.windowByteCount / 2, phase != .closed else { return }
        guard unwritableSince == nil else {
            lowWindowByteCount = byteCount
            return
        }
        write(.windowUpdate(windowSizeIncrement: Self.windowByteCount - byteCount))
        flushSoon()
    }

    /// Lets the client send more of a stream when half of what it may is used up, and all of a message that has begun.
    func refillWindow(of call: GRPCCall) {
        guard let window = call.inputWindow, !call.hasInputEnded, call.phase != .ended, unwritableSince == nil else { return }
        let streamWindow = server.limits.streamWindowByteCount
        let messageByteCount = call.input.nextByteCount ?? 0
        // It is refused when it is read.
        guard messageByteCount <= server.limits.messageByteCountMax + GRPCMessageDecoder.prefixByteCount else { return }
        let pendingByteCount = call.input.unreadByteCount + window
        if isAwaitingRoom(call) {
            guard findsRoom(for: messageByteCount, of: call) else { return }
            call.reservedByteCount += messageByteCount
            reservedByteCount += messageByteCount
        }
        let missing = max(streamWindow, messageByteCount) - pendingByteCount
        guard missing >= streamWindow / 2 || pendingByteCount < messageByteCount else { return }
        call.inputWindow = window + missing
        write(.windowUpdate(windowSizeIncrement: missing), on: call.id)
        flushSoon()
    }

    /// A message has begun that is longer than the stream's window, and has no room yet.
    func isAwaitingRoom(_ call: GRPCCall) -> Bool {
        !call.hasRoomForNext && call.input.nextByteCount ?? 0 > server.limits.streamWindowByteCount
    }

    /// Gives back the room of the handler's message, or all of the call's.
    func release(_ byteCount: Int, of call: GRPCCall) {
        guard byteCount > 0 else { return }
        reservedByteCount -= byteCount
        call.reservedByteCount -= byteCount
        call.readByteCount = 0
    }
}

extension GRPCStatus {
    fileprivate static let cutMessage = GRPCStatus(.internal, "The stream ended in the middle of a message.")
}
