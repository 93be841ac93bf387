import KeyValueStore

/// A record as it was read, with what it counts in the state digest: code that replaces or removes it need not read it again.
struct Stored<Record> {
    var record: Record
    var contribution: StateDigest
}

extension Stored: Sendable where Record: Sendable {}

enum SurveyStep {
    case next, stop
    case seek([UInt8])
}

/// The only way in which `apply` writes: no write passes that the state digest does not count.
struct DigestingTransaction<Transaction: KeyValueTransaction> {
    private let transaction: Transaction
    private(set) var digest: StateDigest
    /// So that a refusal can be shown to have left no writes.
    private(set) var writeCount = 0
    /// Set during a change that may count against an allowance. Inline bytes are weighed with their version.
    var meter: Meter?

    init(_ transaction: Transaction, digest: StateDigest) {
        self.transaction = transaction
        self.digest = digest
    }

    // MARK: Writing

    /// - Parameter old: what the record counted before (from `Stored`, or computed from what it must have been); `nil`: it was absent.
    /// - Returns: what it counts now.
    @discardableResult
    mutating func put(
        _ value: [UInt8], for key: [UInt8], in family: ColumnFamily, replacing old: StateDigest?
    ) -> StateDigest {
        precondition(family.index != KeySchema.inline.index, "inline bytes count by the hash in their record")
        writeCount += 1
        meter?.willWrite(key, in: family, transaction)
        let new = RecordHash.contribution(family, key, value)
        if let old { digest.subtract(old) }
        digest.add(new)
        transaction.put(value, for: key, in: family)
        return new
    }

    mutating func delete(_ key: [UInt8], in family: ColumnFamily, removing old: StateDigest) {
        precondition(family.index != KeySchema.inline.index, "inline bytes count by the hash in their record")
        writeCount += 1
        digest.subtract(old)
        meter?.willWrite(key, in: family, transaction)
        transaction.delete(key, in: family)
    }

    /// Deletes a record whose value is known without reading it.
    mutating func delete(_ key: [UInt8], in family: ColumnFamily, holding value: [UInt8]) {
        delete(key, in: family, removing: RecordHash.contribution(family, key, value))
    }

    /// Reads a record of `system`, and writes what `change` makes of it. Nil stands for no record.
    mutating func update<Record: FieldRecord>(_ key: [UInt8], _ change: (inout Record?) -> Void) throws(ApplyStop) {
        let old = try read(key, in: KeySchema.system, Record.decode)
        var record = old?.record
        change(&record)
        guard record != old?.record else { return }
        if let record {
            put(record.encode(), for: key, in: KeySchema.system, replacing: old?.contribution)
        } else if let old {
            delete(key, in: KeySchema.system, removing: old.contribution)
        }
    }

    /// For what `RecordHash.counts` leaves out.
    mutating func putUncounted(_ value: [UInt8], for key: [UInt8], in family: ColumnFamily) {
        writeCount += 1
        transaction.put(value, for: key, in: family)
    }

    /// For a change that was added to the open page.
    mutating func countDeferredWrite() { writeCount += 1 }

    /// Writes the page's changes, and empties it.
    func flush(_ page: inout StoredChanges) {
        unsafe page.flush { unsafe transaction.put(copying: $0, for: KeySchema.change($1), in: KeySchema.changes) }
    }

    mutating func deleteChanges(before position: CommitPosition) {
        writeCount += 1
        transaction.deleteRange(from: KeySchema.firstChange, to: KeySchema.change(position), in: KeySchema.changes)
    }

    mutating func putInline(_ bytes: UnsafeRawBufferPointer, for key: [UInt8]) {
        writeCount += 1
        meter?.willWrite(key, in: KeySchema.objects, transaction)
        unsafe transaction.put(copying: bytes, for: key, in: KeySchema.inline)
    }

    mutating func deleteInline(_ key: [UInt8]) {
        writeCount += 1
        meter?.willWrite(key, in: KeySchema.objects, transaction)
        transaction.delete(key, in: KeySchema.inline)
    }

    mutating func finishMeter() throws(ApplyStop) -> [[UInt8]: Int] {
        guard let finished = meter.take() else { return [:] }
        do { return try finished.finish(transaction) } catch { throw .failed(error) }
    }

    var savepoint: TransactionSavepoint { transaction.savepoint }

    /// The caller must also go back to its copy of this value.
    func rollBack(to savepoint: TransactionSavepoint) { transaction.rollBack(to: savepoint) }

    // MARK: Reading

    func read<Record>(
        _ key: [UInt8], in family: ColumnFamily, _ decode: (RawSpan) throws(RecordDamage) -> Record
    ) throws(ApplyStop) -> Stored<Record>? {
        let outcome: Result<Stored<Record>, RecordDamage>?
        do {
            outcome = try transaction.withValue(key, in: family, tier: .all) { value in
                Self.decoded(key, value, in: family, decode)
            }
        } catch { throw .failed(.store(error)) }
        switch outcome {
        case nil: return nil
        case .success(let stored)?: return stored
        case .failure(let damage)?: throw .failed(.damaged(damage))
        }
    }

