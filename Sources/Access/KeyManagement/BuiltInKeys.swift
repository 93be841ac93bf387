import Authorization
import Crypto
import Encryption
import IAM
import MetadataState
import Synchronization

/// The key that needs no configuration. It derives from the state's sealing key, so all nodes have it, and it outlasts a change of
/// the master key.
final class BuiltInKeys: Sendable {
    static let name = "default"

    private struct Derived {
        var stateID: UInt64
        var version: CommitPosition?
        /// If there is one, the first of `keys` derives from it.
        var sealingKey: SymmetricKey?
        var keys: KeySet
        var hasWrapped = false
    }

    let source: any SealingKeySource
    /// `used` has the sealing keys behind what this process has wrapped. Only a reset or a restore adds one.
    private let state = Mutex<(derived: Derived?, used: [SymmetricKey])>((nil, []))

    init(_ source: any SealingKeySource) { self.source = source }

    var keys: KeySet { derived().keys }
    var problem: String? { source.masterKeyProblem }

    var current: WrappingKey? {
        let derived = derived()
        return derived.sealingKey == nil ? nil : derived.keys.all.first
    }

    /// Nil: this node has no current key, or not yet.
    func wrapAtHand(_ dataKey: SymmetricKey) -> WrappedKey? {
        let derived = derived()
        guard let sealingKey = derived.sealingKey else { return nil }
        if !derived.hasWrapped { noteUse(of: sealingKey) }
        return derived.keys.all[0].wrap(dataKey)
    }

    func wrap(_ dataKey: SymmetricKey) async throws(KeyError) -> WrappedKey {
        guard source.hasMasterKey else {
            throw .notConfigured(
                "This cluster has no encryption keys. Set encryption.keyring_file or encryption.master_key_file on every node.")
        }
        try await catchUp(creating: true)
        guard let wrapped = wrapAtHand(dataKey) else { throw Self.locked("built-in key") }
        return wrapped
    }

    func unwrap(_ wrapped: WrappedKey) async throws(KeyError) -> SymmetricKey {
        try await catchUp(creating: false)
        guard let dataKey = try keys.unwrap(wrapped) else { throw Self.locked("\(KeyVersion(of: wrapped))") }
        return dataKey
    }

    /// A write that began before an online restore can end after it, in a state that never had its key. This puts the key there.
    func keepUsedKeys() async {
        let current = derived()
        for key in state.withLock({ $0.used }) where key != current.sealingKey {
            let label = Self.derive(key).label
            // The next round tries again.
            if !current.keys.all.contains(where: { $0.label == label }) { try? await source.keep(key) }
        }
    }

    private func noteUse(of sealingKey: SymmetricKey) {
        state.withLock { state in
            if state.derived?.sealingKey == sealingKey { state.derived?.hasWrapped = true }
            if !state.used.contains(sealingKey) { state.used.append(sealingKey) }
        }
    }

    private func derived() -> Derived {
        let records = source.records
        return state.withLock { state in
            if let known = state.derived, known.stateID == records.stateID, known.version == records.version { return known }
            let (current, retired) = source.sealingKeys(in: records)
            // After a restore, several records may hold the same key.
            var labels: Set<WrappedKey> = []
            let all = ((current.map { [$0] } ?? []) + retired).map(Self.derive)
            let keys = KeySet(all.filter { labels.insert($0.label).inserted })
            let derived = Derived(stateID: records.stateID, version: records.version, sealingKey: current, keys: keys)
            state.derived = derived
            return derived
        }
    }

    private func catchUp(creating: Bool) async throws(KeyError) {
        do throws(IAMError) { try await source.catchUp(creating: creating) } catch {
            throw .unavailable("The built-in key cannot be loaded. \(error.message)")
        }
    }

    static func derive(_ sealingKey: SymmetricKey) -> WrappingKey {
        let key = HKDF<SHA256>.deriveKey(
            inputKeyMaterial: sealingKey, info: Array("rustfs-metadata/objects/1".utf8), outputByteCount: 32)
        return WrappingKey(.builtIn, name: name, key: key)
    }

    private static func locked(_ key: String) -> KeyError {
        .unavailable("This node lacks the master key that opens the \(key). Check encryption.master_key_file.")
    }
}
