import InMemoryStorage
import KeyValueStore
import MetadataState
import Synchronization
import Testing

/// What a page costs is counted in moves of the cursor: they are the same on any machine.
@Suite("The cost of listing")
struct ListingCostTests {
    @Test("A page of folders costs one seek a folder, however many keys they hold", arguments: [1, 10, 1000])
    func folders(keyCount: Int) throws {
        let keys = (0..<20).flatMap { folder in (0..<keyCount).map { Array("folder-\(folder + 10)/\($0)".utf8) } }
        let bucket = try ListingBucket(keys: keys, hidden: [])
        let reader = CountingReader(bucket.snapshot)
        let page = try MetadataReader(reader, tier: .all).listObjects(
            ListObjects(bucket: bucket.reference, delimiter: [0x2F], maxKeys: 10), in: bucket.record)
        #expect(page.commonPrefixes.count == 10 && page.nextStartAfter != nil)
        #expect(reader.moves.seeks == 11)
        #expect(reader.moves.steps == 0)
    }

    @Test("A key's old versions cost a few steps and one seek, however many they are", arguments: [20, 5000])
    func versions(versionCount: Int) throws {
        let bucket = try ListingBucket(keys: [Array("a".utf8), Array("b".utf8)], hidden: [], versionCount: versionCount)
        let reader = CountingReader(bucket.snapshot)
        let page = try MetadataReader(reader, tier: .all).listObjects(ListObjects(bucket: bucket.reference), in: bucket.record)
        #expect(page.objects.count == 2)
        #expect(reader.moves.seeks == 3)
        #expect(reader.moves.steps == 16)
    }

    @Test("A plain page costs one step a key and one seek, wherever it begins")
    func plain() throws {
        let keys = (0..<3000).map { Array("key-\($0 + 10_000)".utf8) }
        let bucket = try ListingBucket(keys: keys, hidden: [], versioning: .unversioned)
        for marker in [[], keys[1500], keys[2900]] {
            let reader = CountingReader(bucket.snapshot)
            let page = try MetadataReader(reader, tier: .all).listObjects(
                ListObjects(bucket: bucket.reference, startAfter: marker, maxKeys: 50), in: bucket.record)
            #expect(page.objects.count == 50)
            #expect(reader.moves.seeks == 1)
            #expect(reader.moves.steps == 50)
        }
    }

    /// 200,000 of them once kept a thread for a tenth of a second, and everybody who waited for it.
    @Test("Deleted keys are passed over in steps of a thousand")
    func deletedKeys() throws {
        let hidden = (0..<5000).map { Array("key-\($0 + 10_000)".utf8) }
        let bucket = try ListingBucket(keys: [Array("last".utf8)], hidden: hidden)
        let request = ListObjects(bucket: bucket.reference)
        var partial = PartialPage(ListObjectsPage.empty)
        var stepCount = 0
        while !partial.isComplete {
            let reader = CountingReader(bucket.snapshot)
            try MetadataReader(reader, tier: .all).listObjects(request, in: bucket.record, into: &partial)
            #expect(reader.moves.seeks + reader.moves.steps <= 1026)
            stepCount += 1
        }
        #expect(stepCount == 5)
        #expect(partial.page.objects.map { "\($0.key)" } == ["last"])
    }

    @Test("Others' buckets are passed over in steps, and the page is the owner's", arguments: [1, 2, 5, 10, 100])
    func othersBuckets(maxBuckets: Int) throws {
        let store = InMemoryStore(families: KeySchema.families)
        let transaction = store.makeTransaction()
        for number in 10..<50 {
            let owner = Owner(canonicalID: number.isMultiple(of: 4) ? "own" : "other", displayName: "")
            let record = BucketRecord(
                id: BucketID(UInt64(number)), createdMilliseconds: 0, owner: owner, versioning: .unversioned, location: "")
            transaction.put(record.encode(), for: KeySchema.bucket("bucket-\(number)"), in: KeySchema.buckets)
        }
        try store.commit(transaction, durability: .buffered)
        let reader = MetadataReader(store.makeSnapshot(), tier: .all)
        var (names, startAfter) = ([String](), String?(""))
        while let marker = startAfter {
            var partial = PartialPage(ListBucketsPage.empty, hiddenCountMax: 2)
            let request = ListBuckets(owner: "own", prefix: "bucket-", startAfter: marker, maxBuckets: maxBuckets)
            while !partial.isComplete { try reader.listBuckets(request, into: &partial) }
            #expect((1...maxBuckets).contains(partial.page.buckets.count))
            names += partial.page.buckets.map(\.name)
            startAfter = partial.page.nextStartAfter
        }
        #expect(names == stride(from: 12, to: 50, by: 4).map { "bucket-\($0)" })
    }
}

/// Counts the moves of the cursors over a snapshot.
final class CountingReader: KeyValueReader {
    struct Moves {
        var seeks = 0
        var steps = 0
    }

    typealias Base = InMemoryStore.Snapshot
    private let base: Base
    private let counter = Counter()

    final class Counter { var moves = Moves() }

    init(_ base: Base) { self.base = base }

    var moves: Moves { counter.moves }

    func read(
        _ key: [UInt8], in family: ColumnFamily, tier: ReadTier, _ body: (RawSpan) -> Void
    ) throws(KeyValueStoreError) -> Bool {
        try base.read(key, in: family, tier: tier, body)
    }

    func makeCursor(
        in family: ColumnFamily, from lowerBound: [UInt8]?, to upperBound: [UInt8]?, tier: ReadTier
    ) throws(KeyValueStoreError) -> Cursor {
        Cursor(base: try base.makeCursor(in: family, from: lowerBound, to: upperBound, tier: tier), counter: counter)
    }

    struct Cursor: KeyValueCursor {
        var base: Base.Cursor
        let counter: Counter

        var isValid: Bool { base.isValid }

        mutating func seek(to key: [UInt8]) throws(KeyValueStoreError) {
            counter.moves.seeks += 1
            try base.seek(to: key)
        }

        mutating func seekToFirst() throws(KeyValueStoreError) {
            counter.moves.seeks += 1
            try base.seekToFirst()
        }

        mutating func seekToLast() throws(KeyValueStoreError) {
            counter.moves.seeks += 1
            try base.seekToLast()
        }

        mutating func next() throws(KeyValueStoreError) {
            counter.moves.steps += 1
            try base.next()
        }

        mutating func previous() throws(KeyValueStoreError) {
            counter.moves.steps += 1
            try base.previous()
        }

        func withKey<Result>(_ body: (RawSpan) -> Result) -> Result { base.withKey(body) }
        func withValue<Result>(_ body: (RawSpan) -> Result) -> Result { base.withValue(body) }
    }
}
