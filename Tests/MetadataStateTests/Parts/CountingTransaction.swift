import InMemoryStorage
import KeyValueStore
import MetadataState

/// Counts the work that is done in a transaction.
final class CountingTransaction: KeyValueTransaction {
    private let base: InMemoryTransaction
    private(set) var work = OperationCost()
    /// Of each cursor over versions.
    private(set) var versionRanges: [(start: [UInt8], end: [UInt8])] = []
    private(set) var systemCursorCount = 0

    init(_ base: InMemoryTransaction) { self.base = base }

    private func add(_ more: OperationCost) { work = work + more }

    var workByteCount: Int {
        get { base.workByteCount }
        set { base.workByteCount = newValue }
    }
    var savepoint: TransactionSavepoint { base.savepoint }

    func rollBack(to savepoint: TransactionSavepoint) { base.rollBack(to: savepoint) }

    func put(_ value: [UInt8], for key: [UInt8], in family: ColumnFamily) {
        value.withUnsafeBytes { put(copying: $0, for: key, in: family) }
    }

    func put(copying value: UnsafeRawBufferPointer, for key: [UInt8], in family: ColumnFamily) {
        add(OperationCost(writes: 1, bytes: key.count + value.count))
        base.put(copying: value, for: key, in: family)
    }

    func delete(_ key: [UInt8], in family: ColumnFamily) {
        add(OperationCost(writes: 1, bytes: key.count))
        base.delete(key, in: family)
    }

    func deleteRange(from lowerBound: [UInt8], to upperBound: [UInt8], in family: ColumnFamily) {
        add(OperationCost(writes: 1, bytes: lowerBound.count + upperBound.count))
        base.deleteRange(from: lowerBound, to: upperBound, in: family)
    }

    func read(
        _ key: [UInt8], in family: ColumnFamily, tier: ReadTier, _ body: (RawSpan) -> Void
    ) throws(KeyValueStoreError) -> Bool {
        add(OperationCost(reads: 1, bytes: key.count))
        return try base.read(key, in: family, tier: tier) { value in
            add(OperationCost(bytes: value.byteCount))
            body(value)
        }
    }

    func makeCursor(
        in family: ColumnFamily, from lowerBound: [UInt8]?, to upperBound: [UInt8]?, tier: ReadTier
    ) throws(KeyValueStoreError) -> Cursor {
        if family == KeySchema.objects { versionRanges.append((lowerBound ?? [], upperBound ?? [0xFF])) }
        if family == KeySchema.system { systemCursorCount += 1 }
        return Cursor(base: try base.makeCursor(in: family, from: lowerBound, to: upperBound, tier: tier), owner: self)
    }

    struct Cursor: KeyValueCursor {
        var base: InMemoryTransaction.Cursor
        let owner: CountingTransaction

        var isValid: Bool { base.isValid }

        private func arrived(by move: OperationCost) {
            owner.add(move)
            if isValid { owner.add(OperationCost(bytes: base.copiedKey.count + base.withValue { $0.byteCount })) }
        }

        mutating func seek(to key: [UInt8]) throws(KeyValueStoreError) {
            try base.seek(to: key)
            arrived(by: OperationCost(reads: 1))
        }

        mutating func seekToFirst() throws(KeyValueStoreError) {
            try base.seekToFirst()
            arrived(by: OperationCost(reads: 1))
        }

        mutating func seekToLast() throws(KeyValueStoreError) {
            try base.seekToLast()
            arrived(by: OperationCost(reads: 1))
        }

        mutating func next() throws(KeyValueStoreError) {
            try base.next()
            arrived(by: OperationCost(steps: 1))
        }

        mutating func previous() throws(KeyValueStoreError) {
            try base.previous()
            arrived(by: OperationCost(steps: 1))
        }

        func withKey<Result>(_ body: (RawSpan) -> Result) -> Result { base.withKey(body) }
        func withValue<Result>(_ body: (RawSpan) -> Result) -> Result { base.withValue(body) }
    }
}
