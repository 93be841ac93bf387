package import KeyValueStore

/// The committed records of an `InMemoryStore` at one moment: a value that shares what did not change since.
package struct InMemorySnapshot: KeyValueSnapshot {
    private let store: InMemoryStore
    private let records: InMemoryStore.Families

    init(_ store: InMemoryStore, records: InMemoryStore.Families) {
        self.store = store
        self.records = records
    }

    package func read(
        _ key: [UInt8], in family: ColumnFamily, tier: ReadTier, _ body: (RawSpan) -> Void
    ) throws(KeyValueStoreError) -> Bool {
        try store.check(family)
        guard case let value?? = records[family.index].value(for: key) else { return false }
        unsafe body(value.span.bytes)
        return true
    }

    package func makeCursor(
        in family: ColumnFamily, from lowerBound: [UInt8]?, to upperBound: [UInt8]?, tier: ReadTier
    ) throws(KeyValueStoreError) -> InMemoryCursor {
        try store.check(family)
        return InMemoryCursor(store, records[family.index], from: lowerBound, to: upperBound)
    }
}
