import HTTP1Server
import NIOCore
import RequestLog
package import SwiftProtobuf

/// The messages of a client, read as they are wanted: what is not read is not sent beyond `streamWindowByteCount`. Used by one task
/// at a time.
package struct GRPCRequestReader<Request: Message>: Sendable {
    let stream: GRPCStream
    /// Sees each message before the handler does.
    package var inspect: (@Sendable (Request) -> Void)?

    /// - Returns: nil when the client has sent its last one.
    package func next() async throws(GRPCStatus) -> Request? {
        guard let bytes = try await stream.next() else { return nil }
        return try decode(bytes).message
    }

    /// Like `next`, for a message that the handler keeps while it reads others.
    package func nextToKeep() async throws(GRPCStatus) -> Request? {
        guard let bytes = try await stream.next() else { return nil }
        let (message, fieldCount) = try decode(bytes)
        let byteCount = GRPCCall.decodedByteCount(of: bytes, fieldCount: fieldCount)
        // More would overdraw the smallest pool so far that other accounts find no room.
        guard byteCount <= 7 << 20 else { throw GRPCStatus(.invalidArgument, "The first message is too large.") }
        try await keep(byteCount)
        return message
    }

    /// Counts what the handler makes of its messages, until the call ends. Several such amounts count as the largest of them.
    /// - Throws: CANCELLED if the account has no room. The client has then been told.
    package func keep(_ byteCount: Int) async throws(GRPCStatus) { try await stream.keep(byteCount) }

    /// The next message if it has already arrived, for handlers that work in batches. After nil, go on with `next`.
    package func nextAtHand() throws(GRPCStatus) -> Request? {
        guard stream.isInLoop, let bytes = try stream.connection.nextMessage(of: stream.call)?.get() else { return nil }
        return try decode(bytes).message
    }

    private func decode(_ bytes: ByteBuffer) throws(GRPCStatus) -> (message: Request, fieldCount: Int) {
        var fieldCount = 0
        if let refusal = stream.call.method?.shape?.refusal(of: bytes, counting: &fieldCount) { throw refusal }
        // Handlers may still have a message after its room has been given back.
        let isLong = bytes.readableBytes > stream.connection.server.limits.streamWindowByteCount
        let message = try Request(decoding: bytes, droppingUnknownFields: isLong)
        inspect?(message)
        return (message, fieldCount)
    }
}

/// Writes messages to a client. Used by one task at a time.
package struct GRPCResponseWriter<Response: Message>: Sendable {
    let stream: GRPCStream
    /// Asked before each message. If it returns a status, `write` throws that instead.
    package var refusal: @Sendable () async -> GRPCStatus? = { nil }

    /// Suspends while too much waits for the client to read it.
    /// - Throws: CANCELLED when the call is over.
    package func write(_ message: Response) async throws(GRPCStatus) {
        try await write(try GRPCEncodedMessage(message))
    }

    package func write(_ message: GRPCEncodedMessage) async throws(GRPCStatus) {
        if let status = await refusal() { throw status }
        try await stream.write(message)
    }

    /// Like `GRPCRequestReader.keep`.
    package func keep(_ byteCount: Int) async throws(GRPCStatus) { try await stream.keep(byteCount) }
}

/// A call as its task sees it. May be used from any executor; without a hop on the connection's own.
struct GRPCStream: Sendable {
    typealias Reader = CheckedContinuation<Result<ByteBuffer?, GRPCStatus>, Never>
    typealias Writer = CheckedContinuation<Result<Void, GRPCStatus>, Never>

    let connection: GRPCConnection
    let call: GRPCCall

    fileprivate var isInLoop: Bool { connection.loop.eventLoop.inEventLoop }

    func next() async throws(GRPCStatus) -> ByteBuffer? {
        if isInLoop, let result = connection.nextMessage(of: call) { return try result.get() }
        let wait = Phase.body.enter()
        defer { wait.end() }
        return try await withTaskCancellationHandler {
            await withCheckedContinuation { reader in
                connection.onLoop { connection.read(call, reader) }
                if Task.isCancelled { stopWaiting(\.reader) }
            }
        } onCancel: {
            stopWaiting(\.reader)
        }.get()
    }

    func write(_ message: GRPCEncodedMessage) async throws(GRPCStatus) {
        var unwritten: GRPCEncodedMessage? = message
        if isInLoop {
            if let result = connection.write(message, to: call) { return try result.get() }
            unwritten = nil
        }
        let wait = Phase.sending.enter()
        defer { wait.end() }
        try await withTaskCancellationHandler {
            await withCheckedContinuation { [unwritten] writer in
                connection.onLoop { connection.awaitRoom(for: call, after: unwritten, writer) }
                if Task.isCancelled { stopWaiting(\.writer) }
            }
        } onCancel: {
            stopWaiting(\.writer)
        }.get()
    }

    func keep(_ byteCount: Int) async throws(GRPCStatus) {
        guard byteCount > GRPCCall.overheadByteCount else { return }
        let isAdmitted = await withCheckedContinuation { (caller: CheckedContinuation<Bool, Never>) in
            connection.onLoop { caller.resume(returning: connection.admit(call, keeping: byteCount)) }
        }
        guard isAdmitted else { throw .cancelled }
    }

    /// The task has been cancelled, perhaps by another one of the same call, which goes on.
    private func stopWaiting<Value>(
        _ waiting: any ReferenceWritableKeyPath<GRPCCall, CheckedContinuation<Result<Value, GRPCStatus>, Never>?> & Sendable
    ) {
        connection.onLoop {
            call[keyPath: waiting]?.resume(returning: .failure(.cancelled))
            call[keyPath: waiting] = nil
        }
    }
}
