package import HTTP1Server
import Synchronization

/// Counters of a gRPC server since its start.
package struct GRPCServerStatistics: ServerStatistics, Equatable {
    package var connections: ConnectionStatistics
    /// Calls that have ended, by the number of their status. Those that their client gave up are CANCELLED.
    package var callsByStatus: [UInt64] = Array(repeating: 0, count: GRPCStatusCode.allCases.count)

    package init(connections: ConnectionStatistics) { self.connections = connections }

    package var calls: UInt64 { callsByStatus.reduce(0, +) }
}

/// One event loop's counters, as `ConnectionCounters`.
final class GRPCServerCounters: Sendable {
    private let successes = Atomic<UInt64>(0)
    /// All others; few enough for a lock.
    private let failures = Mutex([UInt64](repeating: 0, count: GRPCStatusCode.allCases.count))

    func countCall(_ code: GRPCStatusCode) {
        if code == .ok { successes.increment() } else { failures.withLock { $0[Int(code.rawValue)] += 1 } }
    }

    func add(to statistics: inout GRPCServerStatistics) {
        statistics.callsByStatus[0] += successes.load(ordering: .relaxed)
        for (index, count) in failures.withLock({ $0 }).enumerated() { statistics.callsByStatus[index] += count }
    }
}
