package import Authorization
package import Fairness
package import HTTP1Server
package import NIOCore
package import SharedOperations

extension S3RequestBody {
    /// Makes the verified body of a request out of what HTTP brought. A collected one is verified here.
    ///
    /// - Throws: what is wrong with a collected body; of a stream, `next()` and `collect(upTo:)` say it.
    package init(
        _ body: HTTPRequestBody, plan: BodyPlan, hashing: S3HashingPool, eventLoop: any EventLoop,
        line: AccountTurns.Line? = nil
    ) async throws(S3Error) {
        if case .streamed(let source) = body {
            self = .streamed(VerifiedBodyStream(source: source, plan: plan, hashing: hashing, line: line))
            return
        }
        if let body = try Self(atOnce: body, plan: plan, hashing: hashing) {
            self = body
            return
        }
        guard case .collected(let bytes) = body else { preconditionFailure("a streamed body is verified while it is read") }
        if ChunkedDecoder(plan: plan) == nil {
            var digester = BodyDigester(plan: plan)
            try digester.count(bytes)
            let hasher = UploadHasher(digester.makeHasher(), on: hashing, line: line, batchByteCountMin: 0)
            await hasher.add(.content(bytes))
            self = .collected(bytes, try digester.finish(try await hasher.finish()))
            return
        }
        // Decoding and joining the chunks is too much for an event loop as well.
        let turn = await line?.take()
        defer { turn?.end() }
        let verified: Result<S3RequestBody, S3Error>
        do {
            verified = try await hashing.start(on: eventLoop) { Self.verify(bytes, plan: plan) }.get()
        } catch {
            throw .stopping
        }
        self = try verified.get()
    }

    /// As the other, and `nil` for a collected body that takes too long to verify on an event loop.
    init?(atOnce body: HTTPRequestBody, plan: BodyPlan, hashing: S3HashingPool) throws(S3Error) {
        switch body {
        case .streamed(let source):
            self = .streamed(VerifiedBodyStream(source: source, plan: plan, hashing: hashing))
        case .collected(let bytes):
            guard bytes.readableBytes < plan.offloadedHashByteCountMin else { return nil }
            self = try Self.verify(bytes, plan: plan).get()
        }
    }

    private static func verify(_ bytes: ByteBuffer, plan: BodyPlan) -> Result<S3RequestBody, S3Error> {
        Result { () throws(S3Error) in
            // The body that most requests have: none. Its hash is known.
            if bytes.readableBytes == 0, plan.payload == .unsigned || plan.payload == .sha256(StringToSign.emptyHashBytes),
                plan.byteCountMin == 0,
                !plan.needsMD5, plan.contentMD5 == nil, plan.checksum == nil, plan.declaredByteCount ?? 0 == 0
            {
                return .collected(bytes, S3BodyDigests(md5: [], checksum: nil))
            }
            var digester = BodyDigester(plan: plan)
            var hasher = digester.makeHasher()
            guard var decoder = ChunkedDecoder(plan: plan) else {
                try digester.count(bytes)
                hasher.update(bytes)
                return .collected(bytes, try digester.finish(hasher))
            }
            var content = ByteBuffer()
            decoder.feed(bytes)
            while let event = try decoder.next() {
                try digester.step(for: event)?.run(on: &hasher)
                guard case .content(let piece) = event else { continue }
                if content.readableBytes == 0 { content = piece } else { content.writeImmutableBuffer(piece) }
            }
            try decoder.finish()
            return .collected(content, try digester.finish(hasher))
        }
    }

    /// All of a document, verified.
    ///
    /// - Throws: `tooLarge` or `MalformedXML` above `byteCountMax`, before more than that has been read; what is wrong with the body.
    package func collect(
        upTo byteCountMax: Int, else tooLarge: S3Error? = nil
    ) async throws(S3Error) -> (bytes: ByteBuffer, digests: S3BodyDigests) {
        var refusal: S3Error {
            tooLarge ?? S3Error("MalformedXML", .badRequest, "The document is larger than \(byteCountMax) bytes.")
        }
        switch self {
        case .collected(let bytes, let digests):
            guard bytes.readableBytes <= byteCountMax else { throw refusal }
            return (bytes, digests)
        case .streamed(let stream):
            let declared = stream.declaredByteCount ?? UInt64(byteCountMax)
            guard declared <= byteCountMax else { throw refusal }
            try await stream.reserve(Int(declared))
            var collected = ByteBuffer()
            while var piece = try await stream.next() {
                guard collected.readableBytes + piece.readableBytes <= byteCountMax else { throw refusal }
                collected.writeBuffer(&piece)
            }
            return (collected, await stream.digests)
        }
    }
}
