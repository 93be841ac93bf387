package typealias RocksDBTransaction = OverlayTransaction<RocksDBSnapshot>

/// A batch of writes to a store that reads its own writes. One thread at a time.
package final class OverlayTransaction<Base: KeyValueSnapshot>: KeyValueTransaction {
    /// First, so that its place does not depend on `Base`.
    private(set) var overlay: TransactionOverlay
    private let base: Base
    /// See `RocksDBStore.makeNonblockingTransaction`.
    let mayWait: Bool

    /// Of a value that a nonblocking transaction reads. A larger one, as the manifest of many parts, stands for much work to come.
    private static var nonblockingValueByteCountMax: Int { 4 << 10 }

    package init(base: Base, familyCount: Int, mayWait: Bool = true) {
        self.mayWait = mayWait
        overlay = TransactionOverlay(familyCount: familyCount)
        self.base = base
    }

    package func put(_ value: [UInt8], for key: [UInt8], in family: ColumnFamily) {
        unsafe value.withUnsafeBytes { unsafe overlay.record($0, for: key, in: family) }
    }

    package func put(copying value: UnsafeRawBufferPointer, for key: [UInt8], in family: ColumnFamily) {
        unsafe overlay.record(value, for: key, in: family)
    }

    package func delete(_ key: [UInt8], in family: ColumnFamily) {
        unsafe overlay.record(nil, for: key, in: family)
    }

    package func deleteRange(from lowerBound: [UInt8], to upperBound: [UInt8], in family: ColumnFamily) {
        precondition(family.deletesRanges, "a range is deleted in a family that is not made for it")
        overlay.deletedRanges.append(TransactionOverlay.DeletedRange(family: family, lowerBound, upperBound))
    }

    /// Commits the writes to maps instead of a database, one for each column family.
    package func apply(to maps: inout [SortedBytesMap]) {
        for range in overlay.deletedRanges {
            let records = maps[range.family.index]
            var cursor = SortedBytesMap.Cursor(records, from: range.lowerBound, to: range.upperBound)
            cursor.seekToFirst()
            while cursor.isValid {
                maps[range.family.index].remove(cursor.key)
                cursor.next()
            }
        }
        unsafe overlay.forEach { index, key, value in
            if let value = unsafe value {
                unsafe maps[index].put([UInt8](value), for: [UInt8](key))
            } else {
                unsafe maps[index].remove([UInt8](key))
            }
        }
    }

    package var savepoint: TransactionSavepoint { TransactionSavepoint(overlay: overlay.savepoint) }

    package func rollBack(to savepoint: TransactionSavepoint) { overlay.rollBack(to: savepoint.overlay) }

    package var workByteCount: Int {
        get { overlay.workByteCount }
        set { overlay.workByteCount = newValue }
    }

    package func read(
        _ key: [UInt8], in family: ColumnFamily, tier: ReadTier, _ body: (RawSpan) -> Void
    ) throws(KeyValueStoreError) -> Bool {
        overlay.prepareToRead(family)
        var byteCount = 0
        defer { if byteCount > 0 { overlay.workByteCount &+= byteCount } }
        let written = overlay.read(key, in: family) { value in
            byteCount = value.byteCount
            body(value)
        }
        if let written { return written }
        let isThere = try base.read(key, in: family, tier: mayWait ? tier : .memory) { value in
            byteCount = value.byteCount
            body(value)
        }
        guard mayWait || byteCount <= Self.nonblockingValueByteCountMax else { throw .wouldBlock }
        return isThere
    }

    package func makeCursor(
        in family: ColumnFamily, from lowerBound: [UInt8]?, to upperBound: [UInt8]?, tier: ReadTier
    ) throws(KeyValueStoreError) -> OverlayCursor<Base.Cursor> {
        guard mayWait else { throw .wouldBlock }
        overlay.workByteCount &+= TransactionWork.accessByteCount
        let cursor = try base.makeCursor(in: family, from: lowerBound, to: upperBound, tier: tier)
        return OverlayCursor(
            base: cursor, overlay: overlay.cursor(in: family, from: lowerBound, to: upperBound), transaction: self)
    }
}

extension KeyValueSnapshot {
    /// For running code that needs a transaction on this state. It must not be committed.
    package func makeScratchTransaction(familyCount: Int) -> OverlayTransaction<Self> {
        OverlayTransaction(base: self, familyCount: familyCount)
    }
}

extension KeyValueStoreError {
    static var wouldBlock: KeyValueStoreError {
        KeyValueStoreError(.incomplete, "a nonblocking transaction would have to wait")
    }
}
