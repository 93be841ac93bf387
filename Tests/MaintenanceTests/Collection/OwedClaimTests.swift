import Maintenance
import MetadataState
import Testing

@Suite("Claims on behalf of a cluster that has lost a decision")
struct OwedClaimTests {
    @Test("Every state since the horizon is kept until the claim is dropped, and later copies are not")
    func range() throws {
        let old = CollectingCluster()
        let (early, live) = (old.put(), old.put())
        let loser = old.promoted()
        old.release(early)
        old.win()
        let later = old.put()
        for copy in [live, later] { old.release(copy) }
        #expect(try old.collect().heldCount == 2)
        #expect(old.segmentCounts(early, live, later) == [2, 2, 0])
        #expect(try old.collect().waiting?.contains(old.abandonedName) == true)

        // The horizon has passed the loser's state, so its own claim needs the range as a voucher.
        #expect(try loser.collect().problem == nil)
        try old.drop(old.abandonedName)
        #expect(try old.collect().heldCount == 2)
        try old.drop(loser.claimName)
        try old.collect()
        #expect(old.segmentCounts(early, live) == [0, 0])
    }

    @Test("The range vouches for no state outside it")
    func bounds() throws {
        let old = CollectingCluster()
        let first = old.put()
        let before = old.clone()
        old.release(first)
        try old.collect()
        old.win()
        let second = old.put()
        let after = old.clone()
        old.release(second)
        try old.collect()
        for state in [before, after] { #expect(try state.restored() == nil) }
    }

    @Test("A round may end at any step, and a full store needs no key")
    func interruption() throws {
        for count in 0... {
            let old = CollectingCluster()
            let copy = old.put()
            old.win()
            old.release(copy)
            var steps = old.round()
            let report = try old.advance(&steps, by: count)
            let full = CollectionRound(
                store: "far", lineage: old.state.lineage, keepMilliseconds: 0, passed: 0, appliedByAll: .max, token: 1)
            _ = try old.run(full.stepsWithoutPuts)
            try old.collect()
            #expect(old.segmentCounts(copy) == [2] && old.state.lineages[store: "far"].owedClaims.isEmpty)
            if report != nil { break }
        }
    }

    @Test("A promoted winner spares copies of which only the other site has a record", arguments: [false, true])
    func bothPromoted(isRestored: Bool) throws {
        let old = CollectingCluster()
        var winner = old.promoted()
        let copy = old.put()
        // The old cluster has never had a round.
        try winner.collect()
        #expect(old.segmentCounts(copy) == [2])
        winner.win()
        let name = winner.abandonedName
        if isRestored { winner = try #require(try winner.restored(into: winner)) }
        try winner.drop(old.claimName)
        for _ in 0..<2 { try winner.collect() }
        #expect(old.segmentCounts(copy) == [2])
        try winner.drop(name)
        try winner.collect()
        #expect(old.segmentCounts(copy) == [0])
    }

    @Test("A founder's claim allows for a tail that the old cluster never committed", arguments: [false, true])
    func uncommittedTail(isLate: Bool) throws {
        let old = CollectingCluster()
        let copy = old.put()
        let taking = ClaimTaking(promotingTo: .unused(), of: old.state.lineages, at: old.index + 100, committed: old.index)
        old.release(copy)
        if isLate { try old.collect() }
        #expect(try old.run(taking.steps(in: "far")) == !isLate)
        #expect(old.bucket.keys.count { $0.hasSuffix(taking.name + ".accepted") } == (isLate ? 0 : 2))
        #expect(try old.collect().problem == nil)
        #expect(old.segmentCounts(copy) == [isLate ? 0 : 2])
    }

    @Test("A promoted cluster drops its range with the last inherited copy")
    func rangeIsDropped() throws {
        let old = CollectingCluster()
        let copy = old.put()
        let new = old.promoted()
        let taking = ClaimTaking(
            promotingTo: new.state.lineage, of: old.state.lineages, at: old.index, committed: old.index - 1)
        #expect(try old.run(taking.steps(in: "far")))
        new.release(copy)
        try new.collect()
        try new.drop(old.claimName)
        for _ in 0..<2 { try new.collect() }
        #expect(!new.bucket.keys.contains { $0.starts(with: OutsideClaim.prefix(of: old.state.lineage)) })
    }

    @Test("A range keeps an upload that only the other cluster may have completed")
    func unfinished() throws {
        let old = CollectingCluster()
        let copy = old.put(isWhole: false)
        old.win()
        old.release(copy)
        try old.collect()
        #expect(old.segmentCounts(copy) == [2])
    }

    @Test("Owed claims are stored")
    func format() throws {
        let old = CollectingCluster()
        old.apply(DeletionLimit.confirmation(in: "far", lineage: old.state.lineage))
        try old.collect()
        old.win()
        let bytes = old.state.lineages.encode()
        let decoded = try OutsideLineages.decode(bytes.span.bytes)
        #expect(decoded == old.state.lineages)
    }
}

extension CollectingCluster {
    fileprivate var abandonedName: String { "abandoned-\(state.lineage)" }

    fileprivate func win() { state.lineages.claimForAbandoned(upTo: index, stores: ["far"]) }

    fileprivate func promoted() -> CollectingCluster {
        let next = clone()
        next.state.lineages.claimForOwner(stores: ["far"])
        next.state.lineages.leave(for: .unused(), at: index, stores: ["far"])
        return next
    }
}
