import AdminAPI
package import AdminDocuments
import BodyReplication
import Engines
import KeyValueStore
package import Raft
package import ReplicaCore
import Replication

extension ReplicatedEngine: ServedEngine {
    func readiness() async -> AdminService.Readiness {
        let status = await node.status()
        return status.obstacle.map { .notReady($0) } ?? .ready
    }

    func fault() async -> EngineStop? {
        await node.reasonOfStop().map { EngineStop(reason: "the replica has stopped: \($0)", remedy: StopRemedy($0)) }
    }

    var administration: (any ClusterAdministration)? { self }

    var restoring: SnapshotRestorer? { restorer }

    var isInCharge: Bool { node.isLeader }

    var storeFigures: [KeyValueStoreStatistic] { node.storeFigures }
}

extension ReplicatedEngine: ClusterAdministration {
    package func clusterStatus() async -> ClusterStatusDocument {
        var document = ClusterStatusDocument(await node.status(), bodies: keeper.status)
        document.bodies.held = bodies.heldCount
        return document
    }

    package func perform(_ command: OperatorCommand, timeoutMilliseconds: UInt64) async -> CommandOutcome {
        await node.ask(command, timeoutMilliseconds: timeoutMilliseconds)
    }

    package func checkStores(at index: LogIndex, timeoutMilliseconds: UInt64) async -> [NodeID: StoreVerdict]? {
        await node.checkStores(at: index, timeoutMilliseconds: timeoutMilliseconds)
    }
}
