package import KeyValueStore

/// Weighs everything under a quota in one snapshot, in steps and outside the apply loop.
///
/// The total less the growth that the same snapshot records is what the quota inherited. Later writes change both alike, so the result
/// holds however late it arrives.
package struct MetadataCensus: Sendable {
    private struct KeyRange: Sendable {
        let kind: RecordKind
        let family: ColumnFamily
        var start: [UInt8]
        let end: [UInt8]
    }

    let quotaKey: [UInt8]
    let use: MetadataUse
    private var byteCount = 0
    private var pending: [KeyRange] = []

    package var isDone: Bool { pending.isEmpty }
    /// Valid once it is done.
    package var result: CountMetadata {
        CountMetadata(quotaKey: quotaKey, epoch: use.epoch, inherited: UInt64(clamping: byteCount &- use.growth))
    }
    var matchesRecord: Bool { Int128(byteCount) == Int128(use.inherited ?? 0) + Int128(use.growth) }

    /// One for each quota that has been counted, or for each that has not.
    package static func all(in reader: some KeyValueReader, counted: Bool) throws(MetadataStoreFailure) -> [MetadataCensus] {
        var all: [MetadataCensus] = []
        var places: [[UInt8]: Int] = [:]
        for prefix in [KeySchema.accountQuotaPrefix, KeySchema.bucketQuotaPrefix] {
            for (key, record) in try records(reader, KeySchema.system, prefix, KeySchema.past(prefix), QuotaRecord.decode)
            where (record.metadata.inherited != nil) == counted {
                // Without an epoch there is nothing to weigh yet: the result begins the count.
                if record.metadata.epoch != 0 { places[key] = all.count }
                all.append(MetadataCensus(quotaKey: key, use: record.metadata))
            }
        }
        if places.isEmpty { return all }
        for (_, bucket) in try records(reader, KeySchema.buckets, [], [0xFF], BucketRecord.decode) {
            for key in bucket.controls.quotaKeys(of: bucket.id, owner: bucket.owner.canonicalID) {
                if let place = places[key] { all[place].include(bucket.id) }
            }
        }
        let prefix = KeySchema.releaseQueuePrefix
        for (key, queue) in try records(reader, KeySchema.system, prefix, KeySchema.past(prefix), ReleaseQueue.decode) {
            let range = KeyRange(
                kind: .released, family: KeySchema.system, start: KeySchema.released(queue.firstID, in: key),
                end: KeySchema.released(.max, in: key))
            for payer in try Meter.payers(ofQueue: Array(queue.bucket.utf8), Array(queue.account.utf8), reader) {
                if let place = places[payer] { all[place].pending.append(range) }
            }
        }
        return all
    }

    /// - Parameter reader: the snapshot that `all` was given.
    @specialized(where Reader == RocksDBSnapshot)
    package mutating func step<Reader: KeyValueReader>(_ reader: Reader, countMax: Int = 1000) throws(MetadataStoreFailure) {
        var left = countMax
        while left > 0, var range = pending.popLast() {
            let kind = range.kind
            let found: [(key: [UInt8], record: RecordWeight.Own)] = try Self.page(
                reader, range.family, range.start, range.end, countMax: left
            ) { (key, value) throws(RecordDamage) in try RecordWeight.Own(kind, key, value) }
            if found.count == left, let last = found.last {
                range.start = last.key + [0]
                if range.start != range.end { pending.append(range) }
            }
            left -= max(found.count, 1)
            for (key, own) in found {
                byteCount += try own.total(key, reader)
                guard kind == .upload, let id = unsafe KeySchema.uploadID(in: key.span.bytes) else { continue }
                pending.append(
                    KeyRange(kind: .part, family: KeySchema.parts, start: KeySchema.part(id, 0), end: KeySchema.part(id, .max)))
            }
        }
    }

    private mutating func include(_ bucket: BucketID) {
        byteCount += RecordWeight.bucket
        let (start, end) = (KeySchema.lowerBound(bucket, prefix: []), KeySchema.upperBound(bucket, prefix: []))
        pending.append(KeyRange(kind: .version, family: KeySchema.objects, start: start, end: end))
        pending.append(KeyRange(kind: .upload, family: KeySchema.uploads, start: start, end: end))
        for key in [KeySchema.bucketTags(bucket), KeySchema.bucketDocuments(bucket)] {
            pending.append(KeyRange(kind: .bucketSettings, family: KeySchema.system, start: key, end: key + [0]))
        }
    }

    private static func records<Record>(
        _ reader: some KeyValueReader, _ family: ColumnFamily, _ start: [UInt8], _ end: [UInt8],
        _ decode: (RawSpan) throws(RecordDamage) -> Record
    ) throws(MetadataStoreFailure) -> [(key: [UInt8], record: Record)] {
        try page(reader, family, start, end, countMax: .max) { (_, value) throws(RecordDamage) in try decode(value) }
    }

    private static func page<Reader: KeyValueReader, Record>(
        _ reader: Reader, _ family: ColumnFamily, _ start: [UInt8], _ end: [UInt8], countMax: Int,
        _ decode: ([UInt8], RawSpan) throws(RecordDamage) -> Record
    ) throws(MetadataStoreFailure) -> [(key: [UInt8], record: Record)] {
        var found: [(key: [UInt8], record: Record)] = []
        var cursor: Reader.Cursor
        do {
            cursor = try reader.makeCursor(in: family, from: start, to: end, tier: .all)
            try cursor.seekToFirst()
        } catch { throw .store(error) }
        while cursor.isValid, found.count < countMax {
            let key = cursor.copiedKey
            let decoded: Result<Record, RecordDamage> = cursor.withValue { value in
                do throws(RecordDamage) { return .success(try decode(key, value)) } catch { return .failure(error) }
            }
            do throws(RecordDamage) { found.append((key, try decoded.get())) } catch { throw .damaged(error) }
            do { try cursor.next() } catch { throw .store(error) }
        }
        return found
    }
}
