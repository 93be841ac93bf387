import Authorization
package import Crypto
package import Encryption
package import MetadataState
import NIOPosix
package import ServerSettings

/// Tells one restore which of its data keys can be opened.
package actor KeyTrial: KeyProbe {
    /// Asking Vault about every object could take days, so a key version is settled by so many answers in a row.
    private static let openedCountMax = 100
    private static let failedCountMax = 3

    private let masterSecrets: [String]
    /// What may open the key that a file carries, or be a master key itself. Blocks.
    private let kept: @Sendable () -> [String]
    private let keyring: Keyring?
    private let vault: VaultClient?
    /// A running cluster cannot take another master key, so the saved state is changed to fit those that it has.
    private let isRunning: Bool
    private var sealer: SecretSealer
    private var isCarried = false
    private var builtIn: KeySet?
    private var answers: [KeyVersion: (opened: Int, failed: Int, last: KeyVerdict)] = [:]

    package init(_ keys: KeyManager, masterSecrets: [String], kept: @escaping @Sendable () -> [String]) {
        (self.masterSecrets, self.kept, sealer) = (masterSecrets, kept, SecretSealer(masterSecrets: masterSecrets))
        (keyring, vault, isRunning) = (keys.keyring, keys.vault, true)
    }

    /// Without a server.
    package init(_ settings: ServerConfiguration.Encryption, masterSecrets: [String], kept: [String]) {
        (self.masterSecrets, self.kept, sealer) = (masterSecrets, { kept }, SecretSealer(masterSecrets: masterSecrets))
        keyring = settings.keyring.map { Keyring($0, requiredName: nil) }
        (vault, isRunning) = (settings.vault.map(VaultClient.init), false)
    }

    package func unlock(_ saved: AccessRecords, replacing running: AccessRecords?, carried: [UInt8]?) async -> MasterKeyFinding
    {
        isCarried = carried?.isEmpty == false
        let candidates = try? await NIOThreadPool.singleton.runIfActive { [kept] in
            let secrets = kept()
            return CarriedKey.open(carried ?? [], with: secrets) + secrets
        }
        let found = SecretSealer.needed(among: candidates ?? [], beside: masterSecrets, in: saved)
        let wider = SecretSealer(masterSecrets: masterSecrets + found)
        var finding = MasterKeyFinding()
        if isRunning {
            finding.changes = sealer.adopting(keysIn: saved, from: wider)
        } else {
            (sealer, finding.recovered) = (wider, found)
        }
        if sealer.opens(saved) || finding.changes.contains(where: { $0.key == AccessRecords.sealingKeyName }) { return finding }
        if let changes = sealer.replacingKey(in: saved, byThatOf: running) {
            finding.changes += changes
        } else {
            finding.problem = missingMasterKey
        }
        return finding
    }

    package func verdict(on key: WrappedKey, with records: AccessRecords) async -> KeyVerdict {
        switch key.provider {
        case .customer: return .untried
        case .keyring: return verdict(on: key, among: keyring?.keys, otherwise: missing(key, "keyring_file"))
        case .builtIn: return verdict(on: key, among: builtInKeys(in: records), otherwise: missingMasterKey)
        case .vault:
            guard let vault else { return .fails(reason: missing(key, "vault")) }
            return await ask(vault, about: key)
        }
    }

    /// For reading an object of the saved state without a server. Call `unlock` first.
    package func dataKey(_ key: WrappedKey, with records: AccessRecords) async throws(KeyError) -> SymmetricKey {
        if key.provider == .vault, let vault { return try await vault.unwrap(key, for: .writing) }
        let isBuiltIn = key.provider == .builtIn
        if let dataKey = try (isBuiltIn ? builtInKeys(in: records) : keyring?.keys)?.unwrap(key) { return dataKey }
        let setting = key.provider == .vault ? "vault" : "keyring_file"
        throw .unavailable(
            isBuiltIn ? missingMasterKey : "It needs the \(KeyVersion(of: key)). Pass a --config with encryption.\(setting).")
    }

    private func builtInKeys(in records: AccessRecords) -> KeySet {
        let keys = builtIn ?? KeySet(sealer.allKeys(in: records).map(BuiltInKeys.derive))
        builtIn = keys
        return keys
    }

    private func verdict(on key: WrappedKey, among keys: KeySet?, otherwise reason: @autoclosure () -> String) -> KeyVerdict {
        do throws(KeyError) { if try keys?.unwrap(key) != nil { return .opens } } catch { return .fails(reason: error.message) }
        return .fails(reason: reason())
    }

    private func missing(_ key: WrappedKey, _ setting: String) -> String {
        let place = isRunning ? "" : " in the file that you pass as --config"
        return "This node lacks the \(KeyVersion(of: key)). Check encryption.\(setting)\(place)."
    }

    private var missingMasterKey: String {
        let what =
            isCarried
            ? "The master key in the file is sealed under the root secret key or the admin token from the time of the backup. `snapshot inspect` says which."
            : "The master key from the time of the backup is missing: master.key, the cluster secret or encryption.master_key_file."
        if !isRunning { return "\(what) Pass it with --key-file, or in the configuration with --config." }
        if masterSecrets.isEmpty { return "This cluster has no master key. Set encryption.master_key_file on every node." }
        return isCarried
            ? "\(what) Give this node one of them, or restore into an empty directory with --key-file."
            : "\(what) Add it to this node's encryption.master_key_file, and restart the node."
    }

    private func ask(_ vault: VaultClient, about key: WrappedKey) async -> KeyVerdict {
        let version = KeyVersion(of: key)
        var (opened, failed, last) = answers[version] ?? (0, 0, .untried)
        if opened == Self.openedCountMax || failed == Self.failedCountMax { return last }
        do throws(KeyError) {
            if (try? await vault.unwrap(key, for: .writing)) == nil { _ = try await vault.unwrap(key, for: .writing) }
            (opened, failed, last) = (opened + 1, 0, .opens)
        } catch { (opened, failed, last) = (0, failed + 1, .fails(reason: error.message)) }
        answers[version] = (opened, failed, last)
        return last
    }
}
