import InMemoryStorage
import KeyValueStore
import MetadataState
import Testing

@Suite("The change feed's pages")
struct ChangePageTests {
    private static func harness(paged: Bool = true) throws -> ApplyHarness {
        var harness = try ApplyHarness()
        (harness.coordinates, harness.hasSafeDefaults) = (true, paged)
        try harness.make(Sample.createBucket("b"))
        return harness
    }

    private static func puts(_ numbers: Range<Int>) -> [MetadataChange] { numbers.map { Sample.put("b", "key-\($0)") } }

    /// What the store has of the feed.
    private static func stored(_ harness: ApplyHarness) throws -> [(key: [UInt8], value: [UInt8])] {
        var cursor = try harness.reader.cursor(in: KeySchema.changes, from: KeySchema.firstChange, to: KeySchema.pastChanges)
        var found: [(key: [UInt8], value: [UInt8])] = []
        while cursor.isValid {
            found.append((cursor.copiedKey, cursor.withValue { $0.copy(0..<$0.byteCount) }))
            try cursor.step()
        }
        return found
    }

    @Test("A batch is one value from version 15 on, and a lone change is its bare record", arguments: [false, true])
    func layout(paged: Bool) throws {
        var harness = try Self.harness(paged: paged)
        _ = try harness.commit([.change(Sample.put("b", "one")), .transaction(Self.puts(0..<2))])
        let changes = try harness.changes()
        try #require(changes.count == 4)
        var expected = changes.map { (key: KeySchema.change($0.position), value: $0.record.encode()) }
        if paged {
            var page: [UInt8] = [5]
            for change in changes[1...] {
                page.appendLittleEndian(change.position.index)
                page.appendLittleEndian(change.position.offset)
                page.appendLittleEndian(UInt32(change.record.encode().count))
                page += change.record.encode()
            }
            expected = [expected[0], (expected[3].key, page)]
        }
        #expect(try Self.stored(harness).elementsEqual(expected, by: ==))
    }

    @Test("Readers and trims find the same changes at every position, however the batches were cut", arguments: [1, 7, 1000])
    func positions(batchCount: Int) throws {
        var (single, paged) = (try Self.harness(paged: false), try Self.harness(paged: false))
        var payloads = Self.puts(0..<90).map(MetadataOperation.Payload.change)
        payloads.insert(.transaction(Self.puts(90..<200)), at: 40)
        for payload in payloads { _ = try single.commit([payload]) }
        // The first records are from before the upgrade.
        _ = try paged.commit(Array(payloads[..<5]))
        paged.hasSafeDefaults = true
        for start in stride(from: 5, to: payloads.count, by: batchCount) {
            _ = try paged.commit(Array(payloads[start...].prefix(batchCount)))
            try paged.reload()
        }
        let (all, sizes) = (try single.changes(), try Self.stored(paged).map(\.value.count))
        try #require(all.count == 201)
        #expect(sizes.count < 100 && sizes.allSatisfy { $0 < StoredChanges.fullByteCount + 200 })
        for (place, change) in all.enumerated() {
            let request = ListChanges(after: change.position, maxChanges: 2)
            let page = try paged.reader.changes(request, upTo: paged.index)
            #expect(page.changes == Array(all[(place + 1)...].prefix(2)))
            #expect(try page == single.reader.changes(request, upTo: single.index))
        }
        for place in stride(from: 3, to: all.count, by: 13) {
            try single.make(.trimChanges(all[place].position))
            try paged.make(.trimChanges(all[place].position))
            #expect(try paged.changes() == Array(all[place...]))
            for byteCount: UInt64 in [0, 1000, 9000, .max] {
                let starts = try [single, paged].map {
                    try $0.reader.changesStart(keepingByteCount: byteCount, without: ExpiredChanges())
                }
                #expect(starts[0] == starts[1], "\(byteCount) bytes after a trim at \(place)")
            }
            try paged.expectConsistent()
        }
        try paged.make(.trimChanges(CommitPosition(index: paged.index, offset: 0)))
        #expect(try Self.stored(paged).isEmpty)
    }

    @Test("A trim in the middle of a batch hides the changes before it, and the sizes go on")
    func trimInBatch() throws {
        var harness = try Self.harness()
        let trim = MetadataChange.trimChanges(CommitPosition(index: harness.index + 2, offset: 0))
        _ = try harness.commit([.transaction(Self.puts(0..<3)), .change(trim), .change(Sample.put("b", "kept"))])
        try harness.reload()
        try harness.make(Sample.put("b", "next"))
        #expect(try harness.changes().map(\.record.key) == ["kept", "next"].map { Array($0.utf8) })
        try harness.expectConsistent()
    }

    @Test("What is rolled back leaves nothing in a page, even if it has filled some", arguments: [1, 300])
    func rollBack(count: Int) throws {
        var harness = try Self.harness()
        try harness.make(Sample.createBucket("full", owner: Sample.stranger))
        try harness.make(SetQuota(.account, Sample.stranger.canonicalID, quota: Quota(metadataByteCountMax: 0)).change)
        let known = try harness.changes().count
        let outcomes = try harness.commit([
            .change(Sample.put("b", "before")), .transaction(Self.puts(0..<count) + [Sample.put("absent", "k")]),
            .change(Sample.put("full", "k")), .change(Sample.put("b", "after")),
        ])
        guard case .change(.failure(let refusal)) = outcomes[2] else { throw EngineError(.invalidArgument, "not refused") }
        #expect(refusal.code == .quotaExceeded)
        #expect(try harness.changes().dropFirst(known).map(\.record.key) == ["before", "after"].map { Array($0.utf8) })
        try harness.expectConsistent()
    }

    enum Damage: CaseIterable { case truncated, lengthened, empty, disordered, beyondKey, lastChangeLost }

    @Test("A damaged page is an error for readers, and the checker finds it", arguments: Damage.allCases)
    func damaged(_ damage: Damage) throws {
        var harness = try Self.harness()
        _ = try harness.commit([.transaction(Self.puts(0..<3))])
        var (key, page) = try #require(try Self.stored(harness).last)
        let changeByteCount = (page.count - 1) / 3
        switch damage {
        case .truncated: page.removeLast()
        case .lengthened: page.append(0)
        case .empty: page = [StoredChanges.layoutVersion]
        case .disordered: page[1 + 8] = 1
        case .beyondKey: page[1] += 1
        case .lastChangeLost: page.removeLast(changeByteCount)
        }
        let transaction = harness.store.makeTransaction()
        transaction.put(page, for: key, in: KeySchema.changes)
        try harness.store.commit(transaction, durability: .buffered)
        #expect(throws: MetadataReadError.self) { try harness.changes() }
        #expect(throws: MetadataStoreFailure.self) { try harness.reload() }
        let problems = try StateChecker.check(harness.store.makeSnapshot()).problems
        #expect(problems.count == 1 && problems[0].contains("StoredChanges"), "\(problems)")
    }
}
