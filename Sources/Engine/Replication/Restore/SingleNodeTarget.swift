import Backup
import BodyIdentity
import BodyReplication
import Engines
import KeyValueStore
import MetadataState
import NIOPosix
import Raft
import ReplicaCore

/// Carries out the steps of a restore on a node that has no log.
struct SingleNodeTarget: RestoreTarget {
    let engine: LocalEngine

    var ownID: NodeID { NodeID(1) }
    var bodyStore: any BodyStore { engine.bodies }

    func standing() async -> (version: ClusterVersion, cluster: UInt64?) { (.newest, nil) }

    func members() async -> Configuration { Configuration(voters: [ownID]) }

    func requireRoom(for need: (NodeID) -> NodeRoom.Need) async throws(RestoreError) {
        let room = await engine.readThreads.runBlocking { [engine] in
            try? NodeRoom(
                measuring: engine.keyValuePath, engine.objectDataPath, reservedByteCount: engine.reservedByteCount,
                engine.fileSystem)
        }
        guard case let room?? = room else { throw .refused(EngineError(.ioError, "this node cannot measure its free space")) }
        let shortages = room.shortages(for: need(ownID))
        guard shortages.isEmpty else { throw .noRoom(shortages.map { (ownID.rawValue, $0) }) }
    }

    func holdings(_ ids: [BodyID], of members: [NodeID], for restore: RestoreID) async -> [(node: NodeID, holds: [Bool])] {
        guard let holds = await engine.holds(ids) else { return [] }
        return [(ownID, holds)]
    }

    func makeWriter(restoring id: BodyID?) async throws(EngineError) -> any ObjectBodyWriter {
        try await bodyStore.makeWriter(returning: id ?? bodyStore.makeBodyID())
    }

    func entry(of view: EngineView) -> LogIndex { LogIndex(view.applied.index) }

    func pauseIfAlone() async -> Bool {
        await engine.pauseWrites()
        return true
    }

    func perform(_ step: RestoreStep, restoring saved: ExportedState) async -> ProposalOutcome {
        var result = Result<MetadataReply, EngineError>.success(.done)
        do throws(EngineError) {
            switch step {
            case .begin: try await engine.beginRestore()
            case .cancel: engine.endRestore()
            case .replace(let replacement): try await replaceState(with: saved.store, as: replacement.restore.lineage)
            }
        } catch { result = .failure(error) }
        return .committed(LogIndex(engine.publication.appliedIndex ?? 0), .change(result))
    }

    private func replaceState(with store: RocksDBStore, as lineage: OutsideID) async throws(EngineError) {
        try await engine.replaceState(with: store) { running, transaction throws(MetadataStoreFailure) in
            var machine = try MetadataStateMachine(loading: store.makeSnapshot())
            try machine.succeed(alone: running, as: lineage, in: transaction)
        }
    }

    func discard(_ ids: [BodyID]) { bodyStore.lifetimes.release(ids) }
}
