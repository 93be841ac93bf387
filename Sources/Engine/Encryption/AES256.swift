import CCryptoBoringSSL
package import Crypto
import MetadataState
import NIOCore

// AES-GCM and key wrap, from the BoringSSL inside swift-crypto. Its Swift API makes the same calls, but copies every input and
// output through `Data`, which costs several times as much as encrypting a small object.
// No pointer outlives its call, and BoringSSL is told the size of each buffer.

extension SymmetricKey {
    private static var dataKeyByteCount: Int { 32 }
    private static var wrappedByteCount: Int { 40 }

    /// AES key wrap (RFC 3394). It needs no nonce, so one key can wrap any number of others.
    /// - Precondition: both keys have 256 bits.
    package func wrapping(_ dataKey: SymmetricKey, after prefix: [UInt8] = []) -> [UInt8] {
        var schedule = AES_KEY()
        defer { unsafe CCryptoBoringSSL_OPENSSL_cleanse(&schedule, MemoryLayout<AES_KEY>.size) }
        let status = unsafe withKey { unsafe CCryptoBoringSSL_AES_set_encrypt_key($0, 256, &schedule) }
        precondition(status == 0, "a wrapping key has a wrong size")
        return unsafe [UInt8](unsafeUninitializedCapacity: prefix.count + Self.wrappedByteCount) { bytes, count in
            let end = unsafe bytes.baseAddress?.advanced(by: bytes.initialize(fromContentsOf: prefix))
            let written = unsafe dataKey.withKey {
                unsafe CCryptoBoringSSL_AES_wrap_key(&schedule, nil, end, $0, Self.dataKeyByteCount)
            }
            precondition(written == Self.wrappedByteCount, "a data key has a wrong size")
            count = prefix.count + Self.wrappedByteCount
        }
    }

    /// Nil: it was wrapped with another key, or is damaged.
    package func unwrapping(_ wrapped: ArraySlice<UInt8>) -> SymmetricKey? {
        var schedule = AES_KEY()
        defer { unsafe CCryptoBoringSSL_OPENSSL_cleanse(&schedule, MemoryLayout<AES_KEY>.size) }
        let status = unsafe withKey { unsafe CCryptoBoringSSL_AES_set_decrypt_key($0, 256, &schedule) }
        guard status == 0, wrapped.count == Self.wrappedByteCount else { return nil }
        return unsafe Self.filled { key in
            let written = unsafe wrapped.withUnsafeBufferPointer {
                unsafe CCryptoBoringSSL_AES_unwrap_key(&schedule, nil, key.baseAddress, $0.baseAddress, $0.count)
            }
            return written == Self.dataKeyByteCount
        }
    }

    /// A key of 256 bits that leaves no copy behind. Nil if `fill` fails.
    static func filled(by fill: (UnsafeMutableBufferPointer<UInt8>) -> Bool) -> SymmetricKey? {
        unsafe withUnsafeTemporaryAllocation(of: UInt8.self, capacity: dataKeyByteCount) { bytes in
            defer { unsafe CCryptoBoringSSL_OPENSSL_cleanse(bytes.baseAddress, bytes.count) }
            return unsafe fill(bytes) ? SymmetricKey(data: UnsafeRawBufferPointer(bytes)) : nil
        }
    }

    /// Appends the ciphertext and its tag.
    func seal(_ plaintext: ByteBuffer, nonce: [UInt8], header: [UInt8], to sealed: inout ByteBuffer) {
        let isSealed = applyGCM(sealing: true, plaintext, nonce, header, &sealed)
        precondition(isSealed, "a key of 256 bits seals any block")
    }

    /// Appends the plaintext. - Returns: false, with nothing appended, if the block is not authentic.
    func open(_ sealed: ByteBuffer, nonce: [UInt8], header: [UInt8], to plaintext: inout ByteBuffer) -> Bool {
        sealed.readableBytes >= CipherLayout.tagByteCount && applyGCM(sealing: false, sealed, nonce, header, &plaintext)
    }

    private func applyGCM(
        sealing: Bool, _ input: ByteBuffer, _ nonce: [UInt8], _ header: [UInt8], _ output: inout ByteBuffer
    ) -> Bool {
        unsafe withUnsafeTemporaryAllocation(of: EVP_AEAD_CTX.self, capacity: 1) { memory in
            let context = memory.baseAddress
            let tag = CipherLayout.tagByteCount
            var status = unsafe withKey {
                unsafe CCryptoBoringSSL_EVP_AEAD_CTX_init(
                    context, CCryptoBoringSSL_EVP_aead_aes_256_gcm(), $0, Self.dataKeyByteCount, tag, nil)
            }
            guard status == 1 else { return false }
            let apply = unsafe sealing ? CCryptoBoringSSL_EVP_AEAD_CTX_seal : CCryptoBoringSSL_EVP_AEAD_CTX_open
            let byteCount = input.readableBytes + (sealing ? tag : -tag)
            unsafe output.writeWithUnsafeMutableBytes(minimumWritableBytes: byteCount) { room in
                var written = 0
                status = unsafe input.withUnsafeReadableBytes { bytes in
                    unsafe apply(
                        context, room.baseAddress?.assumingMemoryBound(to: UInt8.self), &written, byteCount, nonce, nonce.count,
                        bytes.baseAddress?.assumingMemoryBound(to: UInt8.self), bytes.count, header, header.count)
                }
                return status == 1 ? written : 0
            }
            unsafe CCryptoBoringSSL_EVP_AEAD_CTX_cleanup(context)
            unsafe CCryptoBoringSSL_OPENSSL_cleanse(context, MemoryLayout<EVP_AEAD_CTX>.size)
            if status != 1 { CCryptoBoringSSL_ERR_clear_error() }
            return status == 1
        }
    }

    /// - Returns: the call's status, or -1 unless the key has 256 bits.
    private func withKey(_ call: (UnsafePointer<UInt8>?) -> CInt) -> CInt {
        unsafe withUnsafeBytes {
            unsafe $0.count == Self.dataKeyByteCount ? call($0.baseAddress?.assumingMemoryBound(to: UInt8.self)) : -1
        }
    }
}
