import Maintenance
import MetadataState
import Testing

struct StoreStampTests {
    let cluster = CollectingCluster()

    private var stamp: StoreStamp { get throws { try #require(cluster.state.lineages[store: "far"].stamp) } }

    private func run(_ steps: OutsideSteps<Bool>, in bucket: CollectingCluster.Bucket) throws -> Bool {
        cluster.bucket = bucket
        return try cluster.run(steps)
    }

    @Test(arguments: 0..<7) func ofTwoCopiesOnlyOneStaysCurrent(headStart: Int) throws {
        let buckets = [cluster.bucket, CollectingCluster.Bucket()]
        #expect(try cluster.run(StoreStamp.renew(in: "far", token: 1)))
        buckets[1].keys = buckets[0].keys
        var slow = StoreStamp.renew(in: "far", token: 2)
        _ = try cluster.advance(&slow, by: headStart)
        let hasCopyWon = try run(StoreStamp.renew(in: "far", token: 3), in: buckets[1])
        #expect(try run(slow, in: buckets[0]) != hasCopyWon)
        func shown() throws -> [Bool] { try buckets.map { try run(stamp.isShown(in: cluster.state.lineage), in: $0) } }
        #expect(try shown() == [!hasCopyWon, hasCopyWon])

        #expect(try run(StoreStamp.renew(in: "far", token: 4, isForced: true), in: buckets[hasCopyWon ? 0 : 1]))
        #expect(try shown() == [hasCopyWon, !hasCopyWon])
    }

    @Test func aStampThatTheStoreHasNotKeptIsNotLogged() throws {
        _ = try cluster.run(StoreStamp.renew(in: "far", token: 1))
        cluster.bucket.shown = { keys, _ in keys.filter { !$0.hasSuffix("ab") } }
        #expect(throws: EngineError.self) { try cluster.run(StoreStamp.renew(in: "far", token: 0xab)) }
        #expect(try cluster.run(StoreStamp.renew(in: "far", token: 3)))
    }

    @Test func aStateThatIsBehindRecognizesItsBucket() throws {
        _ = try cluster.run(StoreStamp.renew(in: "far", token: 1))
        let (old, lineage) = (try stamp, cluster.state.lineage)
        _ = try cluster.run(StoreStamp.renew(in: "far", token: 0xab))
        try cluster.run(stamp.deleteEarlier(in: lineage))
        #expect(cluster.bucket.keys == ["stamps/\(lineage)/0000000000000002-00000000000000ab"])
        #expect(try cluster.run(old.isShown(in: lineage)))
    }

    @Test func aRestoreDoesNotMakeACopyCurrent() throws {
        _ = try cluster.run(StoreStamp.renew(in: "far", token: 1))
        let heir = try #require(try cluster.restored(into: cluster))
        try heir.collect()
        #expect(try OutsideLineages(document: heir.state.lineages.encode()) == heir.state.lineages)
        heir.bucket = CollectingCluster.Bucket()
        #expect(try !heir.run(StoreStamp.renew(in: "far", token: 2)))
        heir.bucket = cluster.bucket
        #expect(try heir.run(StoreStamp.renew(in: "far", token: 3)))
        try heir.collect()
        #expect(heir.bucket.keys.count { $0.hasPrefix("stamps/") } == 1)
    }

    @Test func aConfirmedCopyGetsTheClaimsThatItLacks() throws {
        let copy = cluster.put()
        let copied = cluster.bucket.keys
        _ = try cluster.run(StoreStamp.renew(in: "far", token: 1))
        _ = try cluster.backup("b")
        cluster.release(copy)
        try cluster.collect()
        cluster.bucket.keys = copied
        #expect(try cluster.run(StoreStamp.renew(in: "far", token: 2, isForced: true)))
        #expect(try cluster.collect().heldCount == 1)
    }

    @Test func onlyChangesOfVersion14ExtendTheRecord() throws {
        try cluster.collect()
        let plainCount = cluster.state.lineages.encode().count
        var changes = [LineageChange.Kind.askForStamp, .stamp, .confirmDeletion].map {
            OutsideChange.lineage(LineageChange($0, index: 1, store: "far", lineage: cluster.state.lineage))
        }
        changes.append(.noteClaim(try #require(cluster.notes.first), store: "far", exists: true))
        for change in changes {
            cluster.apply(change)
            let bytes = cluster.state.lineages.encode()
            #expect(bytes.count == plainCount + 26)
            #expect(try OutsideLineages(document: bytes) == cluster.state.lineages)
        }
    }
}
