import AdminAPI
package import Engines
import KeyValueStore
import Replication

extension LocalEngine: ServedEngine {
    func readiness(forEventualReads: Bool) async -> AdminService.Readiness {
        let status = status()
        if status.isClosed { return .notReady("the engine is closed") }
        return status.writeFailure.map { .notReady("writes have failed: \($0)") } ?? .ready
    }

    func fault() async -> EngineStop? {
        writeFailure.map { EngineStop(reason: $0, remedy: StopRemedy(failure: $0)) }
    }

    func isDraining() async -> Bool { false }

    var tenantWeights: [String: Int] { [:] }

    var restoring: SnapshotRestorer? { nil }

    var storeFigures: [KeyValueStoreStatistic] { status().storeFigures }
}
