import CCryptoBoringSSL
package import Crypto
package import NIOCore

/// Opens one sealed block piece by piece, so that what a socket delivers is decrypted straight to its place instead of being copied first.
/// The plaintext must not be used before `isAuthentic` has said so.
@safe package final class BlockOpener {
    private let context = unsafe CCryptoBoringSSL_EVP_CIPHER_CTX_new()

    package init(_ key: SymmetricKey, nonce: GCMNonce) {
        precondition(key.bitCount == 256, "BoringSSL reads a key of that size")
        let status = unsafe key.withUnsafeBytes { [context = unsafe context] key in
            unsafe nonce.withBytes { nonce in
                unsafe CCryptoBoringSSL_EVP_DecryptInit_ex(
                    context, CCryptoBoringSSL_EVP_aes_256_gcm(), nil, key.baseAddress?.assumingMemoryBound(to: UInt8.self),
                    nonce)
            }
        }
        precondition(status == 1, "out of memory")
    }

    deinit { unsafe CCryptoBoringSSL_EVP_CIPHER_CTX_free(context) }

    /// Appends as many bytes as the piece has.
    package func decrypt(_ piece: ByteBuffer, to plaintext: inout ByteBuffer) {
        guard piece.readableBytes > 0 else { return }
        unsafe plaintext.writeWithUnsafeMutableBytes(minimumWritableBytes: piece.readableBytes) { room in
            var written: CInt = 0
            _ = unsafe piece.withUnsafeReadableBytes {
                unsafe CCryptoBoringSSL_EVP_DecryptUpdate(
                    context, room.baseAddress?.assumingMemoryBound(to: UInt8.self), &written,
                    $0.baseAddress?.assumingMemoryBound(to: UInt8.self), CInt($0.count))
            }
            precondition(written == piece.readableBytes, "GCM decrypts any piece of a block")
            return Int(written)
        }
    }

    /// After the last piece, once.
    package func isAuthentic(tag: ByteBuffer) -> Bool {
        var (tag, written) = (Array(buffer: tag), CInt(0))
        return unsafe tag.count == SymmetricKey.tagByteCount
            && CCryptoBoringSSL_EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_SET_TAG, CInt(SymmetricKey.tagByteCount), &tag) == 1
            && CCryptoBoringSSL_EVP_DecryptFinal_ex(context, nil, &written) == 1
    }
}
