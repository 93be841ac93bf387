import Synchronization

/// How the targets are served by this node, for metrics.
package final class DeliveryFigures: Sendable {
    package struct Target: Sendable {
        package var deliveredCount: UInt64 = 0
        /// Messages that were not taken, each try by itself.
        package var failureCount: UInt64 = 0
        /// How often changes were gone before the target had heard of them.
        package var gapCount: UInt64 = 0
        /// When the first change was made that the target has not heard of, in milliseconds UTC. Nil: nothing waits, or another node is
        /// in charge.
        package var waitingSince: UInt64?
        /// When the first change was made that the feed still has, as it was when something waited.
        package var keptSince: UInt64?
    }

    private let targets = Mutex<[String: Target]>([:])

    package init() {}

    package var all: [(name: String, figures: Target)] {
        targets.withLock { $0.map { ($0.key, $0.value) } }.sorted { $0.name < $1.name }
    }

    func change(_ name: String, _ body: (inout Target) -> Void) {
        targets.withLock { body(&$0[name, default: Target()]) }
    }
}
