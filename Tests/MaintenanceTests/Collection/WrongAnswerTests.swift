import Maintenance
import MetadataState
import Testing

struct WrongAnswerTests {
    enum Flaw: CaseIterable {
        case empty, stale, withoutBackup, withoutHorizon

        func spoil(_ keys: Set<String>, earlier: Set<String>) -> Set<String> {
            switch self {
            case .empty: []
            case .stale: earlier
            case .withoutBackup: keys.filter { !$0.hasSuffix("-b.asked") && !$0.hasSuffix("-b.accepted") }
            case .withoutHorizon: keys.filter { !$0.dropFirst(32).hasPrefix("/horizon/") }
            }
        }
    }

    /// Runs the scenario once for each answer that follows its call of `arm`, with that answer wrong.
    private func forEachAnswer(_ flaw: Flaw, _ scenario: (CollectingCluster, _ arm: () -> Void) throws -> Void) throws {
        for wrong in 1... {
            let cluster = CollectingCluster()
            _ = try cluster.run(cluster.round())
            let earlier = cluster.bucket.keys
            var count = 0
            try scenario(cluster) {
                cluster.bucket.shown = { keys, _ in
                    count += 1
                    return count == wrong ? flaw.spoil(keys, earlier: earlier) : keys
                }
            }
            if count < wrong { return #expect(wrong > 2) }
        }
    }

    @Test(arguments: Flaw.allCases, [false, true])
    func oneWrongAnswerDoesNotHideAClaimThatNoRoundHasSeen(flaw: Flaw, isAdopting: Bool) throws {
        try forEachAnswer(flaw) { cluster, arm in
            let (copy, collector) = (cluster.put(), isAdopting ? CollectingCluster(cluster.bucket) : cluster)
            if isAdopting {
                collector.apply(Adoption(of: cluster.state.lineage, by: collector.state.lineage, store: "far").change)
                _ = try collector.run(collector.round())
            }
            let file = cluster.clone()
            cluster.release(copy)
            // The claim comes after the round's first look.
            var round = collector.round()
            while try collector.advance(&round, by: 1) == nil { if case .put = round { break } }
            try #require(try file.backup("b") != nil)
            if isAdopting { try cluster.drop(cluster.claimName) }
            arm()
            _ = try? collector.run(round)
            #expect(cluster.segmentCounts(copy) == [2])
        }
    }

    @Test(arguments: Flaw.allCases) func oneWrongAnswerDoesNotHideTheHorizonFromAClaimant(flaw: Flaw) throws {
        try forEachAnswer(flaw) { cluster, arm in
            let (copy, file) = (cluster.put(), cluster.clone())
            cluster.release(copy)
            try cluster.collect()
            arm()
            #expect(try file.backup("b") == nil)
        }
    }

    @Test(arguments: [false, true]) func aDroppedClaimThatStaysListedVouchesForNothing(isOtherKept: Bool) throws {
        let cluster = CollectingCluster()
        let copy = cluster.put()
        let file = try #require(try cluster.backup("a"))
        if isOtherKept { _ = try file.backup("b") }
        cluster.release(copy)
        try cluster.collect()
        let earlier = cluster.bucket.keys
        try cluster.drop("a")
        try cluster.collect()
        cluster.bucket.shown = { keys, isListing in isListing ? keys.union(earlier) : keys }
        #expect((try file.restored() != nil) == isOtherKept)
        #expect(cluster.segmentCounts(copy) == [isOtherKept ? 2 : 0])
    }

    @Test func aClusterRenewsItsDroppedClaimThatStaysListed() throws {
        let cluster = CollectingCluster()
        let copy = cluster.put()
        let child = try #require(try cluster.restored())
        let earlier = cluster.bucket.keys
        try cluster.drop(child.claimName)
        cluster.bucket.shown = { keys, isListing in isListing ? keys.union(earlier) : keys }
        #expect(try child.collect().problem == nil)
        cluster.bucket.shown = { keys, _ in keys }
        cluster.release(copy)
        try cluster.collect()
        #expect(cluster.segmentCounts(copy) == [2])
    }

    @Test func oneWrongAnswerDoesNotHideAVoucher() throws {
        try forEachAnswer(.withoutBackup) { cluster, arm in
            let copy = cluster.put()
            let file = try #require(try cluster.backup("b"))
            cluster.release(copy)
            try cluster.collect()
            arm()
            #expect(try file.restored() != nil)
        }
    }

    @Test(arguments: Flaw.allCases) func noClaimIsAcceptedWhileListingsStayWrong(flaw: Flaw) {
        let cluster = CollectingCluster()
        cluster.bucket.shown = { keys, _ in flaw.spoil(keys, earlier: []) }
        #expect(throws: EngineError.self) { try cluster.backup("b") }
    }

    @Test func oneEmptyListingLeavesNoKeyBehind() throws {
        try forEachAnswer(.empty) { cluster, arm in
            let heir = try #require(try cluster.restored(into: cluster))
            let (unrecorded, unfinished) = (cluster.put(), heir.put(isWhole: false))
            _ = try heir.run(heir.round())
            _ = try heir.backup("b")
            heir.release(unfinished)
            arm()
            try heir.drop("b")
            if (try? heir.run(heir.round()))?.deletedCount != 2 { _ = try heir.run(heir.round()) }
            #expect(heir.segmentCounts(unrecorded, unfinished) == [0, 0])
            #expect(!heir.bucket.keys.contains { $0.hasSuffix("-b.asked") })
        }
    }

    @Test(arguments: [Flaw.empty, .stale, .withoutBackup]) func listingsThatStayWrongEndEveryRound(flaw: Flaw) throws {
        let cluster = CollectingCluster()
        let copy = cluster.put()
        try cluster.collect()
        let earlier = cluster.bucket.keys
        _ = try cluster.backup("b")
        if flaw == .withoutBackup { try cluster.collect() } else { cluster.notes = [] }
        cluster.release(copy)
        cluster.bucket.shown = { keys, isListing in isListing ? flaw.spoil(keys, earlier: earlier) : keys }
        for _ in 0..<3 { #expect(throws: EngineError.self) { try cluster.collect() } }
        #expect(cluster.segmentCounts(copy) == [2])

        cluster.bucket.shown = { keys, _ in keys }
        try cluster.drop("b")
        try cluster.collect()
        #expect(cluster.segmentCounts(copy) == [0])
        #expect(cluster.notes.map(\.name) == [cluster.claimName])
    }
}
