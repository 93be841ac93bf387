import KeyValueStore

extension MetadataReader {
    /// `nil`: there is no bucket of that name.
    package func bucket(named name: String) throws(MetadataReadError) -> BucketRecord? {
        try record(KeySchema.bucket(name), in: KeySchema.buckets, BucketRecord.decode)
    }

    /// What the bucket holds.
    package func usage(of bucket: BucketRecord) throws(MetadataReadError) -> BucketTotals {
        let counters = try record(KeySchema.counters(bucket.id), in: KeySchema.system, BucketCounters.decode)
        guard let counters else { throw .failed(.corruption, "a bucket has no counters") }
        return counters.usage
    }

    /// Empty: it has none.
    package func tags(of bucket: BucketRecord) throws(MetadataReadError) -> [ResourceTag] {
        try record(KeySchema.bucketTags(bucket.id), in: KeySchema.system, BucketTagsRecord.decode)?.tags ?? []
    }

    /// Empty: it has none.
    package func documents(of bucket: BucketRecord) throws(MetadataReadError) -> BucketDocuments {
        if bucket.documents == nil { return BucketDocuments() }
        let documents = try record(KeySchema.bucketDocuments(bucket.id), in: KeySchema.system, BucketDocuments.decode)
        guard let documents else { throw .failed(.corruption, "a bucket's documents are missing") }
        return documents
    }

    /// Visits all buckets that have lifecycle rules, with only one record in memory at a time.
    @specialized(where Reader == RocksDBSnapshot)
    package func forEachLifecycleProgress(_ visit: (LifecycleProgress) -> Void) throws(MetadataReadError) {
        let prefix = KeySchema.lifecyclePrefix
        var cursor = try cursor(in: KeySchema.system, from: prefix, to: KeySchema.past(prefix))
        while cursor.isValid {
            visit(try cursor.decodeValue(LifecycleProgress.decode))
            try cursor.step()
        }
    }

    /// Goes on with a page of the owner's buckets, in the order of their names. Others' buckets are passed over one by one.
    @specialized(where Reader == RocksDBSnapshot)
    package func listBuckets(
        _ request: ListBuckets, into partial: inout PartialPage<ListBucketsPage>
    ) throws(MetadataReadError) {
        let countMax = min(max(request.maxBuckets, 0), 10_000)
        let prefix = Array(request.prefix.utf8)
        // The least name that is greater than the marker.
        let afterMarker = request.startAfter.isEmpty ? [] : Array(request.startAfter.utf8) + [0]
        var start = prefix.lexicographicallyPrecedes(afterMarker) ? afterMarker : prefix
        if case .at(let name) = partial.place { start = name }
        partial.place = .end
        guard countMax > 0 else { return }
        var cursor: Reader.Cursor
        do throws(KeyValueStoreError) {
            cursor = try reader.makeCursor(in: KeySchema.buckets, from: start, to: nil, tier: tier)
            try cursor.seekToFirst()
        } catch { throw MetadataReadError(error) }
        var hiddenCount = 0
        while cursor.isValid {
            let name = cursor.withKey { bytes in bytes.string(0..<bytes.byteCount) }
            guard let name else { throw .failed(.corruption, "a bucket's name is not UTF-8") }
            guard name.utf8.starts(with: prefix) else { break }
            guard hiddenCount < partial.hiddenCountMax else {
                partial.place = .at(Array(name.utf8))
                return
            }
            let record = try cursor.decodeValue(BucketRecord.decode)
            if record.owner.canonicalID == request.owner {
                // Something follows the last bucket, which the page names.
                guard partial.page.buckets.count < countMax else { return }
                partial.page.buckets.append(record.info(name: name))
                partial.page.nextStartAfter = name
            } else {
                hiddenCount += 1
            }
            try cursor.step()
        }
        partial.page.nextStartAfter = nil
    }
}

extension ListBucketsPage {
    package static let empty = ListBucketsPage(buckets: [], nextStartAfter: nil)
}
