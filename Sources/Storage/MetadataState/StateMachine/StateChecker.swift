import Checksum
package import KeyValueStore

/// Reads a whole store and says what in it contradicts something else: for tests, for the check after a crash, for a scrub.
///
/// Its memory grows only with the buckets and the incomplete uploads. It reads every record and every inline body.
package struct StateChecker<Reader: KeyValueReader> {
    /// What was found. Empty `problems`: the store is consistent and its digest is what its records add up to.
    package struct Report: Sendable {
        /// At most `problemCountMax` of them are kept.
        package var problems: [String] = []
        package var problemCount = 0
        /// Recomputed from all records.
        package var digest = StateDigest.zero
        /// As stored with the last batch.
        package var appliedIndex: UInt64 = 0
        package var storedDigest = StateDigest.zero
        package var bucketCount = 0
        package var versionCount = 0

        package var isConsistent: Bool { problemCount == 0 }

        mutating func add(_ problem: String) {
            problemCount += 1
            if problems.count < StateCheckLimits.problemCountMax { problems.append(problem) }
        }
    }

    let reader: Reader
    let pause: () -> Bool
    var report = Report()
    /// By versions and parts, as `checkVersions` and `checkParts` found.
    var neededBodyCount = 0
    /// The versions of each bucket, as `checkVersions` found.
    var counted: [BucketID: BucketCounters] = [:]
    /// The uploads of each bucket and the bytes of their parts, as `checkParts` found.
    var unfinished: [BucketID: BucketCounters] = [:]
    /// As `checkSystem` found it.
    var coordination: CoordinationState?
    /// As `checkBuckets` found them.
    var buckets: [BucketID: (name: String, owner: String)] = [:]
    /// With the counters that `checkSystem` has added up from the records.
    var outside: OutsideState?
    var ledger = CountLedger()

    /// - Parameter pause: is called between two records, and may take its time. When it returns false, the check throws `.closed`.
    /// - Throws: where the store cannot be read; a record that is damaged is a problem in the report.
    @specialized(where Reader == RocksDBSnapshot)
    package static func check(_ reader: Reader, pause: @escaping () -> Bool = { true }) throws(MetadataStoreFailure) -> Report {
        var checker = StateChecker(reader: reader, pause: pause)
        try checker.checkSystem()
        try checker.checkBuckets()
        try checker.checkVersions(from: [], to: nil)
        return try checker.finish()
    }

    /// Everything that follows the versions.
    mutating func finish() throws(MetadataStoreFailure) -> Report {
        try checkCounters()
        try checkManifests()
        try checkChanges()
        try checkInlineParts()
        try checkUploads()
        try checkParts()
        try checkControls()
        try checkBodies()
        for subject in ledger.unbalanced { report.add("system: \(subject.rawValue)") }
        if report.digest != report.storedDigest { report.add("the stored digest does not match the records") }
        return report
    }

    // MARK: Reading

    mutating func read<Record>(
        _ key: [UInt8], in family: ColumnFamily, _ decode: (RawSpan) throws(RecordDamage) -> Record
    ) throws(MetadataStoreFailure) -> Record? {
        do throws(MetadataStoreFailure) {
            return try StoredRecords.read(reader, key, in: family, decode)
        } catch {
            guard case .damaged(let damage) = error else { throw error }
            report.add("\(family.name) \(Self.hex(key)): \(damage)")
            return nil
        }
    }

    func contains(_ key: [UInt8], in family: ColumnFamily) throws(MetadataStoreFailure) -> Bool {
        do { return try reader.withValue(key, in: family, tier: .all) { _ in true } ?? false } catch { throw .store(error) }
    }

    func makeCursor(in family: ColumnFamily, from: [UInt8]?, to: [UInt8]?) throws(MetadataStoreFailure) -> Reader.Cursor {
        do {
            var cursor = try reader.makeCursor(in: family, from: from, to: to, tier: .all)
            try cursor.seekToFirst()
            return cursor
        } catch { throw .store(error) }
    }

    func step(_ cursor: inout Reader.Cursor) throws(MetadataStoreFailure) {
        guard pause() else { throw .store(KeyValueStoreError(.closed, "the check was cancelled")) }
        do { try cursor.next() } catch { throw .store(error) }
    }

    /// Visits the records of a family in order; those that count in the digest are added to it.
    mutating func forEach<Record>(
        in family: ColumnFamily, from lowerBound: [UInt8]? = nil, to upperBound: [UInt8]? = nil,
        _ decode: (RawSpan) throws(RecordDamage) -> Record,
        _ visit: (inout Self, _ key: [UInt8], Record) throws(MetadataStoreFailure) -> Void
    ) throws(MetadataStoreFailure) {
        var cursor = try makeCursor(in: family, from: lowerBound, to: upperBound)
        while cursor.isValid {
            let key = cursor.withKey { $0.copy(0..<$0.byteCount) }
            let outcome: Result<Record, RecordDamage> = cursor.withValue { value in
                if RecordHash.counts(family, key) { report.digest.add(RecordHash.contribution(family, key, value)) }
                do throws(RecordDamage) { return .success(try decode(value)) } catch { return .failure(error) }
            }
            switch outcome {
            case .success(let record): try visit(&self, key, record)
            case .failure(let damage): report.add("\(family.name) \(Self.hex(key)): \(damage)")
            }
            try step(&cursor)
        }
    }

    /// Keys are shown in hexadecimal: they hold numbers, and they are users' data.
    static func hex(_ bytes: [UInt8]) -> String { bytes.map(\.hexadecimal).joined() }
}

package enum StateCheckLimits {
    package static let problemCountMax = 100
    /// Versions that a thread takes at once: enough to outweigh the seeks, and few enough that all threads end together.
    package static let sliceVersionCount = 10_000
}
