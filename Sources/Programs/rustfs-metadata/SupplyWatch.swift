import Engines
import KeyManagement
import Logging
import MetadataState
import ReplicaCore
import Replication

/// Tells the replica which keys and outside stores this node lacks (docs/reference/takeover.md).
struct SupplyWatch: Sendable {
    /// A leader that runs the library has no keys, and never answers.
    private static let attemptCountMax = 3
    /// Each call opens a connection.
    private static let callPause = Duration.seconds(3)

    let engine: ReplicatedEngine
    let keys: KeyManager
    let logger: Logger

    private struct KeySearch {
        var audit: KeyAudit
        var leaderSamples: [WrappedKey] = []
        var attemptsLeft = SupplyWatch.attemptCountMax
        var callAt: ContinuousClock.Instant
        var logged: Set<KeyVersion> = []
    }

    var workers: [Worker] { [storeWorker, keyWorker] }

    private var storeWorker: Worker {
        Worker("takeover-stores", WorkerSchedule(every: .seconds(1))) { _ in
            engine.node.report(lacksOutsideStore: !engine.outside.missingStores().isEmpty)
            engine.node.report(engine.outside.isNeededStoreFailing ? .storeAccess : [], among: .storeAccess)
            return .idle
        }
    }

    private var keyWorker: Worker {
        let first = KeySearch(audit: KeyAudit(keys), callAt: engine.workers.clock.now)
        return Worker("takeover-keys", WorkerSchedule(every: .seconds(1)), state: first) { search, context in
            guard let isNeeded = await engine.needsKeyCheck() else { return .idle }
            guard isNeeded else {
                engine.offer(keySamples: nil)
                engine.node.report([], among: [.keys, .check])
                return .idle
            }
            let status = await engine.node.status()
            if status.role == .leader {
                (search.leaderSamples, search.attemptsLeft) = ([], 0)
            } else if status.leader != nil, context.clock.now >= search.callAt {
                search.attemptsLeft = max(0, search.attemptsLeft - 1)
                if let bytes = await engine.leadersKeySamples(), let answer = try? KeySamples(document: bytes) {
                    (search.leaderSamples, search.attemptsLeft) = (answer.keys, 0)
                }
                if search.attemptsLeft == 0 { search.callAt = context.clock.now + Self.callPause }
            }
            await search.audit.search(engine, applied: status.applied.index)
            let verdict = await search.audit.verdict(leaderSamples: search.leaderSamples)
            if Task.isCancelled { return .notDue }
            engine.offer(keySamples: KeySamples(verdict.samples).encode())
            let awaitsLeader = search.attemptsLeft > 0
            // Its own worker may not have seen the state yet, and the check must not pass before.
            engine.node.report(isMasterKeyMissing: keys.isMasterKeyMissing)
            engine.node.report(Lacks(verdict).union(awaitsLeader ? .check : []), among: [.keys, .check])
            let missing = verdict.leaderKeys.union(verdict.objectKeys)
            for key in missing.subtracting(exchange(&search.logged, with: missing)) {
                logger.warning("This node lacks an encryption key that the cluster uses", metadata: ["key": "\(key)"])
            }
            return .idle
        }
    }
}

extension Lacks {
    fileprivate init(_ verdict: KeyAudit.Verdict) {
        self = []
        if !verdict.leaderKeys.isEmpty { insert(.leaderKey) }
        if !verdict.objectKeys.isEmpty { insert(.objectKey) }
        if verdict.isKeyringBroken { insert(.keyringFile) }
        if verdict.isVaultFailing { insert(.vault) }
    }
}
