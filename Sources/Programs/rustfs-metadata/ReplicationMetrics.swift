import AdminAPI
import BodyReplication
import Engines
import MetadataState
import ReplicaCore
import Replication
import Telemetry

extension PrometheusMetricsFactory {
    /// Exports what a node of a cluster says of itself and its peers.
    func registerReplication(_ engine: ReplicatedEngine) {
        for (name, help) in Self.replicationHelp { describe(name, help) }
        registerCollector {
            let status = await engine.node.status()
            var samples: [MetricSample] = [
                .gauge("raft_commit_index", "Index of the last entry known to be committed.", status.commitIndex),
                .gauge("raft_last_index", "Index of the last entry in this node's log.", status.lastIndex),
                .gauge("leader_id", "Id of the leader as known to this node; 0 if there is none.", status.leader ?? 0),
                .gauge("ready", "1 while this node serves requests.", status.state == .ready ? 1 : 0),
                .flag(
                    "cut_off", "1 while this node refuses requests because it cannot reach a quorum or apply writes.",
                    engine.publication.isCutOff),
                .gauge("nodes", "Members of the cluster, including learners.", status.peers.count),
                .gauge(
                    "nodes_healthy", "Healthy members, including this node.",
                    status.peers.count { $0.status == .healthy }),
                .counter("peer_sent_bytes", "Bytes of frames sent to peers.", status.transport.bytesSent),
                .counter("peer_received_bytes", "Bytes of frames received from peers.", status.transport.bytesReceived),
                .counter(
                    "peer_dropped_frames", "Outgoing frames dropped because there was no connection or no buffer space.",
                    status.transport.framesDropped),
                .counter(
                    "peer_handshakes_failed", "Connections to the peer port that failed the peer handshake.",
                    status.transport.handshakesFailed),
                .gauge("peers_connected", "Peers with an open control connection.", status.transport.connected),
            ]
            samples += Self.samples(of: status.load)
            samples += Self.samples(of: status.store)
            samples += Self.samples(of: engine.keeper.status)
            samples += engine.document(of: status).siteSamples
            let stop = await engine.node.reasonOfStop()
            let isSuperseded = if case .superseded = stop { true } else { false }
            samples.append(.flag("superseded", "1 if another cluster has superseded this node's.", isSuperseded))
            samples.append(
                .gauge(
                    "epoch_timestamp_seconds", "The time in the epoch of this node's cluster; 0 if it has none.",
                    Double(status.topology.epoch.milliseconds) / 1000))
            for peer in status.peers {
                let labels = [("node", "\(peer.id)")]
                samples.append(
                    .gauge(
                        "node_healthy", "1 if the labeled node is healthy, as seen by this node.",
                        peer.status == .healthy ? 1 : 0, labels: labels))
                samples.append(
                    .flag(
                        "node_unfit", "1 if a disk of the labeled node is full, failing or stalled, as seen by this node.",
                        peer.fitness != .fit, labels: labels))
                samples += NodeProblem.allCases.map { problem in
                    .gauge(
                        "node_problem", "1 if the labeled node has the labeled problem, as seen by this node.",
                        peer.problems.contains(problem) ? 1 : 0, labels: labels + [("problem", problem.name)])
                }
                if let lag = peer.lagEntries {
                    samples.append(
                        .gauge(
                            "replication_lag_entries", "Entries that the node is missing, as seen by the leader.", lag,
                            labels: labels))
                }
                if let lag = peer.lagMilliseconds {
                    samples.append(
                        .gauge(
                            "replication_lag_seconds", "How long the leader has had the entries that the node is missing.",
                            Double(lag) / 1000, labels: labels))
                }
            }
            return samples + Self.samples(ofClock: engine)
        }
    }

    /// How this node's clock compares with the others', once that is known.
    private static func samples(ofClock engine: ReplicatedEngine) -> [MetricSample] {
        let time = engine.time
        guard let offset = engine.clockOffsetMilliseconds, time.latest != .max else { return [] }
        return [
            .gauge(
                "clock_offset_seconds", "Offset of this node's clock from the majority's; positive if it is ahead.",
                Double(offset) / 1000),
            .gauge(
                "clock_uncertainty_seconds",
                "Interval between the earliest and the latest time that the majority's clocks allow.",
                Double(time.latest - time.earliest) / 1000),
        ]
    }

