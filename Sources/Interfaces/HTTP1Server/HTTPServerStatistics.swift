import Synchronization

/// Counters of an HTTP server since its start.
package struct HTTPServerStatistics: ServerStatistics, Equatable {
    package var connections: ConnectionStatistics
    /// Responses by the first digit of their status, 1 to 5 (index 0 is unused).
    package var responsesByClass: [UInt64] = Array(repeating: 0, count: 6)
    package var bytesReceived: UInt64 = 0
    package var bytesSent: UInt64 = 0

    package init(connections: ConnectionStatistics) { self.connections = connections }

    package var responses: UInt64 { responsesByClass.reduce(0, +) }
}

/// One event loop's counters, as `ConnectionCounters`.
final class HTTPServerCounters: Sendable {
    let informational = Atomic<UInt64>(0)
    let successful = Atomic<UInt64>(0)
    let redirected = Atomic<UInt64>(0)
    let clientErrors = Atomic<UInt64>(0)
    let serverErrors = Atomic<UInt64>(0)
    let bytesReceived = Atomic<UInt64>(0)
    let bytesSent = Atomic<UInt64>(0)

    func countResponse(status: UInt) {
        switch status / 100 {
        case 1: informational.increment()
        case 2: successful.increment()
        case 3: redirected.increment()
        case 4: clientErrors.increment()
        default: serverErrors.increment()
        }
    }

    func add(to statistics: inout HTTPServerStatistics) {
        statistics.responsesByClass[1] += informational.load(ordering: .relaxed)
        statistics.responsesByClass[2] += successful.load(ordering: .relaxed)
        statistics.responsesByClass[3] += redirected.load(ordering: .relaxed)
        statistics.responsesByClass[4] += clientErrors.load(ordering: .relaxed)
        statistics.responsesByClass[5] += serverErrors.load(ordering: .relaxed)
        statistics.bytesReceived += bytesReceived.load(ordering: .relaxed)
        statistics.bytesSent += bytesSent.load(ordering: .relaxed)
    }
}
