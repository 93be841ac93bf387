import Crypto
import Encryption
import MetadataState
import ServerSettings
import TextFormats

// Nothing ties an answer to its request, so whatever is stored rests on two answers that agree.
extension VaultClient {
    /// Nil: Vault has no such key, or none that the token may use.
    func wrap(_ dataKey: SymmetricKey, name: String) async throws(KeyError) -> WrappedKey? {
        guard KeyringFile.isName(name) else { return nil }
        let plaintext = Base64.encode(unsafe dataKey.withUnsafeBytes { unsafe Array($0) })
        // If the token allows it, Vault creates a key that is missing. It reads `type` only for that, so an impossible type prevents
        // it. Looking the key up first would leave a gap, and need one more permission.
        let answer = try await post("\(settings.mount)/encrypt/\(name)", ["plaintext": plaintext, "type": "must-exist"])
        if answer.status == 200, let ciphertext = answer.document?.data?.ciphertext, !ciphertext.isEmpty {
            // The other half is for what the client sends.
            guard ciphertext.utf8.count <= ObjectEncryption.byteCountMax / 2 else {
                throw .unavailable("Vault's ciphertext for the key '\(name)' is too long to store.")
            }
            let wrapped = WrappedKey(provider: .vault, name: name, ciphertext: Array(ciphertext.utf8))
            try await confirm(wrapped, holds: dataKey)
            return wrapped
        }
        let reason = answer.reason
        if answer.status == 403 || reason.contains("must-exist") || reason.contains("key not found") { return nil }
        throw .unavailable("Vault cannot encrypt with the key '\(name)': \(reason).")
    }

    func unwrap(_ wrapped: WrappedKey, for use: KeyUse) async throws(KeyError) -> SymmetricKey {
        let dataKey = try await decrypt(wrapped)
        if use == .writing { try await confirm(wrapped, holds: dataKey) }
        return dataKey
    }

    private func confirm(_ wrapped: WrappedKey, holds dataKey: SymmetricKey) async throws(KeyError) {
        guard try await decrypt(wrapped) == dataKey else {
            throw .unavailable("Vault's answers for the key '\(wrapped.name)' contradict each other.")
        }
    }

    private func decrypt(_ wrapped: WrappedKey) async throws(KeyError) -> SymmetricKey {
        guard KeyringFile.isName(wrapped.name) else { throw .unavailable("The name of the object's key is damaged.") }
        let answer = try await post(
            "\(settings.mount)/decrypt/\(wrapped.name)", ["ciphertext": String(decoding: wrapped.ciphertext, as: UTF8.self)])
        guard answer.status == 200, let text = answer.document?.data?.plaintext, let bytes = Base64.decode(text.utf8),
            bytes.count == 32
        else { throw .unavailable("The \(KeyVersion(of: wrapped)) cannot decrypt: \(answer.reason).") }
        return SymmetricKey(data: bytes)
    }
}
