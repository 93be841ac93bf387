import NIOCore

/// The request that a connection is answering, and how far its response is.
struct HTTPExchange {
    /// Counts the requests of a connection, so that a body or a writer kept beyond its request is recognised.
    var number: UInt64 = 0
    var isHead = false
    var isHTTP10 = false
    /// The client allows another request on the connection.
    var keepsAlive = false
    /// The body, when it is streamed.
    var body: HTTPStreamedBody?
    /// The task that runs the handler; `nil` between requests and while it runs for the first time.
    var task: Task<Void, Never>?
    var response = ResponseProgress.none
    /// Who waits until the connection takes more bytes.
    var writer: Writer?
    /// Not a continuation: its size is known only at run time, and so would be the place of each field of the connection.
    typealias Writer = (Result<Int, HTTPResponseWriteError>) -> Void

    /// Of the request's body, if it is collected.
    var collectedByteCount = 0
    /// Of a streamed body that its reader keeps.
    var reservedByteCount = 0
    /// Waits for room for all that its reader will keep.
    var reservation: Reservation?
    struct Reservation {
        var byteCount: Int
        var reader: (Result<Void, HTTPBodyError>) -> Void
    }
    var memory: KeptMemory?
    var keepsMemory: Bool { (memory?.byteCount ?? 0) > 0 }
    /// What the handler is making of the response and has not written.
    var producedByteCount = 0
    /// What a producer was told last of how large its next piece may be.
    var pieceByteCount = HTTPResponsePiece.firstByteCountMax
    /// When the last piece was written.
    var pieceStart = NIODeadline.uptimeNanoseconds(0)
    var heldByteCount: Int {
        collectedByteCount + reservedByteCount + producedByteCount + (body?.bufferedByteCount ?? 0)
    }

    enum ResponseProgress {
        case none
        /// The head is written, and this many bytes may follow (`nil`: any number, in chunks).
        case body(remaining: UInt64?)
        /// The handler wrote what does not fit the head: the transfer must not look complete.
        case broken
    }

    /// The connection is gone.
    consuming func abandon() {
        task?.cancel()
        // A body that has arrived whole stays readable.
        body?.fail(.connectionClosed)
        reservation?.reader(.failure(.connectionClosed))
        writer?(.failure(.connectionClosed))
    }
}

/// The bytes of a streamed body between the socket and the handler.
final class HTTPStreamedBody {
    /// Bytes that have not arrived; `nil` when only the last chunk will tell.
    private(set) var remainingByteCount: UInt64?
    private var chunks = CircularBuffer<ByteBuffer>()
    private(set) var bufferedByteCount = 0
    private var receivedByteCount: UInt64 = 0
    private(set) var isComplete = false
    private var wasPulled = false
    private var failure: HTTPBodyError?
    private var reader: CheckedContinuation<Result<ByteBuffer?, HTTPBodyError>, Never>?
    /// The client waits for `100 Continue` before it sends the body.
    var awaitsInterimResponse: Bool

    init(framing: HTTPBodyFraming, awaitsInterimResponse: Bool) {
        switch framing {
        case .length(let byteCount): remainingByteCount = byteCount
        case .chunked: remainingByteCount = nil
        }
        self.awaitsInterimResponse = awaitsInterimResponse
    }

    var hasFailed: Bool { failure != nil }
    var hasReader: Bool { reader != nil }
    /// A long body has begun to fill its handler's buffers. One that only trickles in holds too little to count.
    var fillsBuffers: Bool {
        guard !isComplete, receivedByteCount >= 32 << 10 else { return false }
        return remainingByteCount.map { receivedByteCount + $0 > 256 << 10 } ?? true
    }

    func wantsInput(limits: HTTPServerLimits) -> Bool {
        let byteCountMax = limits.streamedBodyBufferByteCountMax
        // Filling the buffers of hundreds of long uploads that wait for their turn would hold up the event loop.
        if !wasPulled, bufferedByteCount >= 16 << 10, (remainingByteCount ?? 0) > UInt64(byteCountMax) { return false }
        return !isComplete && failure == nil && !awaitsInterimResponse && bufferedByteCount < byteCountMax
    }

