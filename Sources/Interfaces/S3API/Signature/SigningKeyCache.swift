package import Crypto
import IAM
import MetadataState
import Synchronization
import TextFormats

/// A key for one access key, day and region: `HMAC(HMAC(HMAC(HMAC("AWS4" + secret, date), region), service), "aws4_request")`.
package struct SigningKey: Sendable {
    /// The two hashes of HMAC (RFC 2104) behind their blocks of the key: to sign, copies go on. `HMAC` itself takes its input as any
    /// collection, which costs as much again as the hashes of a request.
    private let inner: SHA256
    private let outer: SHA256

    package init(secretKey: String, scope: SigningScope) {
        var key = SymmetricKey(data: Array("AWS4\(secretKey)".utf8))
        for field in [scope.date, scope.region, scope.service, "aws4_request"] {
            key = SymmetricKey(data: HMAC<SHA256>.authenticationCode(for: Array(field.utf8), using: key))
        }
        let bytes = unsafe key.withUnsafeBytes { unsafe Array($0) }
        let block = bytes + Array(repeating: 0, count: SHA256.blockByteCount - bytes.count)
        var (inner, outer) = (SHA256(), SHA256())
        inner.update(data: block.map { $0 ^ 0x36 })
        outer.update(data: block.map { $0 ^ 0x5C })
        (self.inner, self.outer) = (inner, outer)
    }

    package func sign(_ stringToSign: [UInt8]) -> SHA256Digest {
        var (inner, outer) = (inner, outer)
        // The hashes use the pointers while they are called.
        unsafe stringToSign.withUnsafeBytes { unsafe inner.update(bufferPointer: $0) }
        unsafe inner.finalize().withUnsafeBytes { unsafe outer.update(bufferPointer: $0) }
        return outer.finalize()
    }

    /// Compares in a time that does not depend on where the two differ.
    /// - Parameter signature: hexadecimal digits of either case.
    package func isValid(signature: Span<UInt8>, for stringToSign: [UInt8]) -> Bool {
        // The library compares through generic collections, which takes as long as the hashes.
        let expected = [64 of UInt8] { $0.append(hexadecimal: sign(stringToSign)) }
        guard signature.count == expected.count else { return false }
        let digits = expected.span
        var difference: UInt64 = 0
        for word in 0..<8 {
            let given = unsafe signature.bytes.bigEndianUInt64(at: 8 * word)
            difference |= unsafe digits.bytes.bigEndianUInt64(at: 8 * word) ^ ASCIICase.lower(word: given)
        }
        return difference == 0
    }
}

extension OutputSpan<UInt8> {
    mutating func append(hexadecimal digest: SHA256Digest) {
        // The span checks each read, and does not outlive the call.
        unsafe digest.withUnsafeBytes { digest in
            for word in 0..<4 { append(hexadecimal: unsafe digest.bytes.bigEndianUInt64(at: 8 * word)) }
        }
    }
}

/// Signing keys by scope, so that a request costs one HMAC and not five. Safe from any thread.
///
/// Only scopes of known access keys within the clock skew are asked for, so that strangers cannot fill it.
package final class SigningKeyCache: Sendable {
    /// With the secrets that they are made of: an access key can be made anew with another one.
    private let keys: Mutex<FairCache<SigningScope, (secretKey: String, key: SigningKey)>>
    private static let entryByteCount = 1024

    package init(countMax: Int) {
        precondition(countMax > 0, "a cache holds something")
        keys = Mutex(FairCache(byteCountMax: countMax * Self.entryByteCount))
    }

    package func key(for scope: SigningScope, secretKey: String, of account: String = "") -> SigningKey {
        if let known = keys.withLock({ $0[scope] }), known.secretKey == secretKey { return known.key }
        let key = SigningKey(secretKey: secretKey, scope: scope)
        keys.withLock { $0.insert((secretKey, key), for: scope, of: account, byteCount: Self.entryByteCount) }
        return key
    }

    package var count: Int { keys.withLock { $0.count } }
}
