package import Authorization
package import Fairness
package import HTTP1Server
package import MetadataState
package import NIOCore
package import SharedOperations
import Synchronization

/// A body that is decoded and verified while it is read.
///
/// The caller gets each piece at once and unshared copies are never made: hashing goes on beside the caller's own work, on the
/// hashing threads. What has been handed out is therefore *not yet* verified; only the `nil` at the end says that it is.
package final class VerifiedBodyStream: S3BodyStream {
    package let declaredByteCount: UInt64?
    private let source: any HTTPBodyStream
    private let hasher: UploadHasher
    private let state: Mutex<State?>
    private let result = Mutex<S3BodyDigests?>(nil)

    /// One read from the socket.
    private static let pieceByteCountMax = 128 << 10

    private struct State: Sendable {
        var decoder: ChunkedDecoder?
        var digester: BodyDigester
        var outcome: Outcome?
    }

    private enum Outcome: Sendable {
        case verified
        case failed(S3Error)
    }

    package init(source: any HTTPBodyStream, plan: BodyPlan, hashing: S3HashingPool, line: AccountTurns.Line? = nil) {
        let digester = BodyDigester(plan: plan)
        self.source = source
        self.declaredByteCount = plan.declaredByteCount
        self.hasher = UploadHasher(
            digester.makeHasher(), on: hashing, line: line, batchByteCountMin: plan.offloadedHashByteCountMin)
        self.state = Mutex(State(decoder: ChunkedDecoder(plan: plan), digester: digester))
    }

    package func adopt(_ algorithm: ChecksumAlgorithm) { hasher.adopt(algorithm) }

    /// - Throws: the first failure, at this and every later call.
    package func next() async throws(S3Error) -> ByteBuffer? {
        guard var state = state.withLock({ $0.take() }) else {
            preconditionFailure("a body is read by one task at a time")
        }
        defer { self.state.withLock { [state] in $0 = state } }
        switch state.outcome {
        case .verified: return nil
        case .failed(let error): throw error
        case nil: break
        }
        do {
            if let bytes = try await advance(&state) { return bytes }
            state.outcome = .verified
            return nil
        } catch {
            state.outcome = .failed(error)
            throw error
        }
    }

    package func reserve(_ byteCount: Int) async throws(S3Error) {
        do throws(HTTPBodyError) { try await source.reserve(byteCount) } catch { throw S3Error(error) }
    }

    package var digests: S3BodyDigests {
        get async {
            guard let digests = result.withLock({ $0 }) else {
                preconditionFailure("digests are known when next() has returned nil")
            }
            return digests
        }
    }

    private func advance(_ state: inout State) async throws(S3Error) -> ByteBuffer? {
        while true {
            if let bytes = try await nextContent(&state) { return bytes }
            try await hasher.waitForRoom(for: Self.pieceByteCountMax, within: KeptMemory.transferByteCount)
            guard let bytes = try await pull() else { break }
            if state.decoder == nil {
                if bytes.readableBytes == 0 { continue }
                try await hash(.content(bytes), &state)
                return bytes
            }
            state.decoder?.feed(bytes)
        }
        try state.decoder?.finish()
        let digests = try state.digester.finish(try await hasher.finish())
        result.withLock { $0 = digests }
        return nil
    }

    /// Chunks that are shorter come out together: to store a piece costs as much for one byte as for thousands.
    private static let pieceByteCountMin = 8192

    /// The next content that the decoder holds already.
    private func nextContent(_ state: inout State) async throws(S3Error) -> ByteBuffer? {
        var content = ByteBuffer()
        while content.readableBytes < Self.pieceByteCountMin, let event = try state.decoder?.next() {
            try await hash(event, &state)
            guard case .content(let bytes) = event else { continue }
            if content.readableBytes == 0 { content = bytes } else { content.writeImmutableBuffer(bytes) }
        }
        return content.readableBytes > 0 ? content : nil
    }

    private func pull() async throws(S3Error) -> ByteBuffer? {
        do {
            return try await source.next()
        } catch {
            throw S3Error(error)
        }
    }

    private func hash(_ event: ChunkedDecoder.Event, _ state: inout State) async throws(S3Error) {
        if let step = try state.digester.step(for: event) { await hasher.add(step) }
    }
}

extension ChunkedDecoder {
    /// `nil` for a body that is not in chunks.
    package init?(plan: BodyPlan) {
        guard case .chunked(let isSigned, let hasTrailers) = plan.payload else { return nil }
        self.init(byteCount: plan.declaredByteCount ?? 0, isSigned: isSigned, hasTrailers: hasTrailers)
    }
}
