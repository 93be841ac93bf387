/// Divides the file descriptors of a process, so that clients can never take those that storage needs.
///
/// A quarter is for the key-value store, and a fixed number for the Raft log, snapshots, peers and event loops. Of the rest, open bodies get
/// at least a quarter. If the listeners' connections do not fit into what remains, their limits are lowered.
package struct DescriptorBudget: Sendable, Equatable {
    package struct Listener: Sendable {
        package var connectionCountMax: Int
        /// Its share when descriptors are short, relative to the other listeners.
        package var weight: Int
        /// Connections to other servers that each of its own may cause.
        package var upstreamCount: Int

        package init(connectionCountMax: Int, weight: Int, upstreamCount: Int = 0) {
            self.connectionCountMax = connectionCountMax
            self.weight = weight
            self.upstreamCount = upstreamCount
        }

        /// The most that it holds with this limit of connections.
        package func descriptorCount(connections: Int) -> Int {
            HTTPConnectionGate.socketCountMax(connections) + AcceptThrottle.batchCount + connections * upstreamCount
        }
    }

    /// However low the limit is, a node has to answer somebody.
    private static let countMin = 8

    /// For each listener, in their order.
    package let connectionCounts: [Int]
    package let bodyCount: Int

    /// - Parameter limit: the soft limit of the process.
    package init(limit: Int, coreCount: Int, listeners: [Listener]) {
        // A core has two event loops with three descriptors each, and threads that open directories.
        let clientCount = limit - limit / 4 - (240 + 8 * coreCount)
        func counts(at level: Int) -> [Int] {
            listeners.map { min($0.connectionCountMax, max(Self.countMin, level * $0.weight)) }
        }
        func descriptorCount(at level: Int) -> Int {
            zip(listeners, counts(at: level)).reduce(0) { $0 + $1.0.descriptorCount(connections: $1.1) }
        }
        // The highest level that fits, by bisection.
        var (low, high) = (0, listeners.map(\.connectionCountMax).max() ?? 0)
        while low < high {
            let level = (low + high + 1) / 2
            if descriptorCount(at: level) <= clientCount - clientCount / 4 { low = level } else { high = level - 1 }
        }
        connectionCounts = counts(at: low)
        bodyCount = max(Self.countMin, clientCount - descriptorCount(at: low))
    }
}
