import Checksum
import Crypto

/// The checksum of a multipart object, made from those of its parts: no byte of the bodies is read again.
enum MultipartChecksum {
    /// - Parameter given: what the client says that the result is (`x-amz-checksum-…` on the completion); without an algorithm in
    ///   the upload it also says which algorithm is meant.
    /// - Returns: the CRC64NVME where neither the upload nor the client asked for a checksum; `nil` where parts lack what it is made of;
    ///   `.checksumMismatch` where the client's cannot be confirmed.
    static func of(
        _ parts: [PartRecord], upload: UploadRecord, given: ObjectChecksum?
    ) -> Result<ObjectChecksum?, EngineError> {
        // Not from the parts' own checksums: older members, which never see a `crc64`, must come to the same result.
        let byDefault: ChecksumAlgorithm? = parts.allSatisfy { $0.crc64 != nil } ? .crc64nvme : nil
        guard let algorithm = upload.checksumAlgorithm ?? given?.algorithm ?? byDefault else { return .success(nil) }
        let kind = upload.checksumKind ?? given?.kind ?? algorithm.defaultKind
        if let given, given.algorithm != algorithm || given.kind != kind {
            return .failure(EngineError(.checksumMismatch, "the checksum is not of the upload's algorithm and type"))
        }
        let computed = compute(algorithm, kind, parts)
        if let given, given.digest != computed?.digest {
            return .failure(EngineError(.checksumMismatch, "the checksum is not that of the parts together"))
        }
        return .success(computed)
    }

    private static func compute(
        _ algorithm: ChecksumAlgorithm, _ kind: ObjectChecksum.Kind, _ parts: [PartRecord]
    ) -> ObjectChecksum? {
        guard algorithm.supports(kind) else { return nil }
        var digests: [[UInt8]] = []
        for part in parts {
            let own = part.checksum?.algorithm == algorithm ? part.checksum : nil
            guard let checksum = own ?? part.crc64.map(ObjectChecksum.init(crc64:)), checksum.algorithm == algorithm else {
                return nil
            }
            digests.append(checksum.digest)
        }
        let digest: [UInt8]
        switch kind {
        case .composite: digest = hash(algorithm, Array(digests.joined()))
        case .fullObject: digest = combine(algorithm, zip(digests, parts.map(\.size)))
        }
        return ObjectChecksum(algorithm: algorithm, kind: kind, digest: digest)
    }

    private static func hash(_ algorithm: ChecksumAlgorithm, _ bytes: [UInt8]) -> [UInt8] {
        var digest: [UInt8] = []
        switch algorithm {
        case .crc32: unsafe digest.appendBigEndian(bytes.withUnsafeBytes { unsafe CRC32.checksum($0) })
        case .crc32c: unsafe digest.appendBigEndian(bytes.withUnsafeBytes { unsafe CRC32C.checksum($0) })
        case .crc64nvme: unsafe digest.appendBigEndian(bytes.withUnsafeBytes { unsafe CRC64NVME.checksum($0) })
        case .sha1: digest.append(contentsOf: Insecure.SHA1.hash(data: bytes))
        case .sha256: digest.append(contentsOf: SHA256.hash(data: bytes))
        case .sha512: digest.append(contentsOf: SHA512.hash(data: bytes))
        case .md5: digest.append(contentsOf: Insecure.MD5.hash(data: bytes))
        case .xxhash64: digest = XXHash.digest(.xxh64, of: bytes)
        case .xxhash3: digest = XXHash.digest(.xxh3, of: bytes)
        case .xxhash128: digest = XXHash.digest(.xxh128, of: bytes)
        }
        return digest
    }

    /// The CRC of the whole from those of its pieces and their lengths.
    private static func combine(
        _ algorithm: ChecksumAlgorithm, _ pieces: some Sequence<([UInt8], UInt64)>
    ) -> [UInt8] {
        var sum: UInt64 = 0
        for (digest, byteCount) in pieces {
            let piece = digest.reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
            switch algorithm {
            case .crc32:
                sum = UInt64(
                    CRC32.combine(
                        UInt32(truncatingIfNeeded: sum), UInt32(truncatingIfNeeded: piece), secondByteCount: byteCount))
            case .crc32c:
                sum = UInt64(
                    CRC32C.combine(
                        UInt32(truncatingIfNeeded: sum), UInt32(truncatingIfNeeded: piece), secondByteCount: byteCount))
            case .crc64nvme: sum = CRC64NVME.combine(sum, piece, secondByteCount: byteCount)
            case .sha1, .sha256, .sha512, .md5, .xxhash64, .xxhash3, .xxhash128: preconditionFailure("only CRCs combine")
            }
        }
        var digest: [UInt8] = []
        if algorithm == .crc64nvme {
            digest.appendBigEndian(sum)
        } else {
            digest.appendBigEndian(UInt32(truncatingIfNeeded: sum))
        }
        return digest
    }
}