    func append(_ bytes: ByteBuffer) {
        pass(bytes)
        guard failure == nil else { return }
        bufferedByteCount += bytes.readableBytes
        receivedByteCount += UInt64(bytes.readableBytes)
        // A body in tiny chunks must not become as many buffers.
        if bytes.readableBytes < 1024, let last = chunks.indices.last {
            // In place: to write through the subscript would copy the buffer each time.
            _ = chunks.modify(last) { $0.writeImmutableBuffer(bytes) }
        } else if bytes.storageCapacity > 4 * bytes.readableBytes {
            // Only these bytes are counted, so they must not keep the socket's whole buffer in memory.
            var copy = ByteBuffer()
            copy.writeImmutableBuffer(bytes)
            chunks.append(copy)
        } else {
            chunks.append(bytes)
        }
    }

    /// The bytes have arrived, and no handler wants them.
    func pass(_ bytes: ByteBuffer) {
        if let remainingByteCount {
            self.remainingByteCount = remainingByteCount - min(remainingByteCount, UInt64(bytes.readableBytes))
        }
    }

    /// The body has arrived whole.
    func finish() {
        guard failure == nil else { return }
        isComplete = true
    }

    /// - Returns: how many bytes there were.
    func dropBuffered() -> Int {
        defer {
            bufferedByteCount = 0
            chunks.removeAll()
        }
        return bufferedByteCount
    }

    /// Hands the next bytes to `reader`, now or when they arrive.
    func pull(_ reader: CheckedContinuation<Result<ByteBuffer?, HTTPBodyError>, Never>, limits: HTTPServerLimits) {
        precondition(self.reader == nil, "a body is pulled by one task at a time")
        self.reader = reader
        wasPulled = true
        wakeReader(limits: limits)
    }

    func wakeReader(limits: HTTPServerLimits) {
        guard let reader else { return }
        if let chunk = takeChunk(byteCountMax: limits.streamedBodyChunkByteCountMax) {
            self.reader = nil
            reader.resume(returning: .success(chunk))
        } else if isComplete {
            self.reader = nil
            reader.resume(returning: .success(nil))
        } else if let failure {
            self.reader = nil
            reader.resume(returning: .failure(failure))
        }
    }

    /// The response is complete: a handler that still pulls gets no more.
    func abandonReader() {
        reader?.resume(returning: .failure(.connectionClosed))
        reader = nil
    }

    /// The body breaks off. What was received before is still handed out.
    func fail(_ error: HTTPBodyError) {
        guard !isComplete, failure == nil else { return }
        failure = error
        guard bufferedByteCount == 0, let reader else { return }
        self.reader = nil
        reader.resume(returning: .failure(error))
    }

    /// Joins only short pieces. Copying a longer one would cost more than handing it on by itself.
    private func takeChunk(byteCountMax: Int) -> ByteBuffer? {
        guard var chunk = chunks.popFirst() else { return nil }
        if let next = chunks.first, chunk.readableBytes + next.readableBytes <= byteCountMax {
            // One allocation and one copy for all that is joined.
            let byteCount = min(bufferedByteCount, byteCountMax)
            var joined = ByteBufferAllocator().buffer(capacity: byteCount)
            joined.writeImmutableBuffer(chunk)
            chunk = joined
        }
        while let next = chunks.first, chunk.readableBytes + next.readableBytes <= byteCountMax {
            chunk.writeImmutableBuffer(next)
            chunks.removeFirst()
        }
        bufferedByteCount -= chunk.readableBytes
        return chunk
    }
}

/// How much has come, or left, since when: for the least rate.
struct HTTPByteWindow {
    var start = NIODeadline.uptimeNanoseconds(0)
    var byteCount = 0
}
