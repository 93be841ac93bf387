import Maintenance
import MetadataState
import Testing

struct DropCheckTests {
    let cluster = CollectingCluster()
    let minute: UInt64 = 60_000
    let hour: UInt64 = 3_600_000
    let start: UInt64 = 3_600_000_000
    let other = OutsideID(high: 7, low: 7)

    init() throws {
        _ = cluster.put()
        let claim = "\(other)/claims/\(String(repeating: "0", count: 16))-\(other)-cluster-\(other).asked"
        try cluster.run(.put(claim) { .done(()) })
    }

    /// The round's clock is in doubt, so `passed` stays behind.
    func round(at now: UInt64) throws {
        let round = CollectionRound(
            store: "far", lineage: cluster.state.lineage, keepMilliseconds: 0, passed: 1, appliedByAll: .max, token: now,
            now: now)
        #expect(try cluster.run(round.steps).problem == nil)
    }

    func putRunningKey(in lineage: OutsideID, at now: UInt64) throws {
        try cluster.run(RunningKey.put(in: lineage, now: now, hourMilliseconds: hour))
    }

    func mayDrop(_ lineage: OutsideID, at now: UInt64) -> Bool {
        let own = lineage == other ? cluster.state.lineage : nil
        let check = DropCheck(of: "cluster-\(lineage)", by: own, now: now, hourMilliseconds: hour, retryMilliseconds: minute)
        return (try? cluster.run(check.steps(in: "far"))) != nil
    }

    @Test func aClusterWhoseClockIsInDoubtIsSeenRunning() throws {
        try round(at: start)
        #expect(!mayDrop(cluster.state.lineage, at: start + 3 * hour))
        #expect(mayDrop(cluster.state.lineage, at: start + 3 * hour + 1))
    }

    @Test func aClusterWithoutRoundsIsSeenRunningUntilItsLastHourIsOld() throws {
        let lineage = cluster.state.lineage
        let unknown = "\(lineage)/running/0"
        try cluster.run(.put(unknown) { .done(()) })
        // The first date is from a wrong clock.
        for now in [100 * start, start, start + hour, start + 2 * hour, start + 2 * hour + 1] {
            try putRunningKey(in: lineage, at: now)
        }
        #expect(!mayDrop(lineage, at: start + 5 * hour))
        #expect(mayDrop(lineage, at: start + 5 * hour + 1))
        #expect(cluster.bucket.keys.count { $0.contains("/running/") } == 4 && cluster.bucket.keys.contains(unknown))
        try round(at: start + 3 * hour)
    }

    @Test(arguments: [true, false]) func silenceCountsOnlyOnceTheStoreHasTakenWritesForAWhile(wasSeen: Bool) throws {
        if wasSeen { try putRunningKey(in: other, at: start) }
        try round(at: start + hour)
        // The store has been full since then.
        let recovery = start + 9 * hour
        #expect(!mayDrop(other, at: recovery))
        try putRunningKey(in: cluster.state.lineage, at: recovery)
        try round(at: recovery)
        #expect(!mayDrop(other, at: recovery + 2 * minute))
        #expect(mayDrop(other, at: recovery + 3 * minute))
        #expect(mayDrop(other, at: recovery + 93 * minute) && !mayDrop(other, at: recovery + 94 * minute))
        #expect(!cluster.bucket.keys.contains { $0.hasPrefix("check/") })
    }

    @Test func aStoreWithoutTheClaimNeedNotBeWritable() throws {
        try round(at: start)
        #expect(try cluster.run(OutsideClaim.drop("cluster-\(other)")) == 1)
        #expect(mayDrop(other, at: start + 9 * hour))
    }

    @Test func aNewClusterNeedNotWait() throws {
        try putRunningKey(in: other, at: start)
        try round(at: start + 9 * hour)
        #expect(mayDrop(other, at: start + 9 * hour))
    }
}
