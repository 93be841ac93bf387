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

    /// A write, with the places of its key and value in `bytes`.
    private struct Pending {
        let fingerprint: UInt64
        let key: Range<Int>
        /// Nil: a deletion.
        let value: Range<Int>?
    }

    /// Most writes are never read again, and most batches are small: writes are sorted only when a read would take long otherwise.
    private struct Family {
        /// Nil until it is needed, because even an empty map takes time to copy and release, and a transaction has many families.
        var sorted: SortedBytesMap?
        /// In the order in which they were made. The first `sortedCount` are in `sorted` too.
        var writes: [Pending] = []
        var sortedCount = 0

        var unsorted: Range<Int> { sortedCount..<writes.count }

        mutating func sort(_ bytes: [UInt8]) {
            for pending in writes[unsorted] {
                put(pending.value.map { Array(bytes[$0]) }, for: Array(bytes[pending.key]))
            }
            sortedCount = writes.count
        }

        mutating func put(_ write: Write, for key: [UInt8]) {
            if sorted == nil { sorted = SortedBytesMap() }
            sorted?.put(write, for: key)
        }
    }

    /// Writes whose fingerprints a read compares one by one. It bounds the work of a read, too, if a client makes them all equal.
    private static let searchedCountMax = 512
    /// Writes that a new cursor compares with its bounds one by one. For more, sorting is cheaper.
    private static let comparedCountMax = 40
    /// What a batch of a busy node has.
    private static let initialWriteCount = 32
    private static let initialByteCount = 28 << 10
    /// A larger write gets memory of its own. In `bytes`, it would be copied again whenever that grows.
    private static let smallByteCountMax = 32 << 10

    /// Of the committed state: writes of the same batch that lie in one of them stay.
    var deletedRanges: [DeletedRange] = []
    var workByteCount = 0
    private var families: [Family]
    /// Keys and values of all small writes, until it `isOversized`.
    private var bytes: [UInt8] = []
    private var hasWritesElsewhere = false

    init(familyCount: Int) {
        families = Array(repeating: Family(), count: familyCount)
    }

    /// Enough for all writes in a RocksDB batch, which adds a type, a family and two lengths to each, and has a header.
    var batchByteCount: Int {
        guard hasWritesElsewhere else { return bytes.count + 12 * families.reduce(1) { $0 + $1.writes.count } }
        var sum = 12
        unsafe forEach { _, key, value in sum += unsafe 12 + key.count + (value?.count ?? 0) }
        return sum
    }

    /// Above any batch of small puts. Doubling a larger buffer costs more in page faults than sorting each write does.
    private var isOversized: Bool { bytes.count > 4 << 20 }

    /// - Parameter value: is copied; nil: a deletion.
    mutating func record(_ value: UnsafeRawBufferPointer?, for key: [UInt8], in family: ColumnFamily) {
        precondition(families.indices.contains(family.index), "a write to a column family that the store was not opened with")
        if bytes.isEmpty { bytes.reserveCapacity(Self.initialByteCount) }
        let start = bytes.count
        let keyEnd = start + key.count
        let byteCount = unsafe key.count + (value?.count ?? 0)
        workByteCount &+= TransactionWork.accessByteCount &+ byteCount
        if isOversized || byteCount > Self.smallByteCountMax { return unsafe replace(value, for: key, in: family) }
        bytes.append(addingCapacity: byteCount) { room in
            unsafe room.withUnsafeMutableBufferPointer { buffer, initializedCount in
                // `copyMemory` stays within the room, which was made for the two.
                let room = UnsafeMutableRawBufferPointer(buffer)
                unsafe key.withUnsafeBytes { unsafe room.copyMemory(from: $0) }
                if let value = unsafe value {
                    unsafe UnsafeMutableRawBufferPointer(rebasing: room[key.count...]).copyMemory(from: value)
                }
                initializedCount = byteCount
            }
        }
        let pending = Pending(
            fingerprint: Self.fingerprint(key), key: start..<keyEnd, value: unsafe value.map { _ in keyEnd..<bytes.count })
        if families[family.index].writes.isEmpty { families[family.index].writes.reserveCapacity(Self.initialWriteCount) }
        families[family.index].writes.append(pending)
    }

    /// Keeps only a key's last write. One entry of an earlier release can rewrite the same few records ten million times.
    @inline(never)
    private mutating func replace(_ value: UnsafeRawBufferPointer?, for key: [UInt8], in family: ColumnFamily) {
        let write: Write = unsafe value.map { unsafe [UInt8]($0) }
        hasWritesElsewhere = true
        families[family.index].sort(bytes)
        families[family.index].put(write, for: key)
    }

    /// Equal for equal keys, and seldom for others of 8 bytes or more. Shorter ones are few, and compared quickly.
    private static func fingerprint(_ key: [UInt8]) -> UInt64 {
        let bytes = unsafe key.span.bytes
        var sum = UInt64(bytes.byteCount)
        guard bytes.byteCount >= 8 else { return sum }
        for start in stride(from: 0, to: bytes.byteCount, by: 8) {
            // The last word overlaps the one before it. The span checks the place, and any bytes are a number.
            let word = unsafe bytes.unsafeLoadUnaligned(fromByteOffset: min(start, bytes.byteCount - 8), as: UInt64.self)
            sum = ((sum ^ sum >> 32) &* 0x9E37_79B9_7F4A_7C15) &+ word
        }
        return sum
    }

    /// It counts the writes instead of holding them, because the next write would then copy them all.
    struct Savepoint {
        fileprivate let families: [(sorted: SortedBytesMap?, unsorted: Range<Int>)]
        fileprivate let byteCount: Int
        fileprivate let deletedRanges: [DeletedRange]
    }

    var savepoint: Savepoint {
        Savepoint(families: families.map { ($0.sorted, $0.unsorted) }, byteCount: bytes.count, deletedRanges: deletedRanges)
    }

    mutating func rollBack(to savepoint: Savepoint) {
        for (index, (sorted, unsorted)) in savepoint.families.enumerated() {
            (families[index].sorted, families[index].sortedCount) = (sorted, unsorted.lowerBound)
            families[index].writes.removeSubrange(unsorted.upperBound...)
        }
        bytes.removeSubrange(savepoint.byteCount...)
        deletedRanges = savepoint.deletedRanges
    }

    /// Calls `body` with the index of the family, the key and the value; nil: a deletion. Of two writes to a key, the later one comes
    /// later. The pointers are valid during the call.
    func forEach(_ body: (Int, UnsafeRawBufferPointer, UnsafeRawBufferPointer?) -> Void) {
        for index in families.indices {
            if let sorted = families[index].sorted {
                sorted.forEach { key, value in
                    unsafe key.withUnsafeBytes { key in
                        guard let value else { return unsafe body(index, key, nil) }
                        unsafe value.withUnsafeBytes { unsafe body(index, key, $0) }
                    }
                }
            }
            unsafe bytes.withUnsafeBytes { bytes in
                // The ranges are those that `record` has appended.
                for place in families[index].unsorted {
                    let pending = families[index].writes[place]
                    let value = unsafe pending.value.map { unsafe UnsafeRawBufferPointer(rebasing: bytes[$0]) }
                    unsafe body(index, UnsafeRawBufferPointer(rebasing: bytes[pending.key]), value)
                }
            }
        }
    }

    /// Counts the next `read`, and keeps it short.
    mutating func prepareToRead(_ family: ColumnFamily) {
        workByteCount &+= TransactionWork.accessByteCount
        guard families.indices.contains(family.index), families[family.index].unsorted.count > Self.searchedCountMax else {
            return
        }
        families[family.index].sort(bytes)
    }

    /// Calls `body` with the value that the transaction has put.
    /// - Returns: whether there is one, and not a deletion; nil: the transaction did not touch the key.
    func read(_ key: [UInt8], in family: ColumnFamily, _ body: (RawSpan) -> Void) -> Bool? {
        // An unknown family is an error that the committed state below reports.
        guard families.indices.contains(family.index) else { return nil }
        let (writes, fingerprint) = (families[family.index].writes, Self.fingerprint(key))
        for place in families[family.index].unsorted.reversed() where writes[place].fingerprint == fingerprint {
            // The pointers do not outlive the comparison.
            let order = unsafe bytes[writes[place].key].withUnsafeBytes { other in
                unsafe key.withUnsafeBytes { unsafe compareBytes($0, other) }
            }
            guard order == 0 else { continue }
            guard let value = writes[place].value else { return false }
            unsafe body(bytes.span.extracting(value).bytes)
            return true
        }
        guard let write = families[family.index].sorted?.value(for: key) else { return nil }
        guard let value = write else { return false }
        unsafe body(value.span.bytes)
        return true
    }

    /// A cursor over the writes in `lowerBound ..< upperBound`, deletions included.
    mutating func cursor(
        in family: ColumnFamily, from lowerBound: [UInt8]?, to upperBound: [UInt8]?
    ) -> SortedBytesMap.Cursor {
        if needsSorting(family, from: lowerBound, to: upperBound) { families[family.index].sort(bytes) }
        return SortedBytesMap.Cursor(families[family.index].sorted ?? SortedBytesMap(), from: lowerBound, to: upperBound)
    }

    /// Most cursors look for the versions of one key, which the batch has not written.
    private func needsSorting(_ family: ColumnFamily, from lowerBound: [UInt8]?, to upperBound: [UInt8]?) -> Bool {
        let (writes, unsorted) = (families[family.index].writes, families[family.index].unsorted)
        guard writes.count <= Self.comparedCountMax, let lowerBound, let upperBound else { return true }
        return unsafe bytes.withUnsafeBytes { bytes in
            unsorted.contains { place in
                let key = unsafe UnsafeRawBufferPointer(rebasing: bytes[writes[place].key])
                return unsafe lowerBound.withUnsafeBytes { unsafe compareBytes($0, key) <= 0 }
                    && upperBound.withUnsafeBytes { unsafe compareBytes(key, $0) < 0 }
            }
        }
    }
}
