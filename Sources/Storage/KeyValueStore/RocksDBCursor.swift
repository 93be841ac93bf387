import CRocksDB
import CRocksDBExtensions
import Glibc
import Synchronization

/// A position in one column family, over the state that its snapshot (or, for a transaction, its making) fixed.
/// One thread at a time. It is a class because RocksDB's iterator must be released once.
///
/// `@safe`: the pointers never leave it, and what they point to lives from `init` to `deinit`. Keys and values are lent to a closure as spans.
@usableFromInline
@safe package final class RocksDBCursor: KeyValueCursor {
    /// What a cursor of a transaction needs to use `EmptyRanges`.
    struct Jumping {
        let familyIndex: Int
        /// Read before the iterator was made. While it is the newest, the cursor shows the state that the ranges describe.
        let sequence: UInt64
    }

    let jumping: Jumping?
    private let database: RocksDBDatabase
    /// Nil only during `init`.
    @exclusivity(unchecked) private var iterator: OpaquePointer?
    /// RocksDB points into these two as long as the iterator lives.
    private let readOptions: OpaquePointer
    private var bounds = unsafe UnsafeMutableRawBufferPointer(start: nil, count: 0)
    private var upperBound: [UInt8]?
    @safe @exclusivity(unchecked) private var position = CursorPosition.unpositioned
    /// While it `isValid`.
    @exclusivity(unchecked) private var record = unsafe crocksdb_record()
    /// Set if this cursor reports the long runs that it skips. `end` is the key to report if no record follows a run.
    private let sampling: (hints: DeletedRunHints, end: [UInt8])?
    private let isSampled: Bool

    /// Takes over `readOptions`.
    init(
        _ database: RocksDBDatabase, family: OpaquePointer, readOptions: OpaquePointer, from lowerBound: [UInt8]?,
        to upperBound: [UInt8]?, hints: DeletedRunHints?, jumping: Jumping?
    ) {
        self.database = database
        unsafe self.readOptions = readOptions
        self.jumping = jumping
        sampling = hints.flatMap { jumping == nil && $0.samplesCursor() ? ($0, upperBound ?? [0xFF, 0xFF]) : nil }
        isSampled = sampling != nil
        if jumping != nil {
            unsafe rocksdb_readoptions_set_max_skippable_internal_keys(readOptions, UInt64(EmptyRanges.entryCount))
        }
        setBounds(from: lowerBound, to: upperBound)
        unsafe iterator = unsafe rocksdb_create_iterator_cf(database.handle, readOptions, family)
    }

    /// RocksDB reads the bounds again at each seek.
    /// - Precondition: `upperBound` is nil if and only if it was when the cursor was made.
    func setBounds(from lowerBound: [UInt8]?, to upperBound: [UInt8]?) {
        position = .unpositioned
        let lower = lowerBound ?? []
        // Bounds that cross name no key; RocksDB is given the empty range at the lower one.
        let upper = upperBound.map { compareBytes($0, lower) < 0 ? lower : $0 }
        self.upperBound = upper
        let byteCount = lower.count + (upper?.count ?? 0)
        if unsafe bounds.count <= byteCount {
            unsafe bounds.deallocate()
            unsafe bounds = .allocate(byteCount: byteCount + 64, alignment: 1)
        }
        let start = unsafe bounds.baseAddress.unsafelyUnwrapped.assumingMemoryBound(to: CChar.self)
        unsafe lower.withUnsafeBytes { unsafe bounds.copyMemory(from: $0) }
        unsafe rocksdb_readoptions_set_iterate_lower_bound(readOptions, start, lower.count)
        guard let upper else { return }
        unsafe upper.withUnsafeBytes {
            unsafe UnsafeMutableRawBufferPointer(rebasing: bounds[lower.count...]).copyMemory(from: $0)
        }
        unsafe rocksdb_readoptions_set_iterate_upper_bound(readOptions, start + lower.count, upper.count)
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
        return unsafe UnsafeRawBufferPointer(start: record.key, count: record.key_count)
    }

    /// Valid until the cursor moves.
    @usableFromInline
    var value: UnsafeRawBufferPointer {
        precondition(isValid, "the cursor stands on no record")
        return unsafe UnsafeRawBufferPointer(start: record.value, count: record.value_count)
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

    /// Continues a move that RocksDB gave up after `EmptyRanges.entryCount` entries. - Returns: whether it found a record.
    ///
    /// Each seek gets further, because RocksDB skips only about eight entries of one key before it seeks past the rest.
    @inline(never)
    private func finishMove(isForward: Bool) -> Bool {
        guard let jumping else { return false }
        var start: [UInt8]?
        var skippedCount = 0
        while let reached = keyGivenUpAt() {
            guard isForward else {
                unsafe reached.withCBytes { unsafe rocksdb_iter_seek_for_prev(iterator, $0, $1) }
                continue
            }
            let next = database.writer.withLock { writer in
                guard database.newestSequence == jumping.sequence else { return reached }
                if let start { writer.emptyRanges[jumping.familyIndex].insert(from: start, to: reached) }
                return writer.emptyRanges[jumping.familyIndex].skip(from: reached, limit: upperBound)
            }
            unsafe next.withCBytes { unsafe rocksdb_iter_seek(iterator, $0, $1) }
            start = next
            skippedCount += EmptyRanges.entryCount
        }
        if let start, skippedCount >= DeletedRun.entryCountMin {
            database.runHints[jumping.familyIndex]?.add(start, from: .cursor)
        }
        return loadRecord()
    }

    /// - Returns: whether the iterator is on one.
    private func loadRecord() -> Bool {
        var found = unsafe crocksdb_record()
        guard unsafe crocksdb_iter_record(iterator, &found) else { return false }
        unsafe record = found
        return true
    }

    private func keyGivenUpAt() -> [UInt8]? {
        var count = 0
        guard let key = unsafe crocksdb_iter_gave_up_at(iterator, &count) else { return nil }
        defer { unsafe free(UnsafeMutableRawPointer(mutating: key)) }
        return unsafe Array(UnsafeRawBufferPointer(start: key, count: count))
    }

    /// An iterator that is not valid has reached the end *or* failed: only its status tells them apart.
    private func land(otherwise end: CursorPosition) throws(KeyValueStoreError) {
        defer { if isSampled { reportSkips() } }
        if loadRecord() || finishMove(isForward: end == .afterLast) {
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
