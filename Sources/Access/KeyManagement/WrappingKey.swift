import Crypto
import Encryption
package import MetadataState
import TextFormats

/// One version of one of the server's keys.
package struct KeyVersion: Hashable, Sendable, CustomStringConvertible {
    package let provider: WrappedKey.Provider
    package let name: String
    /// A fingerprint, or Vault's number like `v2`.
    package let version: String

    /// The one that has wrapped it.
    package init(of wrapped: WrappedKey) {
        (provider, name) = (wrapped.provider, wrapped.name)
        let text =
            provider == .vault
            ? Array(wrapped.ciphertext.split(separator: UInt8(ascii: ":")).dropFirst().first ?? [])
            : Hexadecimal.encode(wrapped.ciphertext.prefix(WrappingKey.fingerprintByteCount))
        version = String(decoding: text, as: UTF8.self)
    }

    package var source: String {
        switch provider {
        case .customer: "customer"
        case .builtIn: "built-in"
        case .keyring: "keyring"
        case .vault: "vault"
        }
    }

    package var description: String { "\(source) key '\(name)' (version \(version))" }
}

/// A key in this node's memory. What it wraps begins with its fingerprint.
struct WrappingKey: Sendable {
    static let fingerprintByteCount = 8

    let key: KeyWrap
    /// Its ciphertext is only the fingerprint.
    let label: WrappedKey

    init(_ provider: WrappedKey.Provider, name: String, key: SymmetricKey) {
        self.key = KeyWrap(key)
        let digest = unsafe key.withUnsafeBytes { unsafe SHA256.hash(data: $0) }
        label = WrappedKey(provider: provider, name: name, ciphertext: Array(digest.prefix(Self.fingerprintByteCount)))
    }

    func wrap(_ dataKey: SymmetricKey) -> WrappedKey {
        WrappedKey(provider: label.provider, name: label.name, ciphertext: key.wrapping(dataKey, after: label.ciphertext))
    }
}

/// The keys of a keyring, or the built-in ones.
final class KeySet: Sendable {
    let all: [WrappingKey]
    /// The first key of each name.
    let current: [String: WrappingKey]
    private let byFingerprint: [UInt64: KeyWrap]

    init(_ keys: [WrappingKey]) {
        all = keys
        current = Dictionary(keys.map { ($0.label.name, $0) }) { first, _ in first }
        byFingerprint = Dictionary(keys.map { (Self.fingerprint(in: $0.label), $0.key) }) { first, _ in first }
    }

    /// Nil: its key is not among these. The name plays no part, so a key that was renamed still opens its objects.
    func unwrap(_ wrapped: WrappedKey) throws(KeyError) -> SymmetricKey? {
        guard let key = byFingerprint[Self.fingerprint(in: wrapped)] else { return nil }
        guard let dataKey = key.unwrapping(wrapped.ciphertext.dropFirst(WrappingKey.fingerprintByteCount)) else {
            throw .unavailable("The object's data key is damaged: the \(KeyVersion(of: wrapped)) does not open it.")
        }
        return dataKey
    }

    private static func fingerprint(in wrapped: WrappedKey) -> UInt64 {
        wrapped.ciphertext.prefix(WrappingKey.fingerprintByteCount).reduce(0) { $0 << 8 | UInt64($1) }
    }
}
