import Maintenance
import MetadataState
import Testing

@Suite("A running cluster whose claim an operator has dropped")
struct RenewalTests {
    @Test(arguments: [false, true]) func anOwnerRenewsItsClaim(isListed: Bool) throws {
        let cluster = CollectingCluster()
        try cluster.collect()
        let earlier = cluster.bucket.keys
        try cluster.drop(cluster.claimName)
        cluster.bucket.shown = { keys, isListing in isListing && isListed ? keys.union(earlier) : keys }
        _ = try cluster.run(cluster.round())
        #expect(cluster.bucket.keys.contains(OutsideClaim.ownerKey(of: cluster.state.lineage)))
    }

    @Test func aRangeIsRenewedWhole() throws {
        let (old, new, copy) = try CollectingCluster.diverged()
        try old.drop(new.claimName)
        #expect(try new.run(new.round()).problem == nil)
        try old.collect()
        #expect(old.segmentCounts(copy) == [2])
    }

    @Test func aLateRangeIsReportedOnce() throws {
        let (old, new, copy) = try CollectingCluster.diverged()
        try old.drop(new.claimName)
        try old.collect()
        #expect(old.segmentCounts(copy) == [0])
        #expect(try new.run(new.round()).problem?.contains("scrub") == true)
        #expect(try new.run(new.round()).problem == nil)
    }

    @Test func theStartDoesNotStandForTheRange() throws {
        let old = CollectingCluster()
        try old.collect()
        let committed = old.index
        let copy = old.put()
        let new = try old.founding(at: old.index, committed: committed)
        let range = OutsideClaim(name: new.claimName, lineage: old.state.lineage, index: old.index, holder: new.state.lineage)
        old.bucket.keys.subtract(range.reachingBack(to: committed).keys)
        #expect(try new.run(new.round()).problem == nil)
        old.release(copy)
        try old.collect()
        #expect(old.segmentCounts(copy) == [2])
    }

    @Test func theEndDoesNotStandForTheRange() throws {
        let (old, new, copy) = try CollectingCluster.diverged()
        let end = OutsideClaim(name: new.claimName, lineage: old.state.lineage, index: new.index, holder: new.state.lineage)
        try old.drop(new.claimName)
        old.bucket.keys.formUnion(end.keys)
        try new.collect()
        try old.collect()
        #expect(old.segmentCounts(copy) == [2])
    }

    @Test func aStoppedClusterRenewsItsClaims() throws {
        let old = CollectingCluster()
        let copy = old.put()
        let new = try #require(try old.restored())
        try new.clone().collect()
        try old.drop(new.claimName)
        #expect(try new.run(new.round()).isStopped)
        old.release(copy)
        try old.collect()
        #expect(old.segmentCounts(copy) == [2])
    }
}
