package import Engines
package import Logging
import Maintenance
package import MetadataState

/// The claim that a promoted cluster would take in its first round, taken before the promotion is decided.
package struct PromotionClaim: Sendable {
    /// A silent store must not keep the operator waiting in an outage.
    private static let durationMax = Duration.seconds(15)

    private let taking: ClaimTaking
    private let stores: [OutsideStoreRecord]

    package init(of state: OutsideState, at index: UInt64, committed: UInt64, for successor: OutsideID) {
        taking = ClaimTaking(promotingTo: successor, of: state.lineages, at: index, committed: committed)
        stores = state.stores.filter { $0.live.count > 0 }
    }

    /// Takes it in all stores that hold live copies, or in none. - Returns: the obstacle, if any.
    package func take(_ settings: OutsideSettings, _ logger: Logger) async -> String? {
        var written: [String: any OutsideStore] = [:]
        for record in stores {
            logger.notice(
                "The promotion claims outside bodies", metadata: ["claim": "\(taking.name)", "store": "\(record.name)"])
            var obstacle: String? = "the outside store \(record.name) is not configured on this node"
            if let client = settings.stores.first(where: { $0.name == record.name })?.client {
                let attempt = Task { await take(in: client, record) }
                let limit = Task {
                    try? await Task.sleep(for: Self.durationMax)
                    attempt.cancel()
                }
                let result = await attempt.value
                limit.cancel()
                if result.hasWritten { written[record.name] = client }
                obstacle = result.obstacle
            }
            guard let obstacle else { continue }
            await StateClaim.drop(taking.name, in: written, logger)
            return obstacle
        }
        return nil
    }

    private func take(in client: any OutsideStore, _ record: OutsideStoreRecord) async -> (obstacle: String?, hasWritten: Bool)
    {
        let store = "the outside store \(record.name)"
        var hasMarker = false
        do throws(EngineError) {
            hasMarker = try await OutsideMarker.exists(record.id, in: client, named: record.name)
            guard hasMarker else { return ("\(store) is not this cluster's bucket; check its url, bucket and prefix", false) }
            if try await taking.steps(in: record.name).run(in: client, named: record.name) { return (nil, true) }
            return (
                "another cluster has gone on without this node, and may have deleted bodies from \(store); prefer its nodes or a backup",
                false
            )
        } catch { return (Task.isCancelled ? "\(store) did not answer in time" : error.detail, hasMarker) }
    }
}