    /// A record of `system`.
    func record<Record: FieldRecord>(_ key: [UInt8]) throws(ApplyStop) -> Record? {
        do { return try StoredRecords.read(transaction, key, in: KeySchema.system, Record.decode) } catch {
            throw .failed(error)
        }
    }

    func contains(_ key: [UInt8], in family: ColumnFamily) throws(ApplyStop) -> Bool {
        do {
            return try transaction.withValue(key, in: family, tier: .all) { _ in true } ?? false
        } catch { throw .failed(.store(error)) }
    }

    func readInline(_ key: [UInt8]) throws(ApplyStop) -> [UInt8]? {
        do {
            return try transaction.withValue(key, in: KeySchema.inline, tier: .all) { $0.copy(0..<$0.byteCount) }
        } catch { throw .failed(.store(error)) }
    }

    /// Records in order, until `visit` returns false.
    func scan<Record>(
        _ family: ColumnFamily, from lowerBound: [UInt8], to upperBound: [UInt8],
        _ decode: (RawSpan) throws(RecordDamage) -> Record,
        visit: (_ key: [UInt8], Stored<Record>) throws(ApplyStop) -> Bool
    ) throws(ApplyStop) {
        try walk(family, from: lowerBound, to: upperBound, { Self.decoded($0, $1, in: family, decode) }) {
            (key, stored) throws(ApplyStop) in try visit(key, stored) ? .next : .stop
        }
    }

    /// As `scan`, for records that will not be changed and so need no hash. `visit` says how to go on.
    func survey<Record>(
        _ family: ColumnFamily, from lowerBound: [UInt8], to upperBound: [UInt8],
        _ decode: (RawSpan) throws(RecordDamage) -> Record,
        visit: (_ key: [UInt8], Record) throws(ApplyStop) -> SurveyStep
    ) throws(ApplyStop) {
        try walk(
            family, from: lowerBound, to: upperBound,
            { _, value in Result { () throws(RecordDamage) in try decode(value) } }, visit: visit)
    }

    /// The last record of a range.
    func last<Record>(
        _ family: ColumnFamily, from lowerBound: [UInt8], to upperBound: [UInt8],
        _ decode: (RawSpan) throws(RecordDamage) -> Record
    ) throws(ApplyStop) -> (key: [UInt8], record: Record)? {
        var cursor: Transaction.Cursor
        do {
            cursor = try transaction.makeCursor(in: family, from: lowerBound, to: upperBound, tier: .all)
            try cursor.seekToLast()
        } catch { throw .failed(.store(error)) }
        guard cursor.isValid else { return nil }
        transaction.workByteCount += TransactionWork.accessByteCount
        switch cursor.withValue({ value in Result { () throws(RecordDamage) in try decode(value) } }) {
        case .failure(let damage): throw .failed(.damaged(damage))
        case .success(let record): return (cursor.copiedKey, record)
        }
    }

    @inline(__always)
    private func walk<Record>(
        _ family: ColumnFamily, from lowerBound: [UInt8], to upperBound: [UInt8],
        _ decode: (_ key: [UInt8], RawSpan) -> Result<Record, RecordDamage>,
        visit: (_ key: [UInt8], Record) throws(ApplyStop) -> SurveyStep
    ) throws(ApplyStop) {
        var cursor: Transaction.Cursor
        do {
            cursor = try transaction.makeCursor(in: family, from: lowerBound, to: upperBound, tier: .all)
            try cursor.seekToFirst()
        } catch { throw .failed(.store(error)) }
        while cursor.isValid {
            transaction.workByteCount += TransactionWork.accessByteCount
            let key = cursor.withKey { $0.copy(0..<$0.byteCount) }
            let step: SurveyStep
            switch cursor.withValue({ decode(key, $0) }) {
            case .failure(let damage): throw .failed(.damaged(damage))
            case .success(let record): step = try visit(key, record)
            }
            do throws(KeyValueStoreError) {
                switch step {
                case .next: try cursor.next()
                case .seek(let key): try cursor.seek(to: key)
                case .stop: return
                }
            } catch { throw .failed(.store(error)) }
        }
    }

    private static func decoded<Record>(
        _ key: [UInt8], _ value: RawSpan, in family: ColumnFamily, _ decode: (RawSpan) throws(RecordDamage) -> Record
    ) -> Result<Stored<Record>, RecordDamage> {
        do throws(RecordDamage) {
            let record = try decode(value)
            return .success(Stored(record: record, contribution: RecordHash.contribution(family, key, value)))
        } catch { return .failure(error) }
    }
}
