import Crypto
import IAM
import MetadataState
import Synchronization
import TextFormats

/// A key for one access key, day and region: `HMAC(HMAC(HMAC(HMAC("AWS4" + secret, date), region), service), "aws4_request")`.
package final class SigningKey: Sendable {
    /// The two hashes of HMAC (RFC 2104) behind their blocks of the key: to sign, copies go on. `HMAC` itself takes its input as any
    /// collection, which costs as much again as the hashes of a request.
    private let inner: InlineSHA256
    private let outer: InlineSHA256

    package init(secretKey: String, scope: SigningScope) {
        var key = SymmetricKey(data: Array("AWS4\(secretKey)".utf8))
        for field in [scope.date, scope.region, scope.service, "aws4_request"] {
            key = SymmetricKey(data: HMAC<SHA256>.authenticationCode(for: Array(field.utf8), using: key))
        }
        let bytes = unsafe key.withUnsafeBytes { unsafe Array($0) }
        let block = bytes + Array(repeating: 0, count: SHA256.blockByteCount - bytes.count)
        inner = InlineSHA256(prefix: block.map { $0 ^ 0x36 })
        outer = InlineSHA256(prefix: block.map { $0 ^ 0x5C })
    }

    package func sign(_ stringToSign: [UInt8]) -> [UInt8] {
        unsafe withUnsafeBytes(of: code(for: stringToSign)) { unsafe Array($0) }
    }

    private func code(for stringToSign: [UInt8]) -> InlineSHA256.Digest {
        let hash = unsafe inner.digest(of: stringToSign.span.bytes)
        return unsafe outer.digest(of: hash.span.bytes)
    }

    /// Compares in a time that does not depend on where the two differ.
    /// - Parameter signature: hexadecimal digits of either case.
    package func isValid(signature: Span<UInt8>, for stringToSign: [UInt8]) -> Bool {
        // The library compares through generic collections, which takes as long as the hashes.
        let expected = [64 of UInt8] { $0.append(hexadecimal: code(for: stringToSign)) }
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
