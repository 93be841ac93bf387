package import Authorization
package import Crypto
package import Encryption
package import Logging
package import MetadataState
import RequestLog
package import ServerSettings
import Synchronization
import TextFormats

/// The server's keys: the built-in one, a keyring's and Vault's.
package final class KeyManager: KeyService {
    let builtIn: BuiltInKeys
    let keyring: Keyring?
    let vault: VaultClient?
    let logger: Logger
    let failures = Mutex(KeyFailures())
    private let defaultName: String?
    private let prefersVault: Bool

    package init(_ settings: ServerConfiguration.Encryption, sealingKeys: any SealingKeySource, logger: Logger) {
        builtIn = BuiltInKeys(sealingKeys)
        keyring = settings.keyring.map { Keyring($0, requiredName: settings.vault == nil ? settings.defaultKey : nil) }
        vault = settings.vault.map(VaultClient.init)
        (defaultName, prefersVault, self.logger) = (settings.defaultKey, settings.preferred == .vault, logger)
    }

    /// For new objects.
    package var usesBuiltInKey: Bool { keyring == nil && vault == nil }

    // MARK: Wrapping

    // Whatever fails is left to `wrap` and `unwrap`, which explain and count it.
    package func wrapAtHand(_ dataKey: SymmetricKey, keyID: String) -> WrappedKey? {
        let keys = keyring?.keys
        let name = name(for: keyID, keys)
        if usesBuiltInKey { return name == BuiltInKeys.name ? builtIn.wrapAtHand(dataKey) : nil }
        return prefersVault ? nil : keys?.current[name]?.wrap(dataKey)
    }

    package func wrap(_ dataKey: SymmetricKey, keyID: String) async throws(KeyError) -> WrappedKey {
        let waiting = Phase.keyService.enter()
        defer { waiting.end() }
        do { return try await wrapUncounted(dataKey, keyID: keyID) } catch {
            failures.withLock { $0.add(error, unwrapping: nil) }
            throw error
        }
    }

    func wrapUncounted(_ dataKey: SymmetricKey, keyID: String) async throws(KeyError) -> WrappedKey {
        if let wrapped = wrapAtHand(dataKey, keyID: keyID) { return wrapped }
        let keys = keyring?.keys
        let name = name(for: keyID, keys)
        if usesBuiltInKey, name == BuiltInKeys.name { return try await builtIn.wrap(dataKey) }
        if let wrapped = try await vault?.wrap(dataKey, name: name) { return wrapped }
        if let key = keys?.current[name] { return key.wrap(dataKey) }
        var text = "key '\(String(name.prefix(128)).printable)' does not exist"
        if vault != nil { text += ", or the server's Vault token may not use it" }
        if usesBuiltInKey { text += ": without a keyring or Vault, the server's only key is '\(BuiltInKeys.name)'" }
        // No client is to blame for the default key.
        throw name == defaultName ? .unavailable("The default \(text).") : .unknownKey("The \(text).")
    }

    /// The version that new objects get.
    func currentVersion(keyID: String) async -> Result<KeyVersion, KeyError> {
        do { return .success(KeyVersion(of: try await wrapUncounted(ObjectCipher.newDataKey(), keyID: keyID))) } catch {
            return .failure(error)
        }
    }

    private func name(for keyID: String, _ keys: KeySet?) -> String {
        if !keyID.isEmpty {
            if keys?.current[keyID] != nil { return keyID }
            let name = Self.name(in: keyID)
            // Buckets that name the built-in key keep working once a keyring or Vault has taken its place.
            if name != "aws/s3", name != BuiltInKeys.name || keys?.current[name] != nil { return name }
        }
        return defaultName ?? keys?.all.first?.label.name ?? BuiltInKeys.name
    }

    /// AWS writes `arn:aws:kms:REGION:ACCOUNT:key/NAME`, and MinIO `arn:aws:kms:NAME`.
    private static func name(in keyID: String) -> String {
        let fields = keyID.utf8.split(separator: UInt8(ascii: ":"), omittingEmptySubsequences: false).map { Substring($0) }
        let isARN = (fields.count == 4 || fields.count == 6) && fields[0] == "arn" && fields[2] == "kms"
        let resource = isARN ? fields[fields.count - 1] : keyID[...]
        for prefix in ["alias/", "key/"] where resource.hasPrefix(prefix) { return String(resource.dropFirst(prefix.count)) }
        return String(resource)
    }

    // MARK: Unwrapping

    package func unwrapAtHand(_ wrapped: WrappedKey) -> SymmetricKey? { try? keys(of: wrapped.provider)?.unwrap(wrapped) }

    package func unwrap(_ wrapped: WrappedKey, for use: KeyUse) async throws(KeyError) -> SymmetricKey {
        let waiting = Phase.keyService.enter()
        defer { waiting.end() }
        do { return try await unwrapUncounted(wrapped, for: use) } catch {
            failures.withLock { $0.add(error, unwrapping: wrapped) }
            throw error
        }
    }

    func unwrapUncounted(_ wrapped: WrappedKey, for use: KeyUse) async throws(KeyError) -> SymmetricKey {
        if let dataKey = try keys(of: wrapped.provider)?.unwrap(wrapped) { return dataKey }
        if wrapped.provider == .builtIn { return try await builtIn.unwrap(wrapped) }
        if wrapped.provider == .vault, let vault { return try await vault.unwrap(wrapped, for: use) }
        let setting = wrapped.provider == .vault ? "vault" : "keyring_file"
        throw .unavailable("This node lacks the \(KeyVersion(of: wrapped)). Check encryption.\(setting).")
    }

    private func keys(of provider: WrappedKey.Provider) -> KeySet? {
        switch provider {
        case .builtIn: builtIn.keys
        case .keyring: keyring?.keys
        case .vault, .customer: nil
        }
    }
}

extension KeyError {
    package var message: String {
        switch self {
        case .unknownKey(let text), .notConfigured(let text), .unavailable(let text): text
        }
    }
}
