/// The newest entries of a log, in a row up to its end, so that they need not be read from the disk.
struct EntryCache: Sendable {
    /// Those before `start` are forgotten; they go when they are many.
    private var storage: [Entry] = []
    private var start = 0
    private(set) var byteCount = 0
    private(set) var lastIndex: LogIndex
    /// What an entry counts for besides its payload.
    private let entryOverheadByteCount: Int

    init(_ entries: [Entry], endingAt last: LogIndex, entryOverheadByteCount: Int) {
        precondition(entries.isEmpty || entries[entries.count - 1].index == last, "the newest entries end elsewhere")
        storage = entries
        lastIndex = last
        self.entryOverheadByteCount = entryOverheadByteCount
        byteCount = entries.reduce(0) { $0 + cost($1) }
    }

    private func cost(_ entry: Entry) -> Int { entry.payload.count + entryOverheadByteCount }

    private var count: Int { storage.count - start }

    /// `lastIndex` + 1 if nothing is kept.
    var firstIndex: LogIndex { lastIndex + (1 - count) }

    func has(_ index: LogIndex) -> Bool { index >= firstIndex && index <= lastIndex }

    subscript(index: LogIndex) -> Entry? { has(index) ? storage[start + (index - firstIndex)] : nil }

    /// - Precondition: it follows the last one.
    mutating func append(_ entry: Entry) {
        storage.append(entry)
        lastIndex = entry.index
        byteCount += cost(entry)
    }

    /// Drops the entries from `index` on.
    mutating func truncate(from index: LogIndex) {
        let dropped = self[index]?.payload
        while start < storage.count, let last = storage.last, last.index >= index {
            byteCount -= cost(last)
            storage.removeLast()
        }
        lastIndex = min(lastIndex, index.previous)
        guard let dropped else { return }
        // Those that came in one message with the dropped ones would keep their bytes, uncounted.
        for place in (start..<storage.count).reversed() {
            guard storage[place].payload.sharesMemory(with: dropped) else { break }
            storage[place].payload.unshare()
        }
    }

    /// The log goes on behind `index`, whatever came before.
    mutating func restart(behind index: LogIndex) {
        self = EntryCache([], endingAt: index, entryOverheadByteCount: entryOverheadByteCount)
    }

    mutating func forget(upTo index: LogIndex) {
        while start < storage.count, storage[start].index <= index { dropFirst() }
        shrink()
    }

    /// Drops the oldest while they take too much, but none from `kept` on.
    mutating func trim(byteCountMax: Int, keepingFrom kept: LogIndex) {
        while byteCount > byteCountMax, start < storage.count, storage[start].index < kept { dropFirst() }
        shrink()
    }

    private mutating func dropFirst() {
        byteCount -= cost(storage[start])
        // Its memory goes with the last entry of its message, its place later.
        storage[start].payload = []
        start += 1
    }

    private mutating func shrink() {
        if start > 1024, start > storage.count / 2 {
            storage.removeFirst(start)
            start = 0
        }
    }

    /// - Precondition: all are kept.
    func entries(from first: LogIndex, to last: LogIndex) -> [Entry] {
        let low = start + (first - firstIndex)
        return Array(storage[low...low + (last - first)])
    }

    /// As many entries from `first` on as fit, at least one. - Precondition: `first` is kept.
    func entries(from first: LogIndex, to last: LogIndex, byteCountMax: Int) -> ArraySlice<Entry> {
        let low = start + (first - firstIndex)
        let end = low + (last - first) + 1
        var high = low + 1
        var total = cost(storage[low])
        while high < end {
            total += cost(storage[high])
            if total > byteCountMax { break }
            high += 1
        }
        return storage[low..<high]
    }
}
