import KeyValueStore

/// Places writes that are dated in the future, which only a wrong clock can have done, before or after a time of the past.
///
/// Their dates say nothing, but their places in the log do. A write was made by that time if a later change was, and after it if an earlier
/// change was. The change feed has the dates of those neighbours.
struct FutureDates {
    /// Clocks that nothing corrects, as during an upgrade, may differ by so much without making a new write suspect.
    static var marginMilliseconds: UInt64 { 60_000 }

    private let time: UInt64
    /// Later dates are wrong.
    private let horizon: UInt64
    /// A wrong clock dates many writes in a row, so that one answer serves for many.
    private var known: (indexes: ClosedRange<UInt64>, finding: LookingBack.Finding)?

    /// - Parameter present: milliseconds UTC, like `time`.
    init(time: UInt64, present: UInt64) {
        self.time = time
        horizon = present + min(Self.marginMilliseconds, .max - present)
    }

    func isFuture(_ date: UInt64) -> Bool { date > horizon }

    /// Whether the entry at that index of the log was there at the time.
    mutating func finding(
        at index: UInt64, _ metadata: MetadataReader<some KeyValueReader>
    ) throws(MetadataReadError) -> LookingBack.Finding {
        if let known, known.indexes.contains(index) { return known.finding }
        guard let history = try metadata.changeHistory() else { return .unknown }
        var cursor = try ChangeCursor(metadata, from: history.start)
        guard let first = try Change(under: cursor) else { return .unknown }
        try cursor.seekToLast()
        guard let last = try Change(under: cursor) else { return .unknown }

        let next = try neighbour(of: index, towards: max(index, last.index), &cursor)
        if let next, next.date <= time {
            known = (0...next.index, .there)
            return .there
        }
        let previous = try neighbour(of: index, towards: min(index, first.index), &cursor)
        if let previous, previous.date > time {
            known = (previous.index...UInt64.max, .later)
            return .later
        }
        known = ((previous?.index ?? 0)...(next?.index ?? .max), .unknown)
        return .unknown
    }

    private struct Change {
        let index: UInt64
        let date: UInt64

        init?(under cursor: ChangeCursor<some KeyValueReader>) throws(MetadataReadError) {
            guard let position = cursor.position else { return nil }
            index = position.index
            date = try cursor.record().timestamp
        }
    }

    /// A change on one side of the index whose date is not in the future: the nearest one, if the wrong dates are in one row.
    ///
    /// The row may have millions of changes, so it doubles its steps until it has left the row, and then halves them.
    private func neighbour(
        of index: UInt64, towards limit: UInt64, _ cursor: inout ChangeCursor<some KeyValueReader>
    ) throws(MetadataReadError) -> Change? {
        let isForward = limit > index
        var found: Change?
        // Distances from the index. The dates are wrong up to `inside`; `outside` is where one was found, or beyond the limit.
        var (inside, outside) = (UInt64(0), max(index, limit) - min(index, limit) + 1)
        while outside - inside > 1 {
            let distance = found == nil ? min(2 * inside + 1, outside - 1) : inside + (outside - inside) / 2
            try cursor.seek(toIndex: isForward ? index + distance : index - distance)
            if let change = try Change(under: cursor), !isFuture(change.date), isForward || change.index < index {
                (found, outside) = (change, distance)
            } else {
                inside = distance
            }
        }
        return found
    }
}
