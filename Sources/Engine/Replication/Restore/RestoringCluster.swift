import Backup
import BodyIdentity
import Engines
import MetadataState
import Raft
import ReplicaCore
import Synchronization

/// The members, as the proof of one restore sees them.
final class RestoringCluster: RunningCluster {
    private let engine: any CoordinatedEngine
    private let target: any RestoreTarget
    private let members: [NodeID]
    private let state: Mutex<RestoreAttempt>

    init(_ engine: any CoordinatedEngine, _ target: any RestoreTarget, _ attempt: RestoreAttempt) {
        (self.engine, self.target, members) = (engine, target, attempt.members)
        state = Mutex(attempt)
    }

    /// With what was heard and sent so far.
    var attempt: RestoreAttempt { state.withLock { $0 } }

    func view() async throws(EngineError) -> EngineView { try await engine.view(.linearizable) }

    func holdings(of ids: [BodyID]) async -> [BodyHolding] {
        let answers = await target.holdings(ids, of: attempt.members, for: attempt.id)
        let missing = Set(state.withLock { $0.heard(answers, about: ids) })
        let silent = members.filter { member in !answers.contains { $0.node == member } }.map(\.rawValue)
        return ids.enumerated().map { place, id in
            BodyHolding(isOnQuorum: !missing.contains(id), isOnAny: answers.contains { $0.holds[place] }, silentNodes: silent)
        }
    }

    func makeReader() -> any StoredBodyReader { target.bodyStore.makeReader(for: .backup) }

    func makeWriter(for id: BodyID) async throws(EngineError) -> any ObjectBodyWriter {
        state.withLock { if $0.sent.count < RestoreSender.discardCountMax { $0.sent.append(id) } }
        return try await target.makeWriter(restoring: id)
    }
}
