package import Authorization
import Crypto
package import MetadataState
package import NIOCore

/// The digests of content that passes through: an MD5 for the ETag, an additional checksum, each where it is wanted.
package struct ContentHasher: Sendable {
    private var md5: Insecure.MD5?
    private var checksum: ChecksumHasher?
    private let algorithm: ChecksumAlgorithm?

    package init(md5: Bool, checksum algorithm: ChecksumAlgorithm?) {
        self.md5 = md5 ? Insecure.MD5() : nil
        self.checksum = algorithm.map { ChecksumHasher($0) }
        self.algorithm = algorithm
    }

    /// There is nothing to compute.
    package var isIdle: Bool { md5 == nil && checksum == nil }

    package mutating func update(_ bytes: ByteBuffer) {
        // The hashes take pointers, which they use while they are called.
        unsafe bytes.withUnsafeReadableBytes {
            unsafe md5?.update(bufferPointer: $0)
            unsafe checksum?.update($0)
        }
    }

    package var etag: EntityTag? {
        md5Digest.map { EntityTag(md5: $0) }
    }

    private var md5Digest: [UInt8]? {
        guard let digest = md5?.finalize() else { return nil }
        // The bytes are copied during the call. As a sequence, the digest would hand them out one by one.
        return unsafe digest.withUnsafeBytes { unsafe [UInt8]($0) }
    }

    /// For a hasher of the MD5 and the CRC64NVME: the digests of a body for which the client asked for no checksum.
    package var defaultDigests: S3BodyDigests {
        let crc64 = checksum?.digest.reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
        return S3BodyDigests(md5: md5Digest ?? [], checksum: nil, crc64: crc64)
    }

    package var objectChecksum: ObjectChecksum? {
        guard let algorithm, let checksum else { return nil }
        return ObjectChecksum(algorithm: algorithm, kind: .fullObject, digest: checksum.digest)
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
