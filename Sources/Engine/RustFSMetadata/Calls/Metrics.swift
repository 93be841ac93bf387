import Engines
import MetadataState
import Synchronization

/// Statistics about an engine since it was opened.
///
/// An application that bootstraps [swift-metrics](https://github.com/apple/swift-metrics) gets many more metrics, whose names
/// start with `rustfs_metadata_`.
public struct EngineMetrics: Sendable, Hashable {
    /// The latency of completed calls of one kind, whether they succeeded or failed.
    public struct Latency: Sendable, Hashable {
        public var count: UInt64
        /// The median latency, accurate to within one eighth. It is zero if there were no calls.
        public var median: Duration
        /// The 99th percentile of the latency.
        public var percentile99: Duration
    }

    /// Puts, deletions and transactions.
    public var writes: Latency
    /// Object lookups, measured until the first bytes can be read.
    public var reads: Latency
    /// The index of the last operation that is visible to reads on this node.
    public var appliedIndex: UInt64
}

extension MetadataEngine {
    /// Returns this engine's statistics. For those of a cluster, see ``ReplicatedMetadataEngine/replicationStatus()``.
    public func metrics() async throws(MetadataError) -> EngineMetrics {
        let index = try await answering { () async throws(EngineError) in try await engine.index(of: .eventual) }
        return EngineMetrics(writes: core.latencies.writes, reads: core.latencies.reads, appliedIndex: index)
    }
}

/// How long calls took.
final class EngineLatencies: Sendable {
    private let state = Mutex((writes: LatencyHistogram(), reads: LatencyHistogram()))

    var writes: EngineMetrics.Latency { state.withLock { $0.writes.latency } }
    var reads: EngineMetrics.Latency { state.withLock { $0.reads.latency } }

    func wrote(_ duration: Duration) { state.withLock { $0.writes.add(duration) } }
    func read(_ duration: Duration) { state.withLock { $0.reads.add(duration) } }
}

extension EngineCore {
    /// `answering`, measured.
    func writing<Value>(
        _ body: () async throws(EngineError) -> Value
    ) async throws(MetadataError) -> Value {
        let begin = ContinuousClock.now
        defer { latencies.wrote(.now - begin) }
        return try await answering(body)
    }

    /// `answering`, measured.
    func reading<Value>(
        _ body: () async throws(EngineError) -> Value
    ) async throws(MetadataError) -> Value {
        let begin = ContinuousClock.now
        defer { latencies.read(.now - begin) }
        return try await answering(body)
    }
}

/// Counts of durations in classes, eight for each power of two of microseconds.
private struct LatencyHistogram {
    private var counts = [UInt64](repeating: 0, count: 8 * 40)
    private var count: UInt64 = 0

    mutating func add(_ duration: Duration) {
        counts[min(Self.place(of: UInt64(max(0, duration / .microseconds(1)))), counts.count - 1)] += 1
        count += 1
    }

    /// Below 8 each number has a class of its own; then the three bits behind the first one tell.
    private static func place(of value: UInt64) -> Int {
        guard value >= 8 else { return Int(value) }
        let shift = 60 - value.leadingZeroBitCount
        return 8 * shift + Int(value >> UInt64(shift))
    }

    private static func end(of place: Int) -> UInt64 {
        guard place >= 16 else { return UInt64(place + 1) }
        let shift = place / 8 - 1
        return UInt64(place % 8 + 9) << UInt64(shift)
    }

    var latency: EngineMetrics.Latency {
        EngineMetrics.Latency(count: count, median: quantile(50), percentile99: quantile(99))
    }

    private func quantile(_ percent: UInt64) -> Duration {
        guard count > 0 else { return .zero }
        let wanted = (count * percent + 99) / 100
        var sum: UInt64 = 0
        for (place, count) in counts.enumerated() {
            sum += count
            if sum >= wanted { return .microseconds(Self.end(of: place)) }
        }
        preconditionFailure("all calls are counted")
    }
}
