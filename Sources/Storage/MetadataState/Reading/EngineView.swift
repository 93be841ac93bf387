package import KeyValueStore

/// The state after one commit, as readers see it: whole, and never changed.
///
/// One is made for each commit and shared by all reads until the next, because a snapshot of the store costs more than a
/// reference to one.
package final class EngineView: Sendable {
    package let snapshot: RocksDBSnapshot
    /// The last operation that it shows, and the digest of the state there.
    package let applied: AppliedRecord
    /// Buckets of that same state.
    package let buckets: BucketTable
    package let access: AccessRecords
    /// Nil: the state has never had an outside store.
    package let outside: OutsideState?
    /// Each view hands it on to that of the next commit.
    package let parts: PartCache

    package init(
        snapshot: RocksDBSnapshot, applied: AppliedRecord, buckets: BucketTable, access: AccessRecords, outside: OutsideState?,
        parts: PartCache
    ) {
        self.snapshot = snapshot
        self.applied = applied
        self.buckets = buckets
        self.access = access
        self.outside = outside
        self.parts = parts
    }

    /// The state that the snapshot has.
    /// - Throws: what the store throws.
    package convenience init(reading snapshot: RocksDBSnapshot, applied: AppliedRecord) throws(MetadataReadError) {
        let reader = MetadataReader(snapshot, tier: .all)
        self.init(
            snapshot: snapshot, applied: applied, buckets: try BucketTable(reader), access: try AccessRecords(reader),
            outside: try reader.outsideState(), parts: PartCache())
    }
}

/// The buckets' records, so that a read needs none of the store's: all of them, or if there are too many, those met first.
package struct BucketTable: Sendable {
    /// Some megabytes at most.
    package static let countMax = 10_000

    private var records: [String: BucketRecord] = [:]
    /// Every bucket is in `records`: what is not there does not exist.
    private var isComplete = true

    /// - Throws: what the store throws.
    package init<Reader: KeyValueReader>(_ reader: MetadataReader<Reader>) throws(MetadataReadError) {
        var cursor: Reader.Cursor
        do throws(KeyValueStoreError) {
            cursor = try reader.reader.makeCursor(in: KeySchema.buckets, from: nil, to: nil, tier: reader.tier)
            try cursor.seekToFirst()
        } catch { throw MetadataReadError(error) }
        while cursor.isValid {
            guard records.count < Self.countMax else {
                isComplete = false
                break
            }
            guard let name = cursor.withKey({ bytes in bytes.string(0..<bytes.byteCount) }) else {
                throw .failed(.corruption, "a bucket's name is not UTF-8")
            }
            records[name] = try cursor.decodeValue(BucketRecord.decode)
            try cursor.step()
        }
    }

    /// The bucket that a request names, if its caller may use it.
    /// - Parameters:
    ///   - access: the version of the access records in the same state.
    ///   - reader: over the state that this table belongs to.
    /// - Throws: `.noSuchBucket`, `.accessDenied`, `.accessChanged`.
    package func bucket<Reader: KeyValueReader>(
        _ reference: BucketReference, access: CommitPosition?, _ reader: MetadataReader<Reader>
    ) throws(MetadataReadError) -> BucketRecord {
        guard let record = try record(named: reference.name, reader) else { throw .failed(.noSuchBucket) }
        if let refusal = reference.refusal(record, access: access) { throw .failed(refusal) }
        return record
    }

    /// Nil: there is none. - Parameter reader: over the state that this table belongs to.
    @inline(__always)
    func record<Reader: KeyValueReader>(
        named name: String, _ reader: MetadataReader<Reader>
    ) throws(MetadataReadError) -> BucketRecord? {
        if let record = records[name] { return record }
        return isComplete ? nil : try reader.bucket(named: name)
    }

    /// Takes over what a commit changed. A record that cannot be read is left to the reads that ask for it.
    /// - Parameter reader: over the state after it.
    package mutating func update<Reader: KeyValueReader>(_ names: some Sequence<String>, _ reader: MetadataReader<Reader>) {
        for name in names {
            do throws(MetadataReadError) {
                let record = try reader.bucket(named: name)
                let hasRoom = records[name] != nil || records.count < Self.countMax
                records[name] = hasRoom ? record : nil
                if record != nil, !hasRoom { isComplete = false }
            } catch {
                records[name] = nil
                isComplete = false
            }
        }
    }
}
