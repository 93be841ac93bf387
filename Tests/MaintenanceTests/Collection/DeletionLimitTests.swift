import Maintenance
import MetadataState
import Testing

struct DeletionLimitTests {
    let cluster = CollectingCluster()

    private func release(_ count: Int) { for _ in 0..<count { cluster.release(cluster.put()) } }

    @Test(
        arguments: [BodyCount(count: 3, bytes: .max), BodyCount(count: .max, bytes: 27 << 20)],
        [(0, 2, 0), (0, 3, 3), (4, 4, 0), (4, 5, 5)])
    func onlyMoreThanHalfOfAStoreIsTooMuch(floor: BodyCount, counts: (live: Int, due: Int, left: Int)) throws {
        cluster.limit = DeletionLimit(floor: floor)
        for _ in 0..<counts.live { _ = cluster.put() }
        release(counts.due)
        #expect(try cluster.collect().unconfirmedCount == UInt64(counts.left))
        #expect(cluster.records.count == counts.live + counts.left)
    }

    @Test func aConfirmationCoversOneRoundAndNoClaimedCopy() throws {
        cluster.limit = DeletionLimit(floor: BodyCount(count: 3, bytes: .max))
        let claimed = (0..<3).map { _ in cluster.put() }
        _ = try cluster.backup("b")
        for copy in claimed { cluster.release(copy) }
        #expect(try cluster.collect().problem == nil)
        release(4)
        #expect(try cluster.collect().unconfirmedCount == 4)
        cluster.apply(DeletionLimit.confirmation(in: "far", lineage: cluster.state.lineage))
        #expect(try cluster.run(cluster.round()).deletedCount == 4)
        try cluster.drop("b")
        #expect(try cluster.collect().unconfirmedCount == 3)
        let round = CollectionRound(
            store: "far", lineage: cluster.state.lineage, keepMilliseconds: 0, passed: 0, appliedByAll: .max, token: 1,
            limit: cluster.limit)
        #expect(try cluster.run(round.stepsWithoutPuts).unconfirmedCount == 3)
    }

    @Test func restoringAnEmptyStateDoesNotEmptyTheStore() throws {
        let heir = try #require(try cluster.restored(into: cluster))
        heir.limit = DeletionLimit(floor: BodyCount(count: 2, bytes: .max))
        let (first, second) = (cluster.put(), cluster.put())
        #expect(try heir.collect().unconfirmedCount == 2)
        #expect(heir.segmentCounts(first, second) == [2, 2])
        heir.apply(DeletionLimit.confirmation(in: "far", lineage: heir.state.lineage))
        try heir.collect()
        #expect(heir.segmentCounts(first, second) == [0, 0])
    }
}
