package import Authorization
import Checksum
import Crypto
import MetadataState
package import NIOCore
package import SharedOperations

/// Computes and compares all digests of one body: ETag's MD5, payload hash, additional checksum, signatures of chunks.
///
/// A value: it is fed in the order of the bytes, on whichever thread has time.
package struct BodyDigester: Sendable {
    package enum Item: Sendable {
        case content(ByteBuffer)
        /// The chunk's content is complete; its signature as sent.
        case chunkEnd(signature: [UInt8])
        case trailers(ChunkedDecoder.Trailers)
    }

    private let plan: BodyPlan
    private var md5: Insecure.MD5?
    /// Of the whole body.
    private var sha256: SHA256?
    private var checksum: ChecksumHasher?
    private var crc64: CRC64NVME?
    /// Of the current chunk, with signed chunks.
    private var chunk: SHA256?
    private var previousSignature: [UInt8]
    private var trailers: [(name: String, value: String)] = []
    private var byteCount: UInt64 = 0

    /// Small enough that a strip is still in the first cache when the second hash reads it.
    private static let stripByteCount = 16 * 1024

    package init(plan: BodyPlan) {
        self.plan = plan
        self.previousSignature = plan.chunkSigning?.seedSignature ?? []
        if plan.needsMD5 || plan.contentMD5 != nil { md5 = Insecure.MD5() }
        if case .sha256 = plan.payload { sha256 = SHA256() }
        if plan.chunkSigning != nil { chunk = SHA256() }
        if let algorithm = plan.checksum?.algorithm {
            // One SHA-256 serves both purposes, and so does one MD5.
            switch algorithm {
            case .sha256: sha256 = SHA256()
            case .md5: md5 = Insecure.MD5()
            default: checksum = ChecksumHasher(algorithm)
            }
        }
        if plan.needsCRC64 { crc64 = CRC64NVME() }
    }

    /// - Throws: `SignatureDoesNotMatch` for a chunk or the trailers, `IncompleteBody`, `EntityTooLarge`.
    package mutating func process(_ item: Item) throws(S3Error) {
        switch item {
        case .content(let bytes): try update(bytes)
        case .chunkEnd(let signature): try endChunk(signature)
        case .trailers(let trailers): try verify(trailers)
        }
    }

    private mutating func update(_ bytes: ByteBuffer) throws(S3Error) {
        byteCount += UInt64(bytes.readableBytes)
        if let declared = plan.declaredByteCount, byteCount > declared { throw .bodyIncomplete }
        guard byteCount <= plan.byteCountMax else {
            throw .entityTooLarge(proposed: byteCount, byteCountMax: plan.byteCountMax)
        }
        guard md5 != nil || sha256 != nil || checksum != nil || crc64 != nil || chunk != nil else { return }
        var rest = bytes.readableBytesSpan
        while !rest.isEmpty {
            // The hashes take pointers, which they use while they are called.
            unsafe rest.extracting(first: Self.stripByteCount).withUnsafeBytes { strip in
                unsafe md5?.update(bufferPointer: strip)
                unsafe sha256?.update(bufferPointer: strip)
                unsafe checksum?.update(strip)
                unsafe crc64?.update(strip)
                unsafe chunk?.update(bufferPointer: strip)
            }
            rest = rest.extracting(droppingFirst: Self.stripByteCount)
        }
    }

    private mutating func endChunk(_ signature: [UInt8]) throws(S3Error) {
        guard let hash = chunk?.finalize(), let context = plan.chunkSigning else { return }
        chunk = SHA256()
        let stringToSign = StringToSign.chunk(
            previousSignature: previousSignature, chunkHash: hash, timestamp: context.timestamp, scope: context.scope)
        guard context.key.isValid(signature: signature.span, for: stringToSign) else {
            throw .chunkSignatureMismatch
        }
        previousSignature = signature
    }

    private mutating func verify(_ trailers: ChunkedDecoder.Trailers) throws(S3Error) {
        if let context = plan.chunkSigning {
            let stringToSign = StringToSign.trailers(
                previousSignature: previousSignature, trailers: trailers.canonical, timestamp: context.timestamp,
                scope: context.scope)
            guard let signature = trailers.signature, context.key.isValid(signature: signature.span, for: stringToSign)
            else { throw .chunkSignatureMismatch }
        }
        guard trailers.fields.map(\.name).sorted() == plan.trailerNames.sorted() else { throw .trailerMalformed }
        self.trailers = trailers.fields
    }

    /// All of the body has been processed.
    /// - Throws: `IncompleteBody`, `EntityTooSmall`, `XAmzContentSHA256Mismatch`, `BadDigest`, `InvalidRequest` (a trailer that is
    ///   no checksum).
    package mutating func finish() throws(S3Error) -> S3BodyDigests {
        if let declared = plan.declaredByteCount, byteCount != declared { throw .bodyIncomplete }
        guard byteCount >= plan.byteCountMin else {
            throw .entityTooSmall(proposed: byteCount, byteCountMin: plan.byteCountMin)
        }
        let sha256 = sha256.map { unsafe $0.finalize().withUnsafeBytes { unsafe Array($0) } }
        if case .sha256(let expected) = plan.payload, let sha256, sha256 != expected {
            throw .contentHashMismatch(expected: expected, computed: sha256)
        }
        let md5 = md5.map { unsafe $0.finalize().withUnsafeBytes { unsafe Array($0) } } ?? []
        if let expected = plan.contentMD5, md5 != expected {
            throw .contentMD5Mismatch(expected: expected, computed: md5)
        }
        return S3BodyDigests(md5: md5, checksum: try finishChecksum(md5: md5, sha256: sha256), crc64: crc64?.value)
    }

    private func finishChecksum(md5: [UInt8], sha256: [UInt8]?) throws(S3Error) -> ObjectChecksum? {
        guard let checksum = plan.checksum else { return nil }
        let algorithm = checksum.algorithm
        let computed: [UInt8]? =
            switch algorithm {
            case .sha256: sha256
            case .md5: md5
            default: self.checksum?.digest
            }
        guard let digest = computed else { return nil }
        switch checksum.promise {
        case .none: break
        case .header(let expected):
            guard digest == expected else { throw .checksumMismatch(algorithm) }
        case .trailer:
            guard let text = trailers.first(where: { $0.name == algorithm.headerName })?.value else { throw .trailerMalformed }
            let expected = try BodyPlan.checksumValue(text, of: algorithm, place: "trailing header")
            guard digest == expected else { throw .checksumMismatch(algorithm) }
        }
        return ObjectChecksum(algorithm: algorithm, kind: .fullObject, digest: digest)
    }
}
