import AdminDocuments
import Backup
import Engines
import HTTP1Server
import KeyValueStore
import MetadataState
package import Telemetry

extension AdministeredNode {
    /// The page must stay short. The fullest quotas are exported, so that the alert still fires.
    private static let quotaCountMax = 1000
    /// Likewise, the queues with the oldest entries.
    private static let queueCountMax = 100

    package func samples() async -> [MetricSample] {
        let stored = try? await read(.eventual) { reader throws(MetadataReadError) in
            try lifecycleSamples(reader) + quotaSamples(reader) + coordinationSamples(reader) + accountSamples(reader)
                + backupSamples(reader)
        }
        let figures = lifecycleWorker.figures
        let own: [MetricSample] = [
            .counter(
                "lifecycle_scanned", "Versions and uploads that this node has checked against rules.", figures.scannedCount),
            .counter("lifecycle_locked", "Expired versions kept because of a lock, counted in each pass.", figures.lockedCount),
            .counter(
                "lifecycle_spared", "Expired versions kept because their successors cannot be read, counted in each pass.",
                figures.sparedCount),
            .counter("lifecycle_transitions", "Versions whose storage class this node has changed.", figures.transitionCount),
            .counter("lifecycle_failures", "Passes on this node that an error interrupted.", figures.failureCount),
            .counter(
                "lease_keep_alives", "Lease renewals that clients have sent to this node.", coordinator.leases.keepAliveCount),
            .gauge("watchers", "Watches of the change feed that are open on this node.", coordinator.watchers.count),
            .counter(
                "watcher_wakeups", "Times that a watcher was woken for changes, a progress message or a check of its right.",
                coordinator.watchers.wakeCount),
            .gauge("client_memory_waiting_requests", "Requests that wait in line for memory.", budget.waitingCount),
        ]
        return own + (stored ?? [])
    }

    private func backupSamples(_ reader: Reader) throws(MetadataReadError) -> [MetricSample] {
        let last = try lastBackup(in: reader)
        let age: Double = last.map { Double($0.ageSeconds) } ?? .infinity
        let help = "The age of the last good backup, or +Inf if there is none."
        let incomplete: Int = (exporter.incompleteIndex ?? 0) > (last?.index ?? 0) ? 1 : 0
        return [
            .gauge("backup_age_seconds", help, age),
            .gauge("backup_incomplete", "1 if this node has written an incomplete backup since the last good one.", incomplete),
        ]
    }

    private func accountSamples(_ reader: Reader) throws(MetadataReadError) -> [MetricSample] {
        var samples: [MetricSample] = []
        for use in try accountUse(in: reader).prefix(Self.quotaCountMax) {
            let labels = [("account", use.account), ("resource", use.resource)]
            samples.append(.gauge("account_used", "What an account uses of a resource.", use.used, labels: labels))
            samples.append(.gauge("account_limit", "What an account may use of a resource.", use.limit, labels: labels))
        }
        return samples
    }

    private func lifecycleSamples(_ reader: Reader) throws(MetadataReadError) -> [MetricSample] {
        let now = engine.time.now
        var oldest = now
        let status = try lifecycle(in: reader) { record in
            let start = record.place.startedMilliseconds
            if start > 0, !readThrough.contains(record.bucket) { oldest = min(oldest, start) }
        }
        let (totals, lockCount) = (status.totals, try reader.buckets(where: { $0.controls.hasLock }).count)
        var samples: [MetricSample] = [
            .gauge("lifecycle_paused", "1 while an operator has paused lifecycle.", Int(status.paused ? 1 : 0)),
            .gauge("lifecycle_buckets", "Buckets that have lifecycle rules.", status.bucketCount),
            .gauge("lifecycle_buckets_pending", "Buckets whose pass is due or running.", status.pendingCount),
            .gauge(
                "lifecycle_oldest_pass_age_seconds", "The longest time since a bucket's latest pass began.",
                (now - oldest) / 1000),
            .gauge(
                "lifecycle_clock_gap_seconds", "How far expiry and retentions lag behind a clock in doubt.",
                status.clock.gapSeconds),
            .counter("lifecycle_expired_bytes", "Bytes that rules have deleted in the whole cluster.", totals.bytes),
            .gauge("object_lock_buckets", "Buckets that have object lock enabled.", lockCount),
        ]
        for (kind, count) in [
            ("object", totals.objects), ("noncurrent_version", totals.noncurrentVersions),
            ("delete_marker", totals.deleteMarkers), ("upload", totals.uploads),
        ] {
            samples.append(
                .counter("lifecycle_expired", "What rules have expired in the whole cluster.", count, labels: [("kind", kind)]))
        }
        return samples
    }

    private func coordinationSamples(_ reader: Reader) throws(MetadataReadError) -> [MetricSample] {
        let counts = try coordination(in: reader)
        var samples: [MetricSample] = [
            .gauge("leases", "Leases in the whole cluster.", counts.leases),
            .counter("leases_expired", "Leases that have expired in the whole cluster.", counts.expiredLeases),
            .gauge(
                "part_tasks", "Objects and uploads whose parts wait for background work, up to 1,000.", counts.partTasks),
            .gauge("released_bodies", "Released external bodies that wait to be acknowledged.", counts.releasedBodies),
            .gauge(
                "external_census_running", "1 while the external bodies from before an upgrade are counted.",
                Int(counts.censusRunning ? 1 : 0)),
        ]
        for queue in try released(in: reader, countMax: Self.queueCountMax).queues {
            let labels = [("account", queue.account), ("bucket", queue.bucket)]
            samples.append(
                .gauge("released_queue_length", "Released bodies in a bucket's queue.", queue.length, labels: labels))
            guard let age = queue.oldestAgeSeconds else { continue }
            samples.append(.gauge("released_queue_age_seconds", "The age of the queue's oldest entry.", age, labels: labels))
        }
        return samples
    }

    private func quotaSamples(_ reader: Reader) throws(MetadataReadError) -> [MetricSample] {
        var samples: [MetricSample] = []
        for quota in try quotas(in: reader).sorted(by: { $0.usedPercent > $1.usedPercent }).prefix(Self.quotaCountMax) {
            let labels = [("name", quota.name), ("scope", quota.scope.rawValue)]
            for case (let unit, let limit?, let used?) in [
                ("bytes", quota.maxBytes, quota.usedBytes), ("objects", quota.maxObjects, quota.usedObjects),
            ] {
                samples.append(
                    .gauge("quota_limit_\(unit)", "The \(unit) that a bucket or an account may have.", limit, labels: labels))
                samples.append(.gauge("quota_used_\(unit)", "The \(unit) that count against the quota.", used, labels: labels))
            }
            for case (let name, let help, let value?) in [
                ("quota_allowance_bytes", "The allowance for metadata, and that for request records.", quota.allowanceBytes),
                ("quota_used_metadata_bytes", "The metadata that counts against the allowance.", quota.usedMetadataBytes),
                (
                    "quota_used_request_bytes", "The lasting request records that count against the allowance.",
                    quota.usedRequestBytes
                ),
            ] { samples.append(.gauge(name, help, value, labels: labels)) }
        }
        return samples
    }
}
