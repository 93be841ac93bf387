import Fairness
import NIOCore
import RequestLog

/// The body of one request, for its handler. May be pulled from any executor; without a hop on the connection's own.
struct HTTPConnectionBody: HTTPBodyStream {
    let connection: HTTPConnection
    let exchangeNumber: UInt64

    func next() async throws(HTTPBodyError) -> ByteBuffer? {
        let waiting = Phase.body.enter()
        let pulled: Result<ByteBuffer?, HTTPBodyError> = await withCheckedContinuation { reader in
            connection.onLoop { connection.pullBody(number: exchangeNumber, reader: reader) }
        }
        waiting.end()
        let bytes = try pulled.get()
        let memory = await withCheckedContinuation { (caller: CheckedContinuation<KeptMemory?, Never>) in
            connection.onLoop { caller.resume(returning: connection.memoryForBody(number: exchangeNumber)) }
        }
        if await memory?.reserve(KeptMemory.transferByteCount) == false { throw .connectionClosed }
        return bytes
    }

    func reserve(_ byteCount: Int) async throws(HTTPBodyError) {
        let waiting = Phase.share.enter()
        defer { waiting.end() }
        try await withCheckedContinuation { reader in
            connection.onLoop { connection.reserve(byteCount, number: exchangeNumber, reader: reader) }
        }.get()
    }
}

/// Writes the body of one response, for its handler.
struct HTTPConnectionWriter: HTTPResponseWriter {
    let connection: HTTPConnection
    let exchangeNumber: UInt64

    func write(_ bytes: consuming ByteBuffer) async throws -> Int {
        // A writer that waits for room must not keep the piece, which is no longer counted once it has left.
        var piece: ByteBuffer? = consume bytes
        let waiting = Phase.sending.enter()
        defer { waiting.end() }
        return try await withCheckedContinuation { writer in
            let bytes = piece.take() ?? ByteBuffer()
            connection.onLoop { connection.writeBody(bytes, number: exchangeNumber) { writer.resume(returning: $0) } }
        }.get()
    }
}

/// Why a streamed response cannot go on.
package enum HTTPResponseWriteError: Error, Sendable, Equatable {
    case connectionClosed
    /// More bytes than the response's declared length.
    case moreThanDeclared
}

extension HTTPConnection {
    /// At once where the caller is on the connection's event loop.
    fileprivate func onLoop(_ body: @escaping @Sendable () -> Void) {
        if loop.eventLoop.inEventLoop { body() } else { loop.eventLoop.execute(body) }
    }

    /// Tells the client to send its body.
    func writeInterimResponse() {
        server.counters.countResponse(status: 100)
        input.write(ByteBuffer(staticString: "HTTP/1.1 100 Continue\r\n\r\n"))
        flushSoon()
    }

    /// Hands the next bytes of the body to `reader`, and lets the client send more where there is room for it.
    func pullBody(number: UInt64, reader: CheckedContinuation<Result<ByteBuffer?, HTTPBodyError>, Never>) {
        guard exchange.number == number, exchange.body != nil else {
            reader.resume(returning: .failure(.connectionClosed))
            return
        }
        let wantedInput = exchange.body?.wantsInput(limits: server.limits) ?? false
        if exchange.body?.awaitsInterimResponse == true {
            exchange.body?.awaitsInterimResponse = false
            writeInterimResponse()
        }
        exchange.body?.pull(reader, limits: server.limits)
        countHeld()
        if !wantedInput {
            bodyWindow = HTTPByteWindow(start: loop.now, byteCount: 0)
        }
        readIfWanted()
    }

    /// Nil: the handler needs no room to take more of the body.
    fileprivate func memoryForBody(number: UInt64) -> KeptMemory? {
        guard exchange.number == number, exchange.reservedByteCount == 0, exchange.body?.fillsBuffers == true else {
            return nil
        }
        return keptMemory()
    }

    /// All at once: readers that had some room and waited for more would wait for one another.
    func reserve(_ byteCount: Int, number: UInt64, reader: CheckedContinuation<Result<Void, HTTPBodyError>, Never>) {
        guard exchange.number == number, exchange.body != nil else {
            reader.resume(returning: .failure(.connectionClosed))
            return
        }
        precondition(exchange.reservation == nil && exchange.reservedByteCount == 0, "a body is reserved for once")
        exchange.reservation = HTTPExchange.Reservation(byteCount: byteCount) { reader.resume(returning: $0) }
        grantReservation()
    }

    func grantReservation() {
        // A request that has entered its account's share holds room already, and must not wait for more.
        guard let reservation = exchange.reservation, payer == .account || findsRoom(for: .request) else { return }
        if payer == .waiting { charge(.account) }
        exchange.reservation = nil
        exchange.reservedByteCount += reservation.byteCount
        countHeld()
        reservation.reader(.success(()))
    }
}
