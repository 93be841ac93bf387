import Authorization
import Crypto
import Encryption
package import Engines
import Maintenance
package import MetadataState

/// Finds out whether this node has the cluster's keys before a client needs them. It opens samples, because a name proves nothing.
package struct KeyAudit: Sendable {
    package struct Verdict: Sendable {
        /// The versions that this node cannot open.
        package var leaderKeys: Set<KeyVersion> = []
        package var objectKeys: Set<KeyVersion> = []
        package var isKeyringBroken = false
        package var isVaultFailing = false
        /// What this node can open, and expects of the others while it leads.
        package var samples: [WrappedKey] = []
    }

    /// Of each source. This bounds the requests to Vault, and the size of the leader's answer.
    static let sampleCountMax = 256
    /// Clients share this node's rate limit in Vault, which may block the node for a while after a burst.
    private static let vaultPause = Duration.milliseconds(50)

    private let keys: KeyManager
    private var stored = StoredKeys()
    private var vaultAnswers: [WrappedKey: (opens: Bool, until: ContinuousClock.Instant)] = [:]
    private var defaultKey: (sample: WrappedKey?, until: ContinuousClock.Instant) = (nil, .now)

    package init(_ keys: KeyManager) { self.keys = keys }

    /// Continues the search for the keys of stored objects. A page that cannot be read is tried again by the next call.
    package mutating func search(_ engine: some CoordinatedEngine, applied: UInt64) async {
        try? await stored.advance(in: engine, applied: applied)
    }

    package mutating func verdict(leaderSamples: [WrappedKey]) async -> Verdict {
        var verdict = Verdict()
        vaultAnswers = vaultAnswers.filter { $0.value.until > .now }
        if keys.vault != nil, defaultKey.until <= .now {
            let sample = try? await keys.wrapUncounted(ObjectCipher.newDataKey(), keyID: "")
            defaultKey = (sample, Self.expiry(ofSuccess: sample != nil))
        }
        if let sample = defaultKey.sample, sample.provider == .vault { verdict.samples.append(sample) }
        if let ring = keys.keyring?.keys {
            // Until the search has ended, any older version may be in use.
            let used = ring.all.filter { !stored.isComplete || ring.current[$0.label.name]?.label == $0.label }
            verdict.samples += used.prefix(Self.sampleCountMax).map { $0.wrap(ObjectCipher.newDataKey()) }
        }
        for (version, finding) in stored.samples {
            guard let isOpen = await opens(finding.request.expected) else { continue }
            if isOpen { verdict.samples.append(finding.request.expected) } else { verdict.objectKeys.insert(version) }
        }
        for sample in leaderSamples.prefix(2 * Self.sampleCountMax + 1) {
            if await opens(sample) == false { verdict.leaderKeys.insert(KeyVersion(of: sample)) }
        }
        verdict.isKeyringBroken = keys.keyring?.problem != nil
        verdict.isVaultFailing = keys.vault.map { $0.problem != nil || defaultKey.sample == nil } ?? false
        return verdict
    }

    /// Nil: Vault is down, which says nothing about this key.
    private mutating func opens(_ sample: WrappedKey) async -> Bool? {
        guard sample.provider == .vault, let vault = keys.vault else { return keys.unwrapAtHand(sample) != nil }
        guard vault.problem == nil else { return nil }
        if let known = vaultAnswers[sample] { return known.opens }
        guard (try? await Task.sleep(for: Self.vaultPause)) != nil else { return nil }
        let isOpen = (try? await vault.unwrap(sample, for: .reading)) != nil
        guard vault.problem == nil else { return nil }
        vaultAnswers[sample] = (isOpen, Self.expiry(ofSuccess: isOpen))
        return isOpen
    }

    private static func expiry(ofSuccess isSuccess: Bool) -> ContinuousClock.Instant { .now + .seconds(isSuccess ? 30 : 3) }
}

extension KeyManager {
    /// The state has a sealing key that no master key of this node opens.
    package var isMasterKeyMissing: Bool {
        let records = builtIn.source.records
        return records[AccessRecords.sealingKeyName] != nil && builtIn.source.sealingKeys(in: records).current == nil
    }
}
