import Crypto
import Encryption
package import Engines
import Logging
import MetadataState
import Synchronization

/// What has gone wrong with keys on this node.
struct KeyFailures {
    /// Each is tried again in every round.
    private static let missingCountMax = 16
    /// After that, the objects that needed the key may be gone.
    private static let memory = Duration.seconds(900)

    var unknownCount = 0
    var unavailableCount = 0
    /// Keys that a read has needed in vain.
    var missing: [KeyVersion: (sample: WrappedKey, problem: String, until: ContinuousClock.Instant)] = [:]
    var defaultKeyProblem: String?
    var isDefaultKeyInDoubt = true
    /// For how many rounds the built-in key has had a problem. A node that starts with a new master key has one briefly.
    var builtInProblemCount = 0

    mutating func add(_ error: KeyError, unwrapping wrapped: WrappedKey?) {
        guard case .unavailable(let problem) = error else { return unknownCount += 1 }
        unavailableCount += 1
        guard let wrapped else { return isDefaultKeyInDoubt = true }
        let version = KeyVersion(of: wrapped)
        if missing.count < Self.missingCountMax || missing[version] != nil {
            missing[version] = (wrapped, problem, .now + Self.memory)
        }
    }
}

extension KeyManager {
    /// What an operator has to mend, in whole sentences.
    package var problems: [String] {
        let met: [String?] = failures.withLock { [$0.defaultKeyProblem] + $0.missing.values.map { $0.problem } }
        let isLasting = failures.withLock { $0.builtInProblemCount > 3 }
        return Set((met + [isLasting ? builtIn.problem : nil, keyring?.problem, vault?.problem]).compactMap { $0 }).sorted()
    }

    /// Of requests that named no existing key, and of those whose key was out of reach.
    package var failureCounts: (unknown: Int, unavailable: Int) { failures.withLock { ($0.unknownCount, $0.unavailableCount) } }

    /// The keys in this node's memory. A current one is used for new objects, unless Vault is preferred and has its name.
    package var localKeys: [(version: KeyVersion, isCurrent: Bool)] {
        let ring = keyring?.keys ?? KeySet([])
        let current = usesBuiltInKey ? builtIn.current?.label : nil
        return (ring.all + builtIn.keys.all).map(\.label).map { label in
            (KeyVersion(of: label), label == current || label == ring.current[label.name]?.label)
        }
    }

    /// Nil: it is among the problems, or it is the built-in key, and this node does not have that yet.
    @discardableResult
    package func checkDefaultKey() async -> KeyVersion? {
        if usesBuiltInKey { return builtIn.current.map { KeyVersion(of: $0.label) } }
        switch await currentVersion(keyID: "") {
        case .success(let version):
            failures.withLock { ($0.defaultKeyProblem, $0.isDefaultKeyInDoubt) = (nil, false) }
            return version
        case .failure(let error):
            failures.withLock { ($0.defaultKeyProblem, $0.isDefaultKeyInDoubt) = (error.message, true) }
            return nil
        }
    }

    /// Refreshes every second, and logs what changes.
    package var worker: Worker {
        Worker("key-refresh", WorkerSchedule(every: .seconds(1)), state: [String]()) { [self] told, context in
            await refresh()
            guard context.isActive else { return .notDue }
            let problems = problems
            for problem in problems where !told.contains(problem) {
                logger.error("Encryption keys are unavailable", metadata: ["reason": "\(problem)"])
            }
            if problems.isEmpty, !told.isEmpty { logger.notice("No encryption key is known to be unavailable any more") }
            told = problems
            if let problem = keyring?.problem ?? vault?.problem { context.fail(problem) }
            return .idle
        }
    }

    /// Reads the files again, and finds out which problems are over.
    package func refresh() async {
        await keyring?.reload(logger)
        await vault?.check()
        await builtIn.keepUsedKeys()
        let hasProblem = usesBuiltInKey && builtIn.problem != nil
        failures.withLock { $0.builtInProblemCount = hasProblem ? $0.builtInProblemCount + 1 : 0 }
        if failures.withLock({ $0.isDefaultKeyInDoubt }) { await checkDefaultKey() }
        for (version, entry) in failures.withLock({ $0.missing }) {
            let dataKey =
                version.provider == .vault ? try? await vault?.unwrap(entry.sample, for: .reading) : unwrapAtHand(entry.sample)
            if dataKey != nil || entry.until < .now { failures.withLock { $0.missing[version] = nil } }
        }
    }
}
