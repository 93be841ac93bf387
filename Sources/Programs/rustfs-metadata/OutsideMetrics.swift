import Engines
import MetadataState
import Telemetry

extension PrometheusMetricsFactory {
    /// A scrape touches neither the disk nor a store. A node without outside stores has none of these metrics.
    func registerOutsideStores(_ coordinator: Coordinator) {
        guard !coordinator.engine.outside.settings.stores.isEmpty else { return }
        describe(
            "rustfs_metadata_outside_request_duration_seconds",
            "The duration of successful requests to an outside store, with their retries. A get counts until it is answered.")
        registerCollector { coordinator.outsideSamples }
    }
}

extension Coordinator {
    fileprivate var outsideSamples: [MetricSample] {
        let (state, figures, moved) = ((try? engine.publication.view())?.outside, engine.outside.figures, mover.figures)
        let queued = state?.moves ?? BodyCount()
        let jobCount: UInt64 = state?.jobCount ?? 0
        let common: [MetricSample] = [
            .gauge("outside_cache_bytes", "The size of this node's cache of outside stores.", figures.cacheByteCount),
            .gauge("outside_cache_capacity_bytes", "The limit of the cache.", figures.cacheByteCountMax),
            .counter("outside_cache_hits", "Blocks that were read from the cache.", figures.cacheHitCount),
            .counter("outside_cache_misses", "Blocks that the cache lacked.", figures.cacheMissCount),
            .gauge("outside_upload_buffer_bytes", "Memory held for uploads to outside stores.", figures.bufferedByteCount),
            .gauge("outside_moves_pending", "Bodies that are queued to move, in the whole cluster.", queued.count),
            .gauge("outside_moves_pending_bytes", "The size of the bodies that are queued to move.", queued.bytes),
            .gauge("outside_move_jobs", "Buckets and objects whose bodies are still being queued.", jobCount),
            .gauge("outside_moves_failing", "Bodies whose move this node has to retry.", moved.failingCount),
            .counter("outside_moved", "Bodies that this node has moved.", moved.movedCount),
            .counter("outside_moved_bytes", "Bytes that this node has moved.", moved.movedByteCount),
            .counter("outside_move_failures", "Failed attempts by this node to move a body.", moved.failureCount),
        ]
        return common + figures.stores.flatMap { samples(of: $0, state?[store: $0.name]) }
    }

    private func samples(of store: OutsideFigures.Store, _ record: OutsideStoreRecord?) -> [MetricSample] {
        var samples: [MetricSample] = []
        let labels = [("store", store.name)]
        func gauge(_ name: String, _ help: String, _ value: UInt64?, _ more: (String, String)...) {
            samples.append(.gauge("outside_\(name)", help, value ?? 0, labels: more + labels))
        }
        func counter(_ name: String, _ help: String, _ value: UInt64?) {
            samples.append(.counter("outside_\(name)", help, value ?? 0, labels: labels))
        }
        gauge("up", "0 while this node cannot use the outside store.", store.problem == nil ? 1 : 0)
        gauge("warnings", "Settings of the store's bucket that are doubtful or unreadable.", UInt64(store.warnings.count))
        counter("requests", "Requests to the store, not counting retries.", store.requestCount)
        counter("failures", "Requests to the store that failed despite retries.", store.failureCount)
        counter("read_bytes", "Bytes that this node has read from the store.", store.readByteCount)
        counter("written_bytes", "Bytes that this node has written to the store.", store.writtenByteCount)
        counter("corrupt_reads", "Reads that found a missing or damaged segment.", store.corruptionCount)
        for (state, copies) in [("live", record?.live), ("reserved", record?.reserved), ("released", record?.released)] {
            gauge("copies", "The cluster's bodies in the store.", copies?.count, ("state", state))
            gauge("bytes", "The size of those bodies. Unfinished ones count as 0.", copies?.bytes, ("state", state))
        }
        let collection = collector.figures[store.name]
        counter("collected", "Released bodies that this node has deleted from the store.", collection?.deletedCount)
        counter("collection_failures", "Rounds of deletion on this node that had a problem.", collection?.failureCount)
        gauge("collection_failing", "1 if the last round of deletion had a problem.", collection?.problem == nil ? 0 : 1)
        gauge("collection_stopped", "1 while the lineage has two histories.", collection?.isStopped == true ? 1 : 0)
        gauge("unconfirmed_deletions", "Bodies that are too many to delete unless confirmed.", collection?.unconfirmedCount)
        gauge("claimed_bytes", "Released bytes that only claims keep, as the leader last saw.", collection?.heldBytes)
        let report = scrub.figures[store.name]
        for (kind, count) in [
            ("missing", report?.missingCount), ("damaged", report?.damagedCount), ("stray", report?.strayCount),
        ] {
            gauge("scrub_segments", "What this node's last scrub found.", count, ("finding", kind))
        }
        gauge("scrub_timestamp_seconds", "When that scrub ended, or 0.", report.map { $0.finishedMilliseconds / 1000 })
        return samples
    }
}
