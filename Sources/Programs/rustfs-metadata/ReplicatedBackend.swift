import AdminAPI
import Engines
import KeyValueStore
import Logging
import ReplicaCore
import Replication
import RustFSMetadata

extension ReplicatedEngine: ServedEngine {
    func readiness(forEventualReads: Bool) async -> AdminService.Readiness {
        let obstacle = await currentReadiness().obstacle(forEventualReads: forEventualReads)
        return obstacle.map { .notReady($0) } ?? .ready
    }

    func fault() async -> EngineStop? {
        guard let reason = await node.reasonOfStop() else { return nil }
        // A reader that was reaped joins again when it restarts.
        let remedy = reason == .removed && ClusterJoiner.isReader(self) ? StopRemedy.reopening : StopRemedy(reason)
        return EngineStop(reason: "the replica has stopped: \(reason)", remedy: remedy)
    }

    var tenantWeights: [String: Int] { node.topology.tenantWeights.mapValues { Int($0) } }

    func makeRestorer(logger: Logger) -> SnapshotRestorer { restorer }

    var storeFigures: [KeyValueStoreStatistic] { node.storeFigures }
}
