import Engines
import KeyManagement
import Logging
import MetadataState
import ReplicaCore
import Replication

/// Tells the replica which keys and outside stores this node lacks (docs/operations/takeover.md).
struct SupplyWatch: Sendable {
    /// A leader that runs the library has no keys, and never answers.
    private static let attemptCountMax = 3
    /// Each call opens a connection.
    private static let callPause = Duration.seconds(3)

    let engine: ReplicatedEngine
    let keys: KeyManager
    let logger: Logger

    /// Returns when it is cancelled.
    func run() async {
        async let stores: Void = watchStores()
        await watchKeys()
        await stores
    }

    private func watchStores() async {
        repeat {
            engine.node.report(lacksOutsideStore: !engine.outside.missingStores().isEmpty)
            engine.node.report(engine.outside.isNeededStoreFailing ? .storeAccess : [], among: .storeAccess)
        } while (try? await Task.sleep(for: .seconds(1))) != nil
    }

    private func watchKeys() async {
        var check = KeyAudit(keys)
        var leaderSamples: [WrappedKey] = []
        var (attemptsLeft, callAt) = (Self.attemptCountMax, ContinuousClock.now)
        var logged: Set<KeyVersion> = []
        repeat {
            guard let isNeeded = await engine.needsKeyCheck() else { continue }
            guard isNeeded else {
                engine.offer(keySamples: nil)
                engine.node.report([], among: [.keys, .check])
                continue
            }
            let status = await engine.node.status()
            if status.role == .leader {
                (leaderSamples, attemptsLeft) = ([], 0)
            } else if status.leader != nil, status.version >= ClusterVersion.takeover.rawValue, .now >= callAt {
                attemptsLeft = max(0, attemptsLeft - 1)
                if let bytes = await engine.leadersKeySamples(), let answer = try? KeySamples(document: bytes) {
                    (leaderSamples, attemptsLeft) = (answer.keys, 0)
                }
                if attemptsLeft == 0 { callAt = .now + Self.callPause }
            }
            await check.search(engine, applied: status.applied.index)
            let verdict = await check.verdict(leaderSamples: leaderSamples)
            if Task.isCancelled { return }
            engine.offer(keySamples: KeySamples(verdict.samples).encode())
            let awaitsLeader = attemptsLeft > 0 && status.version >= ClusterVersion.takeover.rawValue
            engine.node.report(Lacks(verdict).union(awaitsLeader ? .check : []), among: [.keys, .check])
            let missing = verdict.leaderKeys.union(verdict.objectKeys)
            for key in missing.subtracting(exchange(&logged, with: missing)) {
                logger.warning("This node lacks an encryption key that the cluster uses", metadata: ["key": "\(key)"])
            }
        } while (try? await Task.sleep(for: .seconds(1))) != nil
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
