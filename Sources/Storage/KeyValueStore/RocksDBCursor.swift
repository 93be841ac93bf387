import CRocksDB
import CRocksDBLogger

/// A position in one column family, over the state that its snapshot (or, for a transaction, its making) fixed.
/// One thread at a time. It is a class because RocksDB's iterator must be released once.
///
/// `@safe`: the pointers never leave it, and what they point to lives from `init` to `deinit`. Keys and values are lent to a closure as spans.
@usableFromInline
@safe package final class RocksDBCursor: KeyValueCursor {
    private let database: RocksDBDatabase
    private let iterator: OpaquePointer
    /// RocksDB points into these two as long as the iterator lives.
    private let readOptions: OpaquePointer
    private let bounds: UnsafeMutableBufferPointer<CChar>
    private var position = CursorPosition.unpositioned
    /// Set if this cursor reports the long runs that it skips. `end` is the key to report if no record follows a run.
    private let sampling: (hints: DeletedRunHints, end: [UInt8])?
    private let isSampled: Bool

    /// Takes over `readOptions`.
    init(
        _ database: RocksDBDatabase, family: OpaquePointer, readOptions: OpaquePointer, from lowerBound: [UInt8]?,
        to upperBound: [UInt8]?, hints: DeletedRunHints?
    ) {
        self.database = database
        unsafe self.readOptions = readOptions
        let lower = lowerBound ?? []
        // Bounds that cross name no key; RocksDB is given the empty range at the lower one.
        let upper = upperBound.map { compareBytes($0, lower) < 0 ? lower : $0 }
        sampling = hints.flatMap { $0.samplesCursor() ? ($0, upper ?? [0xFF, 0xFF]) : nil }
        isSampled = sampling != nil
        let bytes = lower + (upper ?? [])
        unsafe bounds = .allocate(capacity: bytes.count + 1)
        unsafe bounds.initialize(repeating: 0)
        for (index, byte) in bytes.enumerated() { unsafe bounds[index] = CChar(bitPattern: byte) }
        let start = unsafe UnsafePointer(bounds.baseAddress.unsafelyUnwrapped)
        if !lower.isEmpty { unsafe rocksdb_readoptions_set_iterate_lower_bound(readOptions, start, lower.count) }
        if let upper { unsafe rocksdb_readoptions_set_iterate_upper_bound(readOptions, start + lower.count, upper.count) }
        unsafe iterator = unsafe rocksdb_create_iterator_cf(database.handle, readOptions, family).unsafelyUnwrapped
    }

    deinit {
        unsafe rocksdb_iter_destroy(iterator)
        unsafe rocksdb_readoptions_destroy(readOptions)
        unsafe bounds.deallocate()
    }

    @usableFromInline
    package var isValid: Bool { position == .onRecord }

    @usableFromInline
    package func seek(to key: [UInt8]) throws(KeyValueStoreError) {
        try beginMove()
        unsafe key.withCBytes { unsafe rocksdb_iter_seek(iterator, $0, $1) }
        try land(otherwise: .afterLast)
    }

    @usableFromInline
    package func seekToFirst() throws(KeyValueStoreError) {
        try beginMove()
        unsafe rocksdb_iter_seek_to_first(iterator)
        try land(otherwise: .afterLast)
    }

    @usableFromInline
    package func seekToLast() throws(KeyValueStoreError) {
        try beginMove()
        unsafe rocksdb_iter_seek_to_last(iterator)
        try land(otherwise: .beforeFirst)
    }

    @usableFromInline
    package func next() throws(KeyValueStoreError) {
        switch position {
        case .unpositioned, .afterLast: try checkOpen()
        case .beforeFirst: try seekToFirst()
        case .onRecord:
            try beginMove()
            unsafe rocksdb_iter_next(iterator)
            try land(otherwise: .afterLast)
        }
    }

    @usableFromInline
    package func previous() throws(KeyValueStoreError) {
        switch position {
        case .unpositioned, .beforeFirst: try checkOpen()
        case .afterLast: try seekToLast()
        case .onRecord:
            try beginMove()
            unsafe rocksdb_iter_prev(iterator)
            try land(otherwise: .beforeFirst)
        }
    }

    @inlinable @inline(__always)
    package func withKey<Result>(_ body: (RawSpan) -> Result) -> Result {
        // The iterator owns the bytes.
        withExtendedLifetime(self) {
            let key = unsafe key
            return unsafe body(key.bytes)
        }
    }

    @inlinable @inline(__always)
    package func withValue<Result>(_ body: (RawSpan) -> Result) -> Result {
        withExtendedLifetime(self) {
            let value = unsafe value
            return unsafe body(value.bytes)
        }
    }

    /// Valid until the cursor moves.
    @usableFromInline
    var key: UnsafeRawBufferPointer {
        precondition(isValid, "the cursor stands on no record")
        var count = 0
        let start = unsafe rocksdb_iter_key(iterator, &count)
        return unsafe UnsafeRawBufferPointer(start: start, count: count)
    }

    /// Valid until the cursor moves.
    @usableFromInline
    var value: UnsafeRawBufferPointer {
        precondition(isValid, "the cursor stands on no record")
        var count = 0
        let start = unsafe rocksdb_iter_value(iterator, &count)
        return unsafe UnsafeRawBufferPointer(start: start, count: count)
    }

    @inline(__always)
    private func beginMove() throws(KeyValueStoreError) {
        try checkOpen()
        if isSampled { crocksdb_begin_counting_skips() }
    }

    @inline(never)
    private func reportSkips() {
        guard crocksdb_end_counting_skips() >= DeletedRun.entryCountMin, position != .unpositioned, let sampling else { return }
        let place = unsafe isValid ? Array(key) : sampling.end
        sampling.hints.add(place, from: .cursor)
    }

    private func checkOpen() throws(KeyValueStoreError) {
        guard database.isClosed else { return }
        position = .unpositioned
        throw .storeIsClosed
    }

    /// An iterator that is not valid has reached the end *or* failed: only its status tells them apart.
    private func land(otherwise end: CursorPosition) throws(KeyValueStoreError) {
        defer { if isSampled { reportSkips() } }
        if unsafe rocksdb_iter_valid(iterator) != 0 {
            position = .onRecord
            return
        }
        position = .unpositioned
        var message: UnsafeMutablePointer<CChar>?
        unsafe rocksdb_iter_get_error(iterator, &message)
        if let message = unsafe message { throw unsafe database.takeReadError(message) }
        position = end
    }
}
