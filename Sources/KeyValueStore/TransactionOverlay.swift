/// The writes of a transaction that is not committed yet.
///
/// It is ours and not RocksDB's indexed write batch because a read here copies nothing, and the simulator's store runs the same code.
/// A cursor over it is a value: it shows the writes made before the cursor was made.
struct TransactionOverlay {
    /// A put value, or `nil` for a deletion.
    typealias Write = [UInt8]?

    struct DeletedRange {
        let family: ColumnFamily
        let lowerBound: [UInt8]
        let upperBound: [UInt8]

        init(family: ColumnFamily, _ lowerBound: [UInt8], _ upperBound: [UInt8]) {
            (self.family, self.lowerBound, self.upperBound) = (family, lowerBound, upperBound)
        }
    }

    private struct Pending {
        let key: [UInt8]
        let write: Write
    }

    /// Most writes are never read again, and most batches are small: writes are sorted only when a read would take long otherwise.
    private struct Family {
        var sorted = SortedBytesMap<Write>()
        /// Later than all in `sorted`, in the order in which they were made.
        var unsorted: [Pending] = []

        mutating func sort() {
            guard !unsorted.isEmpty else { return }
            for pending in unsorted { sorted.put(pending.write, for: pending.key) }
            unsorted = []
        }
    }

    /// Writes that a read compares one by one.
    private static let searchedCountMax = 32

    /// Of the committed state: writes of the same batch that lie in one of them stay.
    var deletedRanges: [DeletedRange] = []
    private var families: [Family]

    init(familyCount: Int) {
        families = (0..<familyCount).map { _ in Family() }
    }

    mutating func record(_ write: Write, for key: [UInt8], in family: ColumnFamily) {
        precondition(families.indices.contains(family.index), "a write to a column family that the store was not opened with")
        if families[family.index].unsorted.isEmpty { families[family.index].unsorted.reserveCapacity(Self.searchedCountMax) }
        families[family.index].unsorted.append(Pending(key: key, write: write))
    }

    /// Afterwards a copy, and the next write to either of the two, take no longer for many writes than for few.
    mutating func sort() {
        for index in families.indices { families[index].sort() }
    }

    /// Calls `body` with the index of the family, the key and the write. Of two writes to a key, the later one comes later.
    func forEach(_ body: (Int, [UInt8], Write) -> Void) {
        for index in families.indices {
            if !families[index].sorted.isEmpty { families[index].sorted.forEach { body(index, $0, $1) } }
            for pending in families[index].unsorted { body(index, pending.key, pending.write) }
        }
    }

    /// - Returns: `nil` when the transaction did not touch the key, `.some(nil)` when it deleted it.
    mutating func write(for key: [UInt8], in family: ColumnFamily) -> Write? {
        // An unknown family is an error that the committed state below reports.
        guard families.indices.contains(family.index) else { return nil }
        if families[family.index].unsorted.count > Self.searchedCountMax { families[family.index].sort() }
        let unsorted = families[family.index].unsorted
        for place in unsorted.indices.reversed() where compareBytes(unsorted[place].key, key) == 0 {
            return .some(unsorted[place].write)
        }
        return families[family.index].sorted.value(for: key)
    }

    /// A cursor over the writes in `lowerBound ..< upperBound`, deletions included.
    mutating func cursor(
        in family: ColumnFamily, from lowerBound: [UInt8]?, to upperBound: [UInt8]?
    ) -> SortedBytesMap<Write>.Cursor {
        families[family.index].sort()
        return SortedBytesMap<Write>.Cursor(families[family.index].sorted, from: lowerBound, to: upperBound)
    }
}
