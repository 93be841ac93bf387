import Maintenance
import MetadataState
import Testing

@Suite("A running cluster whose claim an operator has dropped")
struct RenewalTests {
    private func found(from old: CollectingCluster, at index: UInt64, committed: UInt64) throws -> CollectingCluster {
        let (new, lineage) = (old.clone(), OutsideID.unused())
        let taking = ClaimTaking(promotingTo: lineage, of: old.state.lineages, at: index, committed: committed)
        try #require(try old.run(taking.steps(in: "far")))
        new.index = index
        new.state.lineages.leave(for: lineage, at: index, stores: ["far"])
        return new
    }

    @Test(arguments: [false, true]) func anOwnerRenewsItsClaim(isListed: Bool) throws {
        let cluster = CollectingCluster()
        try cluster.collect()
        let earlier = cluster.bucket.keys
        try cluster.drop(cluster.claimName)
        cluster.bucket.shown = { keys, isListing in isListing && isListed ? keys.union(earlier) : keys }
        _ = try cluster.run(cluster.round())
        withKnownIssue("A round takes the owner's key in a listing as proof that it exists.") {
            #expect(cluster.bucket.keys.contains(OutsideClaim.ownerKey(of: cluster.state.lineage)))
        } when: {
            isListed
        }
    }

    @Test(arguments: [false, true]) func aRangeIsRenewedWhole(isDropped: Bool) throws {
        let old = CollectingCluster()
        try old.collect()
        let copy = old.put()
        let new = try found(from: old, at: old.index + 10, committed: old.index)
        old.release(copy)
        old.index += 20
        if isDropped { try old.drop(new.claimName) }
        let problem = try new.collect().problem
        try old.collect()
        withKnownIssue("The start of a range is only in the store, so a renewal claims only its end.") {
            #expect(old.segmentCounts(copy) == [2] || problem != nil)
        } when: {
            isDropped
        }
    }

    @Test(arguments: [false, true]) func theStartDoesNotStandForTheRange(isDropped: Bool) throws {
        let old = CollectingCluster()
        try old.collect()
        let committed = old.index
        let copy = old.put()
        let new = try found(from: old, at: old.index, committed: committed)
        if isDropped {
            let range = OutsideClaim(
                name: new.claimName, lineage: old.state.lineage, index: old.index, holder: new.state.lineage)
            old.bucket.keys.subtract(range.reachingBack(to: committed).keys)
        }
        let problem = try new.collect().problem
        old.release(copy)
        try old.collect()
        withKnownIssue("A renewal takes any claim with the cluster's name for the one that it needs.") {
            #expect(old.segmentCounts(copy) == [2] || problem != nil)
        } when: {
            isDropped
        }
    }
}
