/// Ranges of one family in which a transaction's cursor has found only deleted records, so that later ones can jump over them.
///
/// This is a cache: it changes how long a search takes, never what it finds. A long run is kept as many adjoining ranges, because a put
/// discards the whole range that it falls into.
struct EmptyRanges {
    /// The entries that a cursor skips before it looks here, and the length of a new range.
    static let entryCount = 100

    private struct KeyRange {
        let start: [UInt8]
        /// Not included.
        var end: [UInt8]

        var byteCount: Int { 96 + start.count + end.count }
    }

    private static let byteCountMax = 4 << 20

    /// Sorted and disjoint.
    private var ranges: [KeyRange] = []
    private var byteCount = 0

    var isEmpty: Bool { ranges.isEmpty }

    /// The first key from `key` on that may have a record. The search ends once it has reached `limit`.
    func skip(from key: [UInt8], limit: [UInt8]?) -> [UInt8] {
        var key = key
        for range in ranges[firstIndex(endingAfter: key)...] {
            if compareBytes(key, range.start) < 0 { break }
            key = range.end
            if let limit, compareBytes(limit, key) <= 0 { return limit }
        }
        return key
    }

    /// Adds the part that lies before the next known range.
    mutating func insert(from start: [UInt8], to end: [UInt8]) {
        let index = firstIndex(endingAfter: start)
        var range = KeyRange(start: start, end: end)
        if index < ranges.count, compareBytes(ranges[index].start, end) < 0 { range.end = ranges[index].start }
        guard compareBytes(start, range.end) < 0 else { return }
        ranges.insert(range, at: index)
        byteCount += range.byteCount
        if byteCount > Self.byteCountMax { shrink() }
    }

    mutating func removeRange(containing key: UnsafeRawBufferPointer) {
        let index = unsafe firstIndex(endingAfter: key)
        guard index < ranges.count, unsafe ranges[index].start.withUnsafeBytes({ unsafe compareBytes($0, key) }) <= 0 else {
            return
        }
        byteCount -= ranges.remove(at: index).byteCount
    }

    /// Joins adjoining ranges in pairs. If that frees too little, most runs are short or long gone, and it starts afresh.
    private mutating func shrink() {
        var joined: [KeyRange] = []
        var rest = ranges[...]
        while var range = rest.popFirst() {
            if rest.first?.start == range.end { range.end = rest.removeFirst().end }
            joined.append(range)
        }
        (ranges, byteCount) = (joined, joined.reduce(0) { $0 + $1.byteCount })
        if byteCount > Self.byteCountMax / 8 * 7 { self = EmptyRanges() }
    }

    private func firstIndex(endingAfter key: [UInt8]) -> Int {
        unsafe key.withUnsafeBytes { unsafe firstIndex(endingAfter: $0) }
    }

    private func firstIndex(endingAfter key: UnsafeRawBufferPointer) -> Int {
        var (low, high) = (0, ranges.count)
        while low < high {
            let middle = (low + high) / 2
            let order = unsafe ranges[middle].end.withUnsafeBytes { unsafe compareBytes($0, key) }
            if order <= 0 { low = middle + 1 } else { high = middle }
        }
        return low
    }
}
