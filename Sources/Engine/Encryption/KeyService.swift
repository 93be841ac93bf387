package import Crypto
package import MetadataState

/// Wraps and unwraps the data keys of objects with the server's keys.
///
/// A key id is what a client or a bucket's default names. An empty one stands for the server's default key.
package protocol KeyService: Sendable {
    /// Never suspends nor blocks. Nil: it has to be waited for.
    func wrapAtHand(_ dataKey: SymmetricKey, keyID: String) throws(KeyError) -> WrappedKey?
    /// Never suspends nor blocks. Nil: it has to be waited for.
    func unwrapAtHand(_ wrapped: WrappedKey) throws(KeyError) -> SymmetricKey?
    func wrap(_ dataKey: SymmetricKey, keyID: String) async throws(KeyError) -> WrappedKey
    func unwrap(_ wrapped: WrappedKey, for use: KeyUse) async throws(KeyError) -> SymmetricKey
}

/// What depends on an unwrapped key being the right one.
package enum KeyUse: Sendable {
    /// Only one response. With a wrong key, the body fails authentication.
    case reading
    /// Something is stored, replaced or deleted. Another service must therefore give the same key twice.
    case writing
}

extension KeyService {
    /// Why the key cannot be unwrapped, or nil if it can.
    package func problem(with wrapped: WrappedKey) async -> String? {
        do throws(KeyError) { _ = try await unwrap(wrapped, for: .writing) } catch {
            switch error {
            case .unknownKey(let reason), .notConfigured(let reason), .unavailable(let reason): return reason
            }
        }
        return nil
    }
}

/// Clients see the texts, which are whole sentences.
package enum KeyError: Error, Sendable, Equatable {
    /// The client named a key that does not exist.
    case unknownKey(String)
    /// The server has no keys at all.
    case notConfigured(String)
    /// This node lacks the key that an object needs, or cannot reach the service that has it.
    case unavailable(String)
}
