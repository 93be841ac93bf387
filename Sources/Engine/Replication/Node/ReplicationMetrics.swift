import Metrics
import Raft
import RaftStorage
import Synchronization

/// Replication's figures for operators, under `rustfs_metadata_…`.
package final class ReplicationMetrics: Sendable {
    private let appliedIndex = Gauge(label: "rustfs_metadata_applied_index")
    private let applyBatchSize = Recorder(label: "rustfs_metadata_apply_batch_size")
    private let appliesAtOnce = Counter(label: "rustfs_metadata_apply_inline_total")
    private let term = Gauge(label: "rustfs_metadata_raft_term")
    private let isLeader = Gauge(label: "rustfs_metadata_raft_is_leader")
    private let hasLeader = Gauge(label: "rustfs_metadata_has_leader")
    private let leaderChanges = Counter(label: "rustfs_metadata_raft_leader_changes_total")
    private let writeLatency = Timer(label: "rustfs_metadata_write_latency_seconds")
    private let readLatency = Timer(label: "rustfs_metadata_read_index_latency_seconds")
    private let logWriteDuration = Timer(label: "rustfs_metadata_log_write_duration_seconds")
    private let logWriteSize = Recorder(label: "rustfs_metadata_log_write_size_bytes")
    private let applyDuration = Timer(label: "rustfs_metadata_apply_duration_seconds")
    private let writes = Mutex<(count: Int, time: Duration)>((0, .zero))

    package init() {}

    /// A batch is in the store, and readers see it.
    func applied(_ count: Int, index: LogIndex, in duration: Duration) {
        applyBatchSize.record(count)
        applyDuration.record(duration: duration)
        appliedIndex.record(Int64(clamping: index.rawValue))
    }

    func appliedAtOnce() { appliesAtOnce.increment() }

    func softState(_ softState: SoftState) {
        term.record(Int64(clamping: softState.term.rawValue))
        isLeader.record(softState.role == .leader ? 1 : 0)
        hasLeader.record(softState.leader == nil ? 0 : 1)
        if softState.leader != nil { leaderChanges.increment() }
    }

    /// The log has made something durable.
    func wrote(_ round: LogWriter.Round) {
        logWriteDuration.record(duration: round.duration)
        logWriteSize.record(round.byteCount)
        writes.withLock { $0 = ($0.count + 1, $0.time + round.duration) }
    }

    /// The log's writes since the last call.
    func takeWrites() -> (count: Int, time: Duration) {
        writes.withLock { writes in
            defer { writes = (0, .zero) }
            return writes
        }
    }

    /// - Parameter nanoseconds: from the call to its outcome.
    func wrote(nanoseconds: Int64) { writeLatency.recordNanoseconds(nanoseconds) }
    func confirmedRead(nanoseconds: Int64) { readLatency.recordNanoseconds(nanoseconds) }
}
