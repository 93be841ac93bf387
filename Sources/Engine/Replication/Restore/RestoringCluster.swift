import Backup
import BodyIdentity
import BodyReplication
import Engines
import MetadataState
import Raft
import ReplicaCore
import Synchronization

/// The members, as the proof of one restore sees them.
final class RestoringCluster: RunningCluster {
    private let engine: ReplicatedEngine
    private let bodies: ReplicatedBodyStore
    private let members: [NodeID]
    private let state: Mutex<RestoreAttempt>

    init(_ engine: ReplicatedEngine, _ bodies: ReplicatedBodyStore, _ attempt: RestoreAttempt) {
        (self.engine, self.bodies, members) = (engine, bodies, attempt.members)
        state = Mutex(attempt)
    }

    /// With what was heard and sent so far.
    var attempt: RestoreAttempt { state.withLock { $0 } }

    func view() async throws(EngineError) -> EngineView { try await engine.view(.linearizable) }

    func holdings(of ids: [BodyID]) async -> [BodyHolding] {
        let answers = await engine.node.bodies.holdings(
            ids, of: attempt.members, for: attempt.id, within: RestoreSender.memberMilliseconds)
        let missing = Set(state.withLock { $0.heard(answers, about: ids) })
        let silent = members.filter { member in !answers.contains { $0.node == member } }.map(\.rawValue)
        return ids.enumerated().map { place, id in
            BodyHolding(isOnQuorum: !missing.contains(id), isOnAny: answers.contains { $0.holds[place] }, silentNodes: silent)
        }
    }

    func makeReader() -> any StoredBodyReader { bodies.makeReader(for: .backup) }

    func makeWriter(for id: BodyID) async throws(EngineError) -> any ObjectBodyWriter {
        state.withLock { if $0.sent.count < RestoreSender.discardCountMax { $0.sent.append(id) } }
        return try await bodies.makeWriter(restoring: id)
    }
}
