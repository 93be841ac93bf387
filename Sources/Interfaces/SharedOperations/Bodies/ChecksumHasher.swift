package import Checksum
package import Crypto
package import MetadataState
import TextFormats

/// One of S3's additional checksums while it is computed.
package enum ChecksumHasher: Sendable {
    case crc32(UInt32)
    case crc32c(CRC32C)
    case crc64nvme(CRC64NVME)
    case sha1(Insecure.SHA1)
    case sha256(SHA256)
    case sha512(SHA512)
    case md5(Insecure.MD5)
    case xxhash(XXHash)

    package init(_ algorithm: ChecksumAlgorithm) {
        switch algorithm {
        case .crc32: self = .crc32(0)
        case .crc32c: self = .crc32c(CRC32C())
        case .crc64nvme: self = .crc64nvme(CRC64NVME())
        case .sha1: self = .sha1(Insecure.SHA1())
        case .sha256: self = .sha256(SHA256())
        case .sha512: self = .sha512(SHA512())
        case .md5: self = .md5(Insecure.MD5())
        case .xxhash64: self = .xxhash(XXHash(.xxh64))
        case .xxhash3: self = .xxhash(XXHash(.xxh3))
        case .xxhash128: self = .xxhash(XXHash(.xxh128))
        }
    }

    /// The bytes are not used after the call.
    package mutating func update(_ bytes: UnsafeRawBufferPointer) {
        switch self {
        case .crc32(let crc): self = .crc32(unsafe CRC32.checksum(bytes, seed: crc))
        case .crc32c(var crc):
            unsafe crc.update(bytes)
            self = .crc32c(crc)
        case .crc64nvme(var crc):
            unsafe crc.update(bytes)
            self = .crc64nvme(crc)
        case .sha1(var hash):
            // The other reference goes first, so that the hash's state is not copied at each update.
            self = .crc32(0)
            unsafe hash.update(bufferPointer: bytes)
            self = .sha1(hash)
        case .sha256(var hash):
            self = .crc32(0)
            unsafe hash.update(bufferPointer: bytes)
            self = .sha256(hash)
        case .sha512(var hash):
            self = .crc32(0)
            unsafe hash.update(bufferPointer: bytes)
            self = .sha512(hash)
        case .md5(var hash):
            self = .crc32(0)
            unsafe hash.update(bufferPointer: bytes)
            self = .md5(hash)
        case .xxhash(var hash):
            self = .crc32(0)
            unsafe hash.update(bytes)
            self = .xxhash(hash)
        }
    }

    /// The digest's bytes, big-endian.
    package var digest: [UInt8] {
        switch self {
        case .crc32(let crc): Self.bigEndian(crc)
        case .crc32c(let crc): Self.bigEndian(crc.value)
        case .crc64nvme(let crc): Self.bigEndian(crc.value)
        case .sha1(let hash): Array(hash.finalize())
        case .sha256(let hash): Array(hash.finalize())
        case .sha512(let hash): Array(hash.finalize())
        case .md5(let hash): Array(hash.finalize())
        case .xxhash(let hash): hash.digest
        }
    }

    private static func bigEndian(_ value: some FixedWidthInteger) -> [UInt8] {
        // The bytes are copied during the call.
        unsafe withUnsafeBytes(of: value.bigEndian) { unsafe [UInt8]($0) }
    }
}

extension ChecksumAlgorithm {
    /// As in `x-amz-checksum-…` headers.
    package var headerName: String {
        switch self {
        case .crc32: "x-amz-checksum-crc32"
        case .crc32c: "x-amz-checksum-crc32c"
        case .crc64nvme: "x-amz-checksum-crc64nvme"
        case .sha1: "x-amz-checksum-sha1"
        case .sha256: "x-amz-checksum-sha256"
        case .sha512: "x-amz-checksum-sha512"
        case .md5: "x-amz-checksum-md5"
        case .xxhash64: "x-amz-checksum-xxhash64"
        case .xxhash3: "x-amz-checksum-xxhash3"
        case .xxhash128: "x-amz-checksum-xxhash128"
        }
    }

    /// As in `x-amz-checksum-algorithm` and in documents.
    package var name: String {
        switch self {
        case .crc32: "CRC32"
        case .crc32c: "CRC32C"
        case .crc64nvme: "CRC64NVME"
        case .sha1: "SHA1"
        case .sha256: "SHA256"
        case .sha512: "SHA512"
        case .md5: "MD5"
        case .xxhash64: "XXHASH64"
        case .xxhash3: "XXHASH3"
        case .xxhash128: "XXHASH128"
        }
    }

    package init?(name: String) {
        guard let algorithm = Self.allCases.first(where: { ASCIICase.equal($0.name, name) }) else { return nil }
        self = algorithm
    }
}
