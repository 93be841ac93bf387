package import Authorization
import Checksum
import Crypto
package import MetadataState
package import NIOCore

/// The digests of content that passes through. Each is computed once, however many purposes it serves.
package struct ContentHasher: Sendable {
    /// What a signature covers with a SHA-256.
    package enum Signed: Sendable {
        case nothing
        case whole
        case chunks
    }

    /// Small enough that a strip is still in the first cache when the second hash reads it.
    static let stripByteCount = 16 << 10

    private let isMD5Wanted: Bool
    private var signed: Signed
    private var algorithm: ChecksumAlgorithm?
    /// It computes the SHA-256 too, where the processor can.
    private var md5: MD5?
    /// Where `md5` does not.
    private var sha256: SHA256?
    private var crc64: CRC64NVME?
    /// The additional checksum, unless it is one of the above.
    private var other: ChecksumHasher?

    /// - Parameter crc64: computes that besides the additional checksum.
    package init(md5: Bool, checksum algorithm: ChecksumAlgorithm?, crc64: Bool = false, signed: Signed = .nothing) {
        (isMD5Wanted, self.signed) = (md5, signed)
        if md5 { self.md5 = MD5() }
        if crc64 { self.crc64 = CRC64NVME() }
        if signed != .nothing { startSHA256() }
        if let algorithm { start(algorithm) }
    }

    /// Before the first byte of a part: its upload has this algorithm, and so needs no CRC64NVME by default.
    package mutating func adopt(_ algorithm: ChecksumAlgorithm) {
        if self.algorithm == nil { start(algorithm) }
        if self.algorithm != .crc64nvme { crc64 = nil }
    }

    private mutating func start(_ algorithm: ChecksumAlgorithm) {
        self.algorithm = algorithm
        switch algorithm {
        case .md5: md5 = md5 ?? MD5()
        case .crc64nvme: crc64 = CRC64NVME()
        case .sha256 where signed != .chunks:
            if signed == .nothing { startSHA256() }
            signed = .whole
        default: other = ChecksumHasher(algorithm)
        }
    }

    private mutating func startSHA256() {
        if sha256 != nil || md5?.startSHA256() != true { sha256 = SHA256() }
    }

    /// There is nothing to compute.
    package var isIdle: Bool { md5 == nil && sha256 == nil && crc64 == nil && other == nil }

    /// Nearly all of its work is in the loop of the MD5, so it takes hardly longer beside another such hasher.
    var interleaves: Bool {
        md5 != nil && sha256 == nil && (other == nil || algorithm == .crc32 || algorithm == .crc32c)
    }

    // The hashes take pointers, which they use while they are called.

    package mutating func update(_ bytes: ByteBuffer) {
        var rest = bytes.readableBytesSpan
        while !rest.isEmpty {
            unsafe rest.extracting(first: Self.stripByteCount).withUnsafeBytes { strip in
                unsafe md5?.update(strip)
                unsafe updateAllButMD5(strip)
            }
            rest = rest.extracting(droppingFirst: Self.stripByteCount)
        }
    }

    /// Updates this hasher and that of another body with equally many bytes.
    mutating func update(_ bytes: ByteBuffer, beside partner: inout ContentHasher, _ partnerBytes: ByteBuffer) {
        unsafe bytes.withUnsafeReadableBytes { strip in
            unsafe partnerBytes.withUnsafeReadableBytes { partnerStrip in
                if md5 != nil, var partnerMD5 = partner.md5 {
                    unsafe md5?.update(strip, beside: &partnerMD5, partnerStrip)
                    partner.md5 = partnerMD5
                } else {
                    unsafe md5?.update(strip)
                    unsafe partner.md5?.update(partnerStrip)
                }
                unsafe updateAllButMD5(strip)
                unsafe partner.updateAllButMD5(partnerStrip)
            }
        }
    }

    private mutating func updateAllButMD5(_ strip: UnsafeRawBufferPointer) {
        unsafe sha256?.update(bufferPointer: strip)
        unsafe crc64?.update(strip)
        unsafe other?.update(strip)
    }

    /// With signed chunks. - Returns: the SHA-256 of the bytes since the last call.
    package mutating func endChunk() -> [UInt8] {
        guard signed == .chunks, let digest = sha256Digest else { preconditionFailure("the hasher was made for chunks") }
        startSHA256()
        return digest
    }

    private var sha256Digest: [UInt8]? {
        guard let digest = sha256?.finalize() else { return md5?.sha256Digest }
        // The bytes are copied during the call. As a sequence, the digest would hand them out one by one.
        return unsafe digest.withUnsafeBytes { unsafe [UInt8]($0) }
    }

    private var md5Digest: [UInt8]? { isMD5Wanted ? md5?.digest : nil }

    package var etag: EntityTag? { md5Digest.map { EntityTag(md5: $0) } }

    package var digests: S3BodyDigests {
        var digests = S3BodyDigests(md5: md5Digest ?? [], checksum: nil, crc64: crc64?.value)
        if signed == .whole { digests.sha256 = sha256Digest }
        if let algorithm { digests.checksum = digests.known(algorithm) ?? objectChecksum }
        return digests
    }

    package var objectChecksum: ObjectChecksum? {
        guard let algorithm else { return nil }
        if algorithm == .crc64nvme { return crc64.map { ObjectChecksum(crc64: $0.value) } }
        let digest = other?.digest ?? (algorithm == .md5 ? md5?.digest : sha256Digest)
        return digest.map { ObjectChecksum(algorithm: algorithm, kind: .fullObject, digest: $0) }
    }
}

extension ObjectOperations {
    /// Pieces from this size on are hashed off the event loop.
    private static var offloadedHashByteCountMin: Int { 32 << 10 }

    /// The hasher after these bytes.
    package func hashing(
        _ bytes: ByteBuffer, with hasher: ContentHasher, on eventLoop: any EventLoop
    ) async throws(S3Error) -> ContentHasher {
        if hasher.isIdle { return hasher }
        let update = { @Sendable () throws(S3Error) -> ContentHasher in
            var hasher = hasher
            hasher.update(bytes)
            return hasher
        }
        if bytes.readableBytes < Self.offloadedHashByteCountMin { return try update() }
        return try await offloaded(on: eventLoop, update)
    }
}
