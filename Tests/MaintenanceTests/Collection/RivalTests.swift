import Maintenance
import MetadataState
import Testing

/// Another cluster appears while a round is deleting.
struct RivalTests {
    private let cluster = CollectingCluster()

    /// Lets the round delete its first segments. Then the rival runs a round of its own, and the first one goes on.
    private func interrupt(
        _ collector: CollectingCluster, by rival: CollectingCluster, among copies: [OutsideCopy], then: () throws -> Void = {}
    ) throws {
        let segments = copies.flatMap { [$0.key(segment: 0), $0.key(segment: 1)] }
        var left: Int { segments.count(where: cluster.bucket.keys.contains) }
        collector.limit = DeletionLimit(floor: BodyCount(count: .max, bytes: .max))
        var round = collector.round()
        while left == segments.count { try #require(try collector.advance(&round, by: 1) == nil) }
        let before = left
        try #require(before > 0)
        #expect(try rival.run(rival.round(after: 0)).isStopped)
        try then()

        let error = #expect(throws: EngineError.self) { try collector.run(round) }
        #expect(error?.detail.contains("deleting has stopped") == true)
        try collector.collect()
        #expect(left == before)
    }

    /// A page of copies with three segments takes one batch, and one with five takes two.
    @Test(arguments: [3, 5] as [UInt64]) func aCloneStopsARoundThatIsDeleting(segmentCount: UInt64) throws {
        let copies = (0..<260).map { _ in cluster.put() }
        for place in cluster.records.indices { cluster.records[place].length = segmentCount * OutsideSegments.contentByteCount }
        let clone = cluster.clone()
        copies.forEach(cluster.release)
        try interrupt(cluster, by: clone, among: copies)
    }

    @Test(arguments: [false, true], [false, true]) func aReturningOwnerStopsItsAdopter(isSweeping: Bool, forks: Bool) throws {
        let copies = (0..<(isSweeping ? 3 : 260)).map { _ in cluster.put() }
        let heir = isSweeping ? CollectingCluster(cluster.bucket) : try #require(try cluster.restored())
        try cluster.drop(cluster.claimName)
        try heir.adopt(cluster)
        _ = try heir.run(heir.round(after: 0))
        copies.forEach(heir.release)
        try interrupt(heir, by: cluster, among: copies) {
            guard forks else { return }
            let fork = LineageFork(from: cluster.state.lineage, at: cluster.index, to: .unused())
            try cluster.run(fork.prepare(cluster.state.lineages[store: "far"]))
            try cluster.drop(cluster.claimName)
        }
    }

    @Test(arguments: [false, true]) func anAdoptersOwnBackupIsNoRival(hasTail: Bool) throws {
        try cluster.collect()
        let kept = cluster.put()
        let next = try hasTail ? cluster.founding(at: cluster.index + 10, committed: cluster.index) : cluster.restored()
        let heir = try #require(next)
        let (first, second) = (cluster.put(), cluster.put())
        try cluster.drop(cluster.claimName)
        try heir.adopt(cluster)
        _ = try heir.run(heir.round(after: 0))
        var round = heir.round()
        while heir.segmentCounts(first, second) == [2, 2] { try #require(try heir.advance(&round, by: 1) == nil) }
        #expect(try heir.backup("b") != nil)
        _ = try heir.run(round)
        #expect(heir.segmentCounts(kept, first, second) == [2, 0, 0])
    }

    @Test func aCloneIsReportedAlthoughTheStoreIsFull() throws {
        let clone = cluster.clone()
        try cluster.collect()
        let round = CollectionRound(
            store: "far", lineage: clone.state.lineage, keepMilliseconds: 0, passed: 0, appliedByAll: .max, token: 1)
        #expect(try clone.run(round.stepsWithoutPuts).problem?.contains("cloned") == true)
    }

    @Test func aCloneOfTheAdopterStopsItsSweep() throws {
        let copies = (0..<3).map { _ in cluster.put() }
        let heir = CollectingCluster(cluster.bucket)
        try heir.adopt(cluster)
        _ = try heir.run(heir.round(after: 0))
        try interrupt(heir, by: heir.clone(), among: copies)
    }

    @Test func aReturningOwnerStopsTheSweepOfItsAncestor() throws {
        let copies = (0..<3).map { _ in cluster.put() }
        let child = try #require(try cluster.restored())
        _ = child.put()
        let heir = CollectingCluster(cluster.bucket)
        try cluster.drop(child.claimName)
        try heir.adopt(cluster)
        try heir.adopt(child)
        _ = try heir.run(heir.round(after: 0))
        try interrupt(heir, by: child, among: copies)
    }

    @Test func aRoundKeepsTheClaimThatItSharesWithAClone() throws {
        let copy = cluster.put()
        let child = try #require(try cluster.restored())
        let clone = child.clone()
        child.release(copy)
        cluster.release(copy)
        var round = child.round()
        while !child.records.isEmpty { try #require(try child.advance(&round, by: 1) == nil) }
        #expect(try clone.run(clone.round(after: 0)).isStopped)

        #expect(throws: EngineError.self) { try child.run(round) }
        try cluster.collect()
        #expect(cluster.segmentCounts(copy) == [2])
    }
}
