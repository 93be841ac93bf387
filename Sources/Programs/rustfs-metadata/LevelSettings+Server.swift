import Authorization
import Engines
import Logging
import MetadataState
import Replication
import RequestLog
import ServerSettings
import Telemetry

extension LevelSettings {
    init(_ replication: ServerConfiguration.Replication) {
        self.init()
        read =
            switch replication.readConsistency {
            case .linearizable: .linearizable
            case .boundedStaleness:
                .boundedStaleness(maxStalenessMilliseconds: UInt64(replication.stalenessMillisecondsMax))
            case .eventual: .eventual
            }
        write = replication.writeConsistency == .eventual ? .eventual : .strong
        permissionAgeMillisecondsMax = UInt32(replication.permissionAgeMillisecondsMax)
    }

    func warnIfDefeated(_ logger: Logger) {
        guard permissionAgeMillisecondsMax == 0 else { return }
        for (key, isWeak) in [("read_consistency", read != .linearizable), ("write_consistency", write != .strong)] where isWeak
        {
            logger.warning(
                "The configured consistency level does not apply to users or buckets with policies",
                metadata: [
                    "setting": "metadata.replication.\(key)",
                    "remedy": "set metadata.replication.max_permission_age_ms to the time that a revocation may take",
                ])
        }
    }

    /// A node learns the age of its state only from reads. Without these, an idle node would enter a partition with no time left.
    func workers(of engine: ReplicatedEngine) -> [Worker] {
        guard permissionAgeMillisecondsMax > 0 else { return [] }
        let period: Duration = .milliseconds(min(max(Int(permissionAgeMillisecondsMax) / 4, 100), 1000))
        let worker = Worker("permission-age", WorkerSchedule(every: period)) { _ in
            engine.awaitRead(.linearizable, completion: { _ in })
            return .idle
        }
        return [worker]
    }
}

extension AnsweredLevel {
    static var samples: [MetricSample] {
        func sample(_ kind: String, _ level: String, _ count: Int) -> MetricSample {
            .counter(
                "weak_requests", "Answers to requests that asked for a weak consistency level.", count,
                labels: [("kind", kind), ("level", level)])
        }
        let (reads, writes) = counts
        return [
            sample("read", "granted", reads.granted), sample("read", "raised", reads.raised),
            sample("write", "granted", writes.granted), sample("write", "raised", writes.raised),
        ]
    }
}
