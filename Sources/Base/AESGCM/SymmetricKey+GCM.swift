import CCryptoBoringSSL
package import Crypto
package import NIOCore

/// AES-256-GCM from the BoringSSL inside swift-crypto. Its Swift API makes the same calls, but copies every input and output through
/// `Data`, which costs several times as much as encrypting a small object.
///
/// No pointer outlives its call, and BoringSSL is told the size of each buffer.
extension SymmetricKey {
    package static var tagByteCount: Int { 16 }

    /// Appends the ciphertext and its tag.
    package func seal(_ plaintext: ByteBuffer, nonce: GCMNonce, header: [UInt8], to sealed: inout ByteBuffer) {
        unsafe sealed.writeWithUnsafeMutableBytes(minimumWritableBytes: plaintext.readableBytes + Self.tagByteCount) { room in
            let written = unsafe plaintext.withUnsafeReadableBytes { unsafe apply(sealing: true, $0, nonce, header, room) }
            guard let written else { preconditionFailure("a key of 256 bits seals any block") }
            return written
        }
    }

    /// Appends the plaintext. - Returns: false, with nothing appended, if the block is not authentic.
    package func open(_ sealed: ByteBuffer, nonce: GCMNonce, header: [UInt8], to plaintext: inout ByteBuffer) -> Bool {
        guard sealed.readableBytes >= Self.tagByteCount else { return false }
        var written: Int?
        unsafe plaintext.writeWithUnsafeMutableBytes(minimumWritableBytes: sealed.readableBytes - Self.tagByteCount) { room in
            written = unsafe sealed.withUnsafeReadableBytes { unsafe apply(sealing: false, $0, nonce, header, room) }
            return written ?? 0
        }
        return written != nil
    }

    /// - Returns: the length of the output, or nil if it fails.
    private func apply(
        sealing: Bool, _ input: UnsafeRawBufferPointer, _ nonce: GCMNonce, _ header: [UInt8],
        _ output: UnsafeMutableRawBufferPointer
    ) -> Int? {
        unsafe withUnsafeTemporaryAllocation(of: EVP_AEAD_CTX.self, capacity: 1) { memory -> Int? in
            let context = memory.baseAddress
            var status = unsafe withUnsafeBytes { key in
                unsafe CCryptoBoringSSL_EVP_AEAD_CTX_init(
                    context, CCryptoBoringSSL_EVP_aead_aes_256_gcm(), key.baseAddress?.assumingMemoryBound(to: UInt8.self),
                    key.count, Self.tagByteCount, nil)
            }
            var written = 0
            if status == 1 {
                let apply = unsafe sealing ? CCryptoBoringSSL_EVP_AEAD_CTX_seal : CCryptoBoringSSL_EVP_AEAD_CTX_open
                status = unsafe nonce.withBytes { nonce in
                    unsafe apply(
                        context, output.baseAddress?.assumingMemoryBound(to: UInt8.self), &written, output.count, nonce,
                        GCMNonce.byteCount, input.baseAddress?.assumingMemoryBound(to: UInt8.self), input.count, header,
                        header.count)
                }
                unsafe CCryptoBoringSSL_EVP_AEAD_CTX_cleanup(context)
                unsafe CCryptoBoringSSL_OPENSSL_cleanse(context, MemoryLayout<EVP_AEAD_CTX>.size)
            }
            if status != 1 { CCryptoBoringSSL_ERR_clear_error() }
            return status == 1 ? written : nil
        }
    }
}
