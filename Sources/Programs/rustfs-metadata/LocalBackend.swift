import AdminAPI
package import Engines
import KeyValueStore
import Logging
import Replication

extension LocalEngine: ServedEngine {
    func readiness(forEventualReads: Bool) async -> AdminService.Readiness {
        let status = status()
        if status.isClosed { return .notReady("the engine is closed") }
        return status.writeFailure.map { .notReady("writes have failed: \($0)") } ?? .ready
    }

    func fault() async -> EngineStop? {
        guard let failure = writeFailure else { return nil }
        // The store may now exist only in this process, so a supervisor must not restart it.
        let hasLostFile = failure.contains("something has deleted, replaced or truncated")
        return EngineStop(reason: failure, remedy: hasLostFile ? .intervention : StopRemedy(failure: failure))
    }

    func isDraining() async -> Bool { false }

    var tenantWeights: [String: Int] { [:] }

    func makeRestorer(logger: Logger) -> SnapshotRestorer { SnapshotRestorer(self, logger: logger) }

    var storeFigures: [KeyValueStoreStatistic] { status().storeFigures }
}
