import MetadataState

/// An endless sequence of transactions. See ``Changes/transactions``.
public struct WatchedTransactions: AsyncSequence, Sendable {
    public typealias Element = [Change]
    public typealias Failure = MetadataError

    let changes: Changes

    public func makeAsyncIterator() -> Iterator { Iterator(changes: changes.makeAsyncIterator()) }

    public struct Iterator: AsyncIteratorProtocol {
        var changes: Changes.Iterator
        /// Outlasts an error, so that calling again loses nothing.
        var collected: [Change] = []

        /// Waits for the next transaction. It fails and ends like the sequence of changes, and never returns part of one.
        public mutating func next(isolation actor: isolated (any Actor)? = #isolation) async throws(MetadataError) -> [Change]?
        {
            while true {
                if let last = collected.last, changes.isPast(last.transactionIndex) { return exchange(&collected, with: []) }
                if let change = changes.page.popLast() {
                    collected.append(change)
                } else {
                    try await changes.readPage(mayWait: collected.isEmpty, isolation: actor)
                    if Task.isCancelled { return nil }
                }
            }
        }

        public mutating func next() async throws(MetadataError) -> [Change]? { try await next(isolation: nil) }
    }
}

extension Changes {
    /// The same changes, grouped by the transaction or other call that made them.
    ///
    /// Each group has all of its transaction's changes that the watch selects, and is never empty. To resume, watch after the
    /// position of a group's last change.
    public var transactions: WatchedTransactions { WatchedTransactions(changes: self) }
}

extension Changes.Iterator {
    fileprivate func isPast(_ index: UInt64) -> Bool {
        if let next = page.last { return next.transactionIndex > index }
        return request.after.map { $0 >= CommitPosition(index: index, offset: .max) } ?? false
    }
}

extension Change {
    /// The log index, which exactly the changes of one transaction or other call share. They are consecutive in the feed.
    public var transactionIndex: UInt64 { position.position.index }
}

extension ChangePage {
    /// Whether the next page may continue a transaction. If not, all transactions up to ``position`` are complete.
    public var isMidTransaction: Bool { !position.position.endsEntry }
}
