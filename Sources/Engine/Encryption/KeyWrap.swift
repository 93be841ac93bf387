import CCryptoBoringSSL
package import Crypto

// Key wrap, from the BoringSSL inside swift-crypto, whose Swift API copies every input and output through `Data`.
// No pointer outlives its call, and BoringSSL is told the size of each buffer.

/// AES key wrap (RFC 3394). It needs no nonce, so one key can wrap any number of others.
///
/// `@unchecked Sendable`: the schedules change only in `init` and `deinit`.
@safe package final class KeyWrap: @unchecked Sendable {
    private static var wrappedByteCount: Int { 40 }

    /// For wrapping, and for unwrapping.
    private let schedules = UnsafeMutablePointer<AES_KEY>.allocate(capacity: 2)

    /// - Precondition: the key has 256 bits, as every data key must.
    package init(_ key: SymmetricKey) {
        let status = unsafe key.withKey { [schedules = unsafe schedules] in
            unsafe CCryptoBoringSSL_AES_set_encrypt_key($0, 256, schedules)
                | CCryptoBoringSSL_AES_set_decrypt_key($0, 256, schedules + 1)
        }
        precondition(status == 0, "a wrapping key has a wrong size")
    }

    deinit {
        unsafe CCryptoBoringSSL_OPENSSL_cleanse(schedules, 2 * MemoryLayout<AES_KEY>.stride)
        unsafe schedules.deallocate()
    }

    package func wrapping(_ dataKey: SymmetricKey, after prefix: [UInt8] = []) -> [UInt8] {
        unsafe [UInt8](unsafeUninitializedCapacity: prefix.count + Self.wrappedByteCount) { bytes, count in
            let end = unsafe bytes.baseAddress?.advanced(by: bytes.initialize(fromContentsOf: prefix))
            let written = unsafe dataKey.withKey {
                unsafe CCryptoBoringSSL_AES_wrap_key(schedules, nil, end, $0, SymmetricKey.dataKeyByteCount)
            }
            precondition(written == Self.wrappedByteCount, "a data key has a wrong size")
            count = prefix.count + Self.wrappedByteCount
        }
    }

    /// Nil: it was wrapped with another key, or is damaged.
    package func unwrapping(_ wrapped: ArraySlice<UInt8>) -> SymmetricKey? {
        guard wrapped.count == Self.wrappedByteCount else { return nil }
        return unsafe SymmetricKey.filled { key in
            let written = unsafe wrapped.withUnsafeBufferPointer {
                unsafe CCryptoBoringSSL_AES_unwrap_key(schedules + 1, nil, key.baseAddress, $0.baseAddress, $0.count)
            }
            return written == SymmetricKey.dataKeyByteCount
        }
    }
}

extension SymmetricKey {
    fileprivate static var dataKeyByteCount: Int { 32 }

    /// A key of 256 bits that leaves no copy behind. Nil if `fill` fails.
    static func filled(by fill: (UnsafeMutableBufferPointer<UInt8>) -> Bool) -> SymmetricKey? {
        unsafe withUnsafeTemporaryAllocation(of: UInt8.self, capacity: dataKeyByteCount) { bytes in
            defer { unsafe CCryptoBoringSSL_OPENSSL_cleanse(bytes.baseAddress, bytes.count) }
            return unsafe fill(bytes) ? SymmetricKey(data: UnsafeRawBufferPointer(bytes)) : nil
        }
    }

    /// - Returns: the call's status, or -1 unless the key has 256 bits.
    fileprivate func withKey(_ call: (UnsafePointer<UInt8>?) -> CInt) -> CInt {
        unsafe withUnsafeBytes {
            unsafe $0.count == Self.dataKeyByteCount ? call($0.baseAddress?.assumingMemoryBound(to: UInt8.self)) : -1
        }
    }
}
