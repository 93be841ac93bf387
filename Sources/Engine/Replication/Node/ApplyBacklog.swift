/// Remembers since when committed entries have been waiting to be applied. This tells a request's wait for the quorum from its wait
/// for the applier, at the cost of one clock reading for each batch.
///
/// Like the applier, it treats everything that is committed during one batch as the next batch.
package struct ApplyBacklog: Sendable {
    private struct Batch {
        var lastIndex: UInt64
        let since: UInt64
    }

    private var oldest: Batch?
    private var next: Batch?
    private var committedIndex: UInt64 = 0

    package init() {}

    /// `UInt64.max` if nothing is waiting.
    package var since: UInt64 { oldest?.since ?? .max }

    package mutating func committed(upTo index: UInt64, at now: @autoclosure () -> UInt64) {
        guard index > committedIndex else { return }
        committedIndex = index
        let batch = Batch(lastIndex: index, since: next?.since ?? now())
        if oldest == nil { oldest = batch } else { next = batch }
    }

    package mutating func applied(upTo index: UInt64) {
        while let batch = oldest, batch.lastIndex <= index { oldest = next.take() }
    }
}
