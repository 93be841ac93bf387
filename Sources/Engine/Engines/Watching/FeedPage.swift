package import MetadataState
package import NIOCore
import Synchronization

/// A change as all of its watchers on this node see it. It is a class so that none of them copies it.
package final class FeedChange: Sendable {
    package let listed: ListedChange
    /// Roughly its memory, with its encoding.
    package let byteCount: Int
    private let encoding = Mutex<ByteBuffer?>(nil)

    package init(_ change: ListedChange) {
        var change = change
        // No watcher needs them, and they can be large.
        change.record.formerRules = nil
        listed = change
        let tagByteCount = change.record.tags.reduce(0) { $0 + 64 + $1.key.utf8.count + $1.value.utf8.count }
        byteCount = 512 + 2 * (change.record.key.count + change.record.cause.actor.utf8.count + tagByteCount)
    }

    /// The change on the wire, which only the first caller encodes. All callers must use the same format.
    package func encoded<Failure: Error>(by encode: () throws(Failure) -> ByteBuffer) throws(Failure) -> ByteBuffer {
        if let bytes = encoding.withLock({ $0 }) { return bytes }
        let bytes = try encode()
        encoding.withLock { $0 = bytes }
        return bytes
    }
}

/// Like `ListChangesPage`, with changes that watchers can share.
package struct FeedPage: Sendable {
    package var changes: [FeedChange] = []
    package let history: UInt64
    package var end: CommitPosition
    package var isLast: Bool
    /// It comes from the node's one reader, so other watchers are probably at the same changes.
    package var isShared = true

    /// Ends the page before this change. If none is left, `end` lies before every position.
    package mutating func cut(before change: FeedChange) {
        changes = Array(changes.prefix { $0 !== change })
        (end, isLast) = (changes.last?.listed.position ?? CommitPosition(index: 0, offset: 0), false)
    }
}

extension FeedPage {
    /// A page that a watcher has read for itself.
    package init(_ page: ListChangesPage) {
        self.init(
            changes: page.changes.map(FeedChange.init), history: page.history, end: page.end, isLast: page.isLast,
            isShared: false)
    }
}
