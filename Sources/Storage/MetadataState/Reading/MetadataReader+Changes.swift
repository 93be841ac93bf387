import KeyValueStore

/// Asks for changes, in the order of the log.
package struct ListChanges: Hashable, Sendable {
    /// Changes behind this position. `nil`: from the first that is kept.
    package var after: CommitPosition?
    /// The id of the history that `after` belongs to. 0: it is not known.
    package var history: UInt64
    /// Empty: changes in all buckets.
    package var buckets: Set<String>
    /// Of keys. With one there are no changes of buckets.
    package var prefix: [UInt8]
    /// 0: none, but the history and where it has come to.
    package var maxChanges: Int
    package var read: ReadOptions

    package init(
        after: CommitPosition?, history: UInt64 = 0, buckets: Set<String> = [], prefix: [UInt8] = [], maxChanges: Int = 1000,
        read: ReadOptions = .eventual
    ) {
        self.after = after
        self.history = history
        self.buckets = buckets
        self.prefix = prefix
        self.maxChanges = maxChanges
        self.read = read
    }
}

package struct ListedChange: Hashable, Sendable {
    package var position: CommitPosition
    package var record: ChangeRecord

    package init(position: CommitPosition, record: ChangeRecord) {
        self.position = position
        self.record = record
    }
}

package struct ListChangesPage: Hashable, Sendable {
    package var changes: [ListedChange]
    /// 0: there has been no change yet.
    package var history: UInt64
    /// Everything up to here was looked at: go on behind it.
    package var end: CommitPosition
    /// There was no more in that state.
    package var isLast: Bool

    package init(changes: [ListedChange], history: UInt64, end: CommitPosition, isLast: Bool) {
        (self.changes, self.history, self.end, self.isLast) = (changes, history, end, isLast)
    }
}

extension MetadataReader {
    /// So many are passed over in one step, if they are not asked for.
    private static var passedCountMax: Int { 10_000 }
    /// Of all changes of one page.
    private static var pageByteCountMax: Int { 1 << 20 }

    /// `nil`: changes are not kept.
    package func changeHistory() throws(MetadataReadError) -> ChangeHistory? {
        try record(KeySchema.changeHistory, in: KeySchema.system, ChangeHistory.decode)
    }

    /// - Parameter index: the last one of the state.
    /// - Throws: `.changesExpired`, `.historyChanged`, `.invalidArgument` for a position of the future, `.olderMembers`.
    @specialized(where Reader == RocksDBSnapshot)
    package func changes(_ request: ListChanges, upTo index: UInt64) throws(MetadataReadError) -> ListChangesPage {
        let end = CommitPosition(index: index, offset: .max)
        guard let history = try changeHistory() else { throw .failed(.olderMembers) }
        if request.history != 0, request.history != history.id {
            throw .failed(.historyChanged, "the position is from another cluster or predates a restore: list again, then watch")
        }
        if let after = request.after, after.index > index {
            throw .failed(.invalidArgument, "the log has not reached index \(after.index) yet: it is at \(index)")
        }
        // What was between the two is gone. The last position before the start has nothing behind it that is missing.
        if let after = request.after, after.next < history.start {
            throw .failed(.changesExpired, "the oldest retained change is at index \(history.start.index)")
        }
        if request.history == 0, let after = request.after, after.next < history.beginning {
            throw .failed(.historyChanged, "the position predates a restore or a promotion: list again, then watch")
        }
        var page = ListChangesPage(changes: [], history: history.id, end: end, isLast: true)
        if request.maxChanges == 0 { return page }
        var (passedCount, byteCount) = (0, 0)
        var cursor = try ChangeCursor(self, from: request.after?.next ?? history.start)
        while let position = cursor.position {
            guard page.changes.count < request.maxChanges, byteCount < Self.pageByteCountMax, passedCount < Self.passedCountMax
            else {
                page.isLast = false
                return page
            }
            let record = try cursor.record()
            if request.wants(record) {
                page.changes.append(ListedChange(position: position, record: record))
                byteCount += cursor.byteCount
            } else {
                passedCount += 1
            }
            page.end = position
            try cursor.step()
        }
        page.end = end
        return page
    }
}

extension MetadataReader {
    /// So many changes go by their dates in one call.
    private static var datedCountMax: Int { 100_000 }

    /// See `CoordinatedEngine.changesStart`. It looks at some forty changes, and at those that go by their dates.
    @specialized(where Reader == RocksDBSnapshot)
    package func changesStart(
        keepingByteCount byteCount: UInt64, without expired: ExpiredChanges, sparingAfter index: UInt64 = .max
    ) throws(MetadataReadError) -> CommitPosition? {
        guard let history = try changeHistory() else { return nil }
        var cursor = try ChangeCursor(self, from: history.start)
        try cursor.seekToLast()
        guard let lastIndex = cursor.position?.index else { return nil }
        let end = try cursor.record().precedingByteCount + UInt64(cursor.byteCount)
        // The first index from which on everything is kept: below it, and at `high`, that is known.
        var (low, high) = (history.start.index, min(lastIndex, index) + 1)
        while low < high {
            let middle = low + (high - low) / 2
            try cursor.seek(toIndex: middle)
            let isKept: Bool
            if let position = cursor.position {
                let record = try cursor.record()
                isKept = end - record.precedingByteCount <= byteCount && position.index > expired.index
            } else {
                isKept = true
            }
            if isKept { high = middle } else { low = middle + 1 }
        }
        // One by one, because dates need not ascend: a change that a wrong clock has dated long ago must not take newer ones with it.
        try cursor.seek(toIndex: low)
        for _ in 0..<Self.datedCountMax {
            guard let position = cursor.position, position.index <= expired.datedIndex,
                try cursor.record().timestamp < expired.before
            else { break }
            low = position.index + 1
            try cursor.step()
        }
        return low > history.start.index ? CommitPosition(index: low, offset: 0) : nil
    }
}

extension ListChanges {
    fileprivate func wants(_ record: ChangeRecord) -> Bool {
        (buckets.isEmpty || buckets.contains(record.bucket))
            && (prefix.isEmpty || record.key.starts(with: prefix))
    }
}

extension CommitPosition {
    /// Whether no change of the same log entry can follow.
    package var endsEntry: Bool { offset == .max }

    /// The one that follows, whether something stands there or not.
    var next: CommitPosition {
        offset == .max ? CommitPosition(index: index + 1, offset: 0) : CommitPosition(index: index, offset: offset + 1)
    }
}
