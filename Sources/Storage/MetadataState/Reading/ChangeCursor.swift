import KeyValueStore

/// Moves over the retained changes of the feed one by one, however they are divided into pages.
struct ChangeCursor<Reader: KeyValueReader> {
    private var pages: Reader.Cursor
    /// A trim can fall inside a page, which then still holds changes before this position.
    private let start: CommitPosition
    /// The change under the cursor, and the last position of its page.
    private var place: (slot: StoredChanges.Slot, last: CommitPosition)?

    /// Stands on the first change at or after `start`, and never moves before it.
    init(_ metadata: MetadataReader<Reader>, from start: CommitPosition) throws(MetadataReadError) {
        pages = try metadata.cursor(in: KeySchema.changes, from: KeySchema.change(start), to: KeySchema.pastChanges)
        self.start = start
        try enterPage(from: start)
    }

    /// Nil: there are no more changes.
    var position: CommitPosition? { place?.slot.position }

    /// Of the record under the cursor.
    var byteCount: Int { place?.slot.record.count ?? 0 }

    /// - Precondition: `position` is not nil.
    func record() throws(MetadataReadError) -> ChangeRecord {
        guard let slot = place?.slot else { preconditionFailure("the cursor stands on no change") }
        return try pages.decodeValue { value throws(RecordDamage) in try slot.decode(in: value) }
    }

    mutating func step() throws(MetadataReadError) {
        guard let (slot, last) = place else { return }
        if slot.position < last { return try move(from: start, after: slot, inPageEndingAt: last) }
        try pages.step()
        try enterPage(from: start)
    }

    /// To the first change of an entry of the log, or of a later one.
    mutating func seek(toIndex index: UInt64) throws(MetadataReadError) {
        let position = max(start, CommitPosition(index: index, offset: 0))
        do throws(KeyValueStoreError) { try pages.seek(to: KeySchema.change(position)) } catch {
            throw MetadataReadError(error)
        }
        try enterPage(from: position)
    }

    mutating func seekToLast() throws(MetadataReadError) {
        do throws(KeyValueStoreError) { try pages.seekToLast() } catch { throw MetadataReadError(error) }
        try enterPage(from: nil)
    }

    /// - Parameter position: nil stands for the page's last.
    private mutating func enterPage(from position: CommitPosition?) throws(MetadataReadError) {
        place = nil
        guard pages.isValid else { return }
        guard let last = pages.withKey({ KeySchema.changePosition(in: $0) }) else {
            throw MetadataReadError(RecordDamage.malformedChangeKey)
        }
        try move(from: position ?? last, after: nil, inPageEndingAt: last)
    }

    private mutating func move(
        from position: CommitPosition, after previous: StoredChanges.Slot?, inPageEndingAt last: CommitPosition
    ) throws(MetadataReadError) {
        let slot = try pages.decodeValue { value throws(RecordDamage) in
            try StoredChanges.slot(from: position, after: previous, in: value, endingAt: last)
        }
        place = (slot, last)
    }
}