    private static func samples(of load: RaftNodeStatus.Load) -> [MetricSample] {
        var samples: [MetricSample] = [
            .gauge("proposals_waiting", "Writes from this node's clients that are waiting for an outcome.", load.proposals),
            .gauge("reads_waiting", "Reads waiting for their read index.", load.reads),
            .gauge("log_queue_depth", "Log batches that are not yet durable.", load.logBatches),
            .gauge("apply_queue_depth", "Committed entries that this node has not yet applied.", load.applyingEntries),
            .gauge("log_bytes", "Approximate size in bytes of the entries retained in the log.", load.logByteCount),
            .gauge(
                "snapshot_index", "Index of the last entry in the newest snapshot; 0 if there is none.",
                load.snapshotIndex),
            .gauge("snapshot_bytes", "Size of the newest snapshot in bytes.", load.snapshotByteCount),
            .gauge("snapshots_sending", "Snapshots being sent to followers.", load.snapshotsSent),
        ]
        if let share = load.receivedShare {
            samples.append(.gauge("snapshot_reception_ratio", "Fraction of the incoming snapshot received so far.", share))
        }
        return samples
    }

    private static func samples(of store: StoreStatus) -> [MetricSample] {
        IntegrityMetrics.storeCheck(isRunning: store.isChecking, millisecondsAgo: store.millisecondsSinceCheck) + [
            .counter("store_rebuilds", "Number of times that a snapshot replaced a damaged store.", store.rebuildCount)
        ]
    }

    private static func samples(of bodies: BodyKeeperStatus) -> [MetricSample] {
        let samples: [MetricSample] = [
            .gauge("bodies_missing", "Object bodies that are missing on this node.", bodies.missingCount),
            .gauge("bodies_missing_bytes", "Total size of the missing bodies in bytes.", bodies.missingByteCount),
            .gauge("bodies_unnamed", "Orphaned body files found by the last pass.", bodies.orphanCount),
            .counter(
                "bodies_repaired", "Bodies fetched from peers because they were missing or damaged.",
                bodies.counts.repairedBodies),
            .counter("bodies_repaired_bytes", "Total size of the repaired bodies in bytes.", bodies.counts.repairedBytes),
            .counter("bodies_imported_bytes", "Bytes of bodies received from other sites.", bodies.importedByteCount),
            .gauge("bodies_waiting_uploads", "Uploads that wait for a peer to have room.", bodies.transfers.waitingUploadCount),
            .gauge(
                "bodies_outstanding_bytes", "Bytes of uploads that peers have been sent and have not written.",
                bodies.transfers.outstandingByteCount),
            .gauge(
                "bodies_unwritten_bytes", "Bytes of the peers' uploads that wait for this node's disk.",
                bodies.transfers.heldByteCount),
            .counter("bodies_repaired_blocks", "Blocks rewritten from a peer's copy.", bodies.counts.repairedBlocks),
            .counter("bodies_remote_reads", "Reads served from a peer's copy.", bodies.counts.remoteReads),
            .counter(
                "bodies_abandoned", "Bodies deleted because nothing ever referred to them.", bodies.counts.abandonedBodies),
        ]
        return samples
            + IntegrityMetrics.scrub(
                bodies.scrub, verifiedByteCount: bodies.counts.verifiedBytes, damagedBlockCount: bodies.counts.damagedBlocks)
    }

    /// What replication itself records, by swift-metrics, which knows no help texts.
    private static let replicationHelp = [
        ("rustfs_metadata_apply_inline_total", "Batches that the Raft loop applied directly, without the applier thread."),
        ("rustfs_metadata_apply_batch_size", "Entries in a batch applied to the store."),
        ("rustfs_metadata_apply_duration_seconds", "Time to apply one batch of committed entries."),
        ("rustfs_metadata_log_write_duration_seconds", "Duration of one log write, including the sync."),
        ("rustfs_metadata_log_write_size_bytes", "Bytes of entries in one log write."),
        ("rustfs_metadata_raft_term", "Current Raft term of this node."),
        ("rustfs_metadata_raft_is_leader", "1 on the leader."),
        ("rustfs_metadata_has_leader", "1 if this node knows a leader."),
        (
            "rustfs_metadata_raft_leader_changes_total",
            "Number of times that this node started following a leader or became the leader."
        ),
        (
            "rustfs_metadata_read_index_latency_seconds",
            "Time that reads wait until the local state is known to be fresh enough."
        ),
    ]
}
