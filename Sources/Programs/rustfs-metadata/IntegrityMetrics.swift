import Engines
import Telemetry

/// The checks of the store and the scrub of bodies, which both engines run.
enum IntegrityMetrics {
    static func storeCheck(isRunning: Bool, millisecondsAgo: UInt64?) -> [MetricSample] {
        let running = MetricSample.gauge(
            "store_checking", "1 while the records of the store are being checked.", isRunning ? 1 : 0)
        guard let millisecondsAgo else { return [running] }
        let age = Double(millisecondsAgo) / 1000
        return [running, .gauge("store_check_age_seconds", "Time since all records of the store were last checked.", age)]
    }

    static func scrub(_ round: BodyScrub.Round?, verifiedByteCount: UInt64, damagedBlockCount: UInt64) -> [MetricSample] {
        let counts: [MetricSample] = [
            .counter("bodies_damaged_blocks", "Blocks found damaged.", damagedBlockCount),
            .counter("bodies_verified_bytes", "Bytes that the scrub has verified.", verifiedByteCount),
        ]
        guard let round else { return counts }
        let ratio = round.totalByteCount == 0 ? 1 : Double(round.verifiedByteCount) / Double(round.totalByteCount)
        return counts + [.gauge("bodies_scrub_ratio", "Completed fraction of the current scrub round.", ratio)]
    }

    /// - Parameter status: nil in a cluster.
    static func singleNode(_ status: LocalIntegrity.Status?) -> [MetricSample] {
        let help = "Damaged or missing bodies of a single node, or 1 if its store is damaged. Always 0 in a cluster."
        let damage: [MetricSample] = [
            .gauge("single_node_damage", help, status?.damagedBodyCount ?? 0, labels: [("part", "bodies")]),
            .gauge("single_node_damage", help, status?.storeDamage == nil ? 0 : 1, labels: [("part", "store")]),
        ]
        guard let status else { return damage }
        let figures = status.scrub
        return damage + storeCheck(isRunning: status.isCheckingStore, millisecondsAgo: status.millisecondsSinceStoreCheck)
            + scrub(figures.round, verifiedByteCount: figures.verifiedByteCount, damagedBlockCount: figures.damagedBlockCount)
    }
}
