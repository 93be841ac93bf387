import MetadataState
import NIOCore

/// The newest changes that concern any watcher of this node.
struct FeedTail: Sendable {
    /// The watched changes among some whole log entries.
    final class Stretch: Sendable {
        let changes: [FeedChange]
        let end: CommitPosition
        let byteCount: Int

        init(_ changes: [FeedChange], end: CommitPosition) {
            (self.changes, self.end) = (changes, end)
            byteCount = changes.reduce(0) { $0 + $1.byteCount }
        }
    }

    /// A watcher that is further behind reads the feed for itself.
    private static let byteCountMax = 8 << 20
    /// Like a page of the feed, a watcher's part ends once it has this size.
    private static let pageByteCount = 1 << 20

    private var stretches = CircularBuffer<Stretch>()
    /// Changes up to here have been dropped.
    private var droppedEnd: CommitPosition?
    private var byteCount = 0

    mutating func append(_ stretch: Stretch) {
        stretches.append(stretch)
        byteCount += stretch.byteCount
        while byteCount > Self.byteCountMax {
            let dropped = stretches.removeFirst()
            byteCount -= dropped.byteCount
            droppedEnd = dropped.end
        }
    }

    /// The first of them may begin before the position. - Returns: nil if changes after the position have been dropped.
    func stretches(after position: CommitPosition) -> (stretches: [Stretch], isLast: Bool)? {
        if let droppedEnd, position < droppedEnd { return nil }
        var (low, high) = (0, stretches.count)
        while low < high {
            let middle = (low + high) / 2
            if stretches[offset: middle].end <= position { low = middle + 1 } else { high = middle }
        }
        var (found, byteCount) = ([Stretch](), 0)
        while low < stretches.count, byteCount < Self.pageByteCount {
            found.append(stretches[offset: low])
            byteCount += stretches[offset: low].byteCount
            low += 1
        }
        return (found, low == stretches.count)
    }
}

/// The part of the tail that a watcher has yet to look through. It does so itself, so that the others do not wait for it.
package struct TailPart: Sendable {
    let interest: FeedInterest
    let history: UInt64
    let start: CommitPosition
    var end: CommitPosition
    var stretches: [FeedTail.Stretch] = []
    var isLast = true

    package var page: FeedPage {
        var page = FeedPage(history: history, end: end, isLast: isLast)
        for stretch in stretches {
            for change in stretch.changes where change.listed.position > start && interest.includes(change.listed.record) {
                page.changes.append(change)
            }
        }
        return page
    }
}
