/// A transaction that may outgrow memory. It then goes on in a copy of its store, to which it commits piece by piece. The store
/// itself stays as it was, so the caller makes the whole atomic by putting the copy in its place. One thread at a time.
package final class SpillingTransaction: KeyValueTransaction {
    /// Committing takes about three times as much memory.
    private static let heldByteCountMax = 64 << 20
    /// What a write takes in memory beside its key and value.
    private static let writeByteCount = 128

    /// Nil while all writes are in memory. The caller closes it.
    package private(set) var spilled: RocksDBStore?
    /// What remains to be committed: to `spilled` if there is one, and else to the store.
    package private(set) var rest: RocksDBTransaction
    private let first: RocksDBTransaction
    private let makeCopy: () throws(KeyValueStoreError) -> RocksDBStore
    private var room = SpillingTransaction.heldByteCountMax

    package init(on store: RocksDBStore, makeCopy: @escaping () throws(KeyValueStoreError) -> RocksDBStore) {
        first = store.makeTransaction()
        rest = first
        self.makeCopy = makeCopy
    }

    package func put(_ value: [UInt8], for key: [UInt8], in family: ColumnFamily) {
        unsafe value.withUnsafeBytes { unsafe put(copying: $0, for: key, in: family) }
    }

    package func put(copying value: UnsafeRawBufferPointer, for key: [UInt8], in family: ColumnFamily) {
        room -= Self.writeByteCount + key.count + value.count
        unsafe rest.put(copying: value, for: key, in: family)
    }

    package func delete(_ key: [UInt8], in family: ColumnFamily) {
        room -= Self.writeByteCount + key.count
        rest.delete(key, in: family)
    }

    /// - Precondition: nothing has spilled, since the range would take those writes along.
    package func deleteRange(from lowerBound: [UInt8], to upperBound: [UInt8], in family: ColumnFamily) {
        rest.deleteRange(from: lowerBound, to: upperBound, in: family)
    }

    /// A single piece cannot be taken back, so after a savepoint in the copy all writes stay in memory.
    package var savepoint: TransactionSavepoint {
        var savepoint = rest.savepoint
        if rest !== first { (savepoint.isSpilled, room) = (true, .max) }
        return savepoint
    }

    package func rollBack(to savepoint: TransactionSavepoint) {
        if !savepoint.isSpilled {
            proceed(in: first)
            spilled?.close()
            spilled = nil
        }
        rest.rollBack(to: savepoint)
    }

    package var workByteCount: Int {
        get { rest.workByteCount }
        set { rest.workByteCount = newValue }
    }

    /// Reads do the spilling, because writes cannot throw.
    package func read(
        _ key: [UInt8], in family: ColumnFamily, tier: ReadTier, _ body: (RawSpan) -> Void
    ) throws(KeyValueStoreError) -> Bool {
        if room < 0 { try spill() }
        return try rest.read(key, in: family, tier: tier, body)
    }

    package func makeCursor(
        in family: ColumnFamily, from lowerBound: [UInt8]?, to upperBound: [UInt8]?, tier: ReadTier
    ) throws(KeyValueStoreError) -> OverlayCursor<RocksDBCursor> {
        try rest.makeCursor(in: family, from: lowerBound, to: upperBound, tier: tier)
    }

    private func spill() throws(KeyValueStoreError) {
        let store = if let spilled { spilled } else { try makeCopy() }
        spilled = store
        try store.commit(rest, durability: .buffered)
        proceed(in: store.makeTransaction())
        room = TransactionWork.batchByteCountMax
    }

    private func proceed(in next: RocksDBTransaction) {
        next.workByteCount = rest.workByteCount
        rest = next
    }
}
