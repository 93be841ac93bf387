import Engines
import KeyValueStore
import MetadataState
import Telemetry

extension PrometheusMetricsFactory {
    /// Buckets whose figures are exported; the page must stay short however many there are.
    private static var bucketCountMax: Int { 1000 }

    /// Exports the engine's state and the counters of the buckets of these owners (canonical ids).
    func registerEngine(_ engine: some ServedEngine, owners: [String]) {
        for (name, help) in Self.engineHelp { describe(name, help) }
        registerCollector { IntegrityMetrics.singleNode(await (engine as? LocalEngine)?.integrity.status()) }
        registerCollector { engine.storeFigures.map(\.sample) }
        registerCollector {
            [
                .gauge("bodies_held", "Orphaned bodies that are kept until an operator decides.", engine.bodies.heldCount),
                .flag(
                    "bodies_disk_failing", "1 while the disk of mx_path returns errors or hangs.", engine.bodies.isDiskFailing),
            ]
        }
        registerCollector {
            let samples: [MetricSample]? = try? await engine.scan(.eventual) { reader throws(MetadataReadError) in
                try Self.bucketSamples(of: owners, reader.metadata)
            }
            return samples ?? []
        }
    }

    /// Reads the buckets once, because a listing for each owner would pass over those of all the others.
    private static func bucketSamples(
        of owners: [String], _ reader: MetadataReader<RocksDBSnapshot>
    ) throws(MetadataReadError) -> [MetricSample] {
        var counts: [String: Int] = [:]
        let found = try reader.buckets(where: { record in
            counts[record.owner.canonicalID, default: 0] += 1
            return counts[record.owner.canonicalID, default: 0] <= bucketCountMax
        })
        var byOwner = Dictionary(grouping: found) { $0.record.owner.canonicalID }
        var all: [MetricSample] = []
        for owner in owners {
            for (name, record) in byOwner.removeValue(forKey: owner) ?? [] where all.count < 3 * bucketCountMax {
                if let usage = try? reader.usage(of: record) { all += samples(of: usage, bucket: name) }
            }
        }
        return all
    }

    /// What the engine itself records, by swift-metrics, which knows no help texts.
    private static let engineHelp = [
        ("rustfs_metadata_write_latency_seconds", "Time from a write's arrival at the engine to its outcome."),
        ("rustfs_metadata_commit_duration_seconds", "Time to commit one batch of writes to the store, including the sync."),
        (
            "rustfs_metadata_apply_entry_duration_seconds",
            "Time to apply one entry other than a single PUT, without the commit."
        ),
        ("rustfs_metadata_commit_batch_size", "Writes in the last commit."),
        ("rustfs_metadata_write_queue_depth", "Writes waiting for the next commit."),
        ("rustfs_metadata_applied_index", "Index of the last operation visible to reads."),
        ("rustfs_metadata_part_cache_hits_total", "Reads of an object with many parts that found its manifest in memory."),
        ("rustfs_metadata_part_cache_misses_total", "Reads of an object with many parts that had to ask the store."),
        ("rustfs_metadata_s3_copied_bytes_total", "Bytes of copies, by method: shared with the source, or written again."),
        ("rustfs_metadata_s3_requests_total", "Requests by operation, HTTP status and, where there is one, error code."),
        (
            "rustfs_metadata_s3_request_duration_seconds",
            "Time from receiving a request's headers to the start of its response, excluding streaming of the response body."
        ),
        ("rustfs_metadata_writes_total", "Writes by outcome: applied, declined (for example by a precondition) or failed."),
    ]

    private static func samples(of usage: BucketTotals, bucket: String) -> [MetricSample] {
        let labels = [("bucket", bucket)]
        return [
            .gauge("bucket_objects", "Keys whose newest version is not a delete marker.", usage.objectCount, labels: labels),
            .gauge("bucket_versions", "All versions, delete markers included.", usage.versionCount, labels: labels),
            .gauge("bucket_bytes", "Total size of all versions in bytes.", usage.byteCount, labels: labels),
        ]
    }
}
