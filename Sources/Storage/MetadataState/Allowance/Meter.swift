import KeyValueStore

/// Weighs the records that one change writes, before and after it. `DigestingTransaction` tells it of every write, so no handler can
/// forget to. Handlers charge only for parts, whose keys do not name a bucket, and for ordinary puts, which have no meter.
final class Meter {
    private enum Holder: Hashable {
        case bucket(BucketID)
        /// In bytes, because strings with different bytes can be equal.
        case queue(account: [UInt8], bucket: [UInt8])
    }

    /// The keys of the quotas of the buckets that the change touches.
    var quotaKeys: [BucketID: [[UInt8]]] = [:]
    /// The change's bucket has no quota, but it can take a description out of the queue of one that has.
    var weighsOnlyQueues = false
    private var touched: [(kind: RecordKind, key: [UInt8], family: ColumnFamily)] = []
    private var seen: [RecordKind: Set<HashedKey>] = [:]
    private var growth: [Holder: Int] = [:]
    /// Writes do not throw, so it waits for `finish`.
    private var failure: MetadataStoreFailure?

    @inline(never)
    func willWrite(_ key: [UInt8], in family: ColumnFamily, _ reader: some KeyValueReader) {
        guard !weighsOnlyQueues || key.starts(with: KeySchema.releasedPrefix), let kind = RecordKind(key, in: family),
            case .allowance = kind.bound, kind != .part, seen[kind, default: []].insert(HashedKey(key)).inserted
        else { return }
        touched.append((kind, key, family))
        do throws(MetadataStoreFailure) { try add(-1, kind, key, family, reader) } catch { failure = failure ?? error }
    }

    /// - Returns: the growth for each key at which there may be a quota.
    func finish(_ reader: some KeyValueReader) throws(MetadataStoreFailure) -> [[UInt8]: Int] {
        if let failure { throw failure }
        for (kind, key, family) in touched { try add(1, kind, key, family, reader) }
        var sums: [[UInt8]: Int] = [:]
        for (holder, byteCount) in growth where byteCount != 0 {
            switch holder {
            case .bucket(let id): for key in quotaKeys[id] ?? [] { sums[key, default: 0] += byteCount }
            case .queue(let account, let bucket):
                for key in try Self.payers(ofQueue: bucket, account, reader) { sums[key, default: 0] += byteCount }
            }
        }
        return sums
    }

    /// A queue outlives its bucket, whose name may be another account's by now.
    static func payers(ofQueue bucket: [UInt8], _ account: [UInt8], _ reader: some KeyValueReader)
        throws(MetadataStoreFailure) -> [[UInt8]]
    {
        var keys: [[UInt8]] = []
        // A bucket that is under no quota must have no payer, because the cache decides whether its plain puts are metered.
        if !bucket.starts(with: BucketControls.notesPrefix.utf8) { keys.append(KeySchema.accountQuotaPrefix + account) }
        if let record = try StoredRecords.read(reader, bucket, in: KeySchema.buckets, BucketRecord.decode),
            record.owner.canonicalID.utf8.elementsEqual(account)
        {
            keys.append(KeySchema.quota(of: record.id))
        }
        return keys
    }

    private func add(_ sign: Int, _ kind: RecordKind, _ key: [UInt8], _ family: ColumnFamily, _ reader: some KeyValueReader)
        throws(MetadataStoreFailure)
    {
        guard let weight = try RecordWeight.of(kind, key, in: family, reader) else { return }
        let holder: Holder?
        switch kind {
        case .bucket: holder = try StoredRecords.read(reader, key, in: family, BucketRecord.decode).map { .bucket($0.id) }
        case .bucketSettings: holder = .bucket(BucketID(KeySchema.number(ending: key)))
        case .version, .upload: holder = .bucket(BucketID(KeySchema.number(ending: key.prefix(KeySchema.bucketIDByteCount))))
        case .released:
            let queue = try StoredRecords.read(reader, KeySchema.releaseQueue(holding: key), in: family, ReleaseQueue.decode)
            holder = queue.map { .queue(account: Array($0.account.utf8), bucket: Array($0.bucket.utf8)) }
        default: preconditionFailure("a kind that counts against the allowance has no holder")
        }
        guard let holder else { throw .damaged(RecordDamage("ReleasedBody", "no queue lists it")) }
        growth[holder, default: 0] += sign * weight
    }
}
