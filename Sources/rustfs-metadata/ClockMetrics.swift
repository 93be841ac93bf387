import Metadata
import Replication
import Telemetry

extension PrometheusMetricsFactory {
    /// Exports how this node's clock compares with the others', once that is known.
    func registerClock(_ engine: ReplicatedMetadataEngine) {
        registerCollector {
            let time = engine.time
            guard let offset = engine.clockOffsetMilliseconds, time.latest != .max else { return [] }
            return [
                MetricSample(
                    name: "rustfs_metadata_clock_offset_seconds",
                    help: "How far this node's clock is ahead of the majority's; negative: behind.",
                    value: Double(offset) / 1000),
                MetricSample(
                    name: "rustfs_metadata_clock_uncertainty_seconds",
                    help: "From the earliest to the latest time that the majority's clocks allow.",
                    value: Double(time.latest - time.earliest) / 1000),
            ]
        }
    }
}
