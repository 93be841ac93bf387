import Authorization
import MetadataState
import NIOCore
import SharedOperations

/// Says how one body is hashed, and compares its digests with what the request promised: length, MD5, payload hash, additional checksum,
/// and the signatures of chunks. The hashing itself may happen later and on another thread.
struct BodyDigester: Sendable {
    private let plan: BodyPlan
    /// As the client sent it. Nothing that follows it counts until a step has verified it.
    private var previousSignature: [UInt8]
    private var trailers: [(name: String, value: String)] = []
    private var byteCount: UInt64 = 0

    init(plan: BodyPlan) {
        self.plan = plan
        self.previousSignature = plan.chunkSigning?.seedSignature ?? []
    }

    func makeHasher() -> ContentHasher {
        var signed = ContentHasher.Signed.nothing
        if case .sha256 = plan.payload { signed = .whole } else if plan.chunkSigning != nil { signed = .chunks }
        let algorithm = plan.checksum?.algorithm
        return ContentHasher(
            md5: plan.needsMD5 || plan.contentMD5 != nil || algorithm == .md5, checksum: algorithm, crc64: plan.needsCRC64,
            signed: signed)
    }

    /// - Returns: what the hasher must do for the event. A check throws `SignatureDoesNotMatch` or `MalformedTrailerError`.
    /// - Throws: `IncompleteBody`, `EntityTooLarge`.
    mutating func step(for event: ChunkedDecoder.Event) throws(S3Error) -> HashingStep? {
        switch event {
        case .content(let bytes):
            try count(bytes)
            return .content(bytes)
        case .chunkEnd(let signature): return endChunk(signature)
        case .trailers(let trailers): return verify(trailers)
        }
    }

    /// - Throws: `IncompleteBody`, `EntityTooLarge`.
    mutating func count(_ bytes: ByteBuffer) throws(S3Error) {
        byteCount += UInt64(bytes.readableBytes)
        if let declared = plan.declaredByteCount, byteCount > declared { throw .bodyIncomplete }
        guard byteCount <= plan.byteCountMax else {
            throw .entityTooLarge(proposed: byteCount, byteCountMax: plan.byteCountMax)
        }
    }

    private mutating func endChunk(_ signature: [UInt8]) -> HashingStep? {
        guard let context = plan.chunkSigning else { return nil }
        let previous = exchange(&previousSignature, with: signature)
        return .check { hasher throws(S3Error) in
            let stringToSign = StringToSign.chunk(
                previousSignature: previous, chunkHash: hasher.endChunk(), timestamp: context.timestamp, scope: context.scope)
            guard context.key.isValid(signature: signature.span, for: stringToSign) else { throw .chunkSignatureMismatch }
        }
    }

    /// A step, so that a wrong signature of a chunk is reported first.
    private mutating func verify(_ trailers: ChunkedDecoder.Trailers) -> HashingStep {
        self.trailers = trailers.fields
        return .check { [plan, previousSignature] _ throws(S3Error) in
            if let context = plan.chunkSigning {
                let stringToSign = StringToSign.trailers(
                    previousSignature: previousSignature, trailers: trailers.canonical, timestamp: context.timestamp,
                    scope: context.scope)
                guard let signature = trailers.signature, context.key.isValid(signature: signature.span, for: stringToSign)
                else { throw .chunkSignatureMismatch }
            }
            guard trailers.fields.map(\.name).sorted() == plan.trailerNames.sorted() else { throw .trailerMalformed }
        }
    }

    /// - Parameter hasher: has run all steps.
    /// - Throws: `IncompleteBody`, `EntityTooSmall`, `XAmzContentSHA256Mismatch`, `BadDigest`, `InvalidRequest` (a trailer that is
    ///   no checksum).
    func finish(_ hasher: ContentHasher) throws(S3Error) -> S3BodyDigests {
        if let declared = plan.declaredByteCount, byteCount != declared { throw .bodyIncomplete }
        guard byteCount >= plan.byteCountMin else {
            throw .entityTooSmall(proposed: byteCount, byteCountMin: plan.byteCountMin)
        }
        let digests = hasher.digests
        if case .sha256(let expected) = plan.payload, digests.sha256 != expected {
            throw .contentHashMismatch(expected: expected, computed: digests.sha256 ?? [])
        }
        if let expected = plan.contentMD5, digests.md5 != expected {
            throw .contentMD5Mismatch(expected: expected, computed: digests.md5)
        }
        if let checksum = plan.checksum, let expected = try promisedDigest(of: checksum), digests.checksum?.digest != expected {
            throw .checksumMismatch(checksum.algorithm)
        }
        return digests
    }

    private func promisedDigest(of checksum: BodyPlan.Checksum) throws(S3Error) -> [UInt8]? {
        switch checksum.promise {
        case .none: return nil
        case .header(let digest): return digest
        case .trailer:
            let algorithm = checksum.algorithm
            guard let text = trailers.first(where: { $0.name == algorithm.headerName })?.value else { throw .trailerMalformed }
            return try BodyPlan.checksumValue(text, of: algorithm, place: "trailing header")
        }
    }
}
