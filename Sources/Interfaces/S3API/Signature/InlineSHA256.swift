import CCryptoBoringSSL
import TextFormats

/// SHA-256 from the BoringSSL inside swift-crypto. Its Swift API allocates for each copy of a state, and a signature needs three.
/// No pointer outlives its call.
struct InlineSHA256: Sendable {
    /// The 32 bytes of a hash, as they lie in memory.
    typealias Digest = [4 of UInt64]

    private var state = SHA256_CTX()

    init(prefix: [UInt8] = []) {
        _ = unsafe CCryptoBoringSSL_SHA256_Init(&state)
        _ = unsafe CCryptoBoringSSL_SHA256_Update(&state, prefix, prefix.count)
    }

    /// The hash of the prefix and `bytes`.
    func digest(of bytes: RawSpan) -> Digest {
        var (state, digest) = (state, Digest(repeating: 0))
        _ = unsafe bytes.withUnsafeBytes { unsafe CCryptoBoringSSL_SHA256_Update(&state, $0.baseAddress, $0.count) }
        _ = unsafe withUnsafeMutableBytes(of: &digest) { unsafe CCryptoBoringSSL_SHA256_Final($0.baseAddress, &state) }
        return digest
    }
}

extension OutputSpan<UInt8> {
    mutating func append(hexadecimal digest: InlineSHA256.Digest) {
        for word in digest.indices { append(hexadecimal: UInt64(bigEndian: digest[word])) }
    }
}
