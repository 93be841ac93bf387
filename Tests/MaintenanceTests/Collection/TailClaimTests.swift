import Maintenance
import MetadataState
import Testing

@Suite("A promoted state whose last entries the old cluster never committed")
struct TailClaimTests {
    @Test("Its backup keeps the copies when the promoted cluster is gone")
    func backup() throws {
        let (old, new, copy) = try CollectingCluster.diverged()
        try #require(try new.backup("backup-1") != nil)
        try old.drop(new.claimName)
        let report = try old.collect()
        #expect(report.problem == nil && report.waiting?.contains("abandoned") != true)
        #expect(old.segmentCounts(copy) == [2])
        try old.drop("backup-1")
        try old.collect()
        #expect(old.segmentCounts(copy) == [0])
    }

    @Test("A cluster that is restored from it keeps them, and so does the next", arguments: [1, 2])
    func restore(count: Int) throws {
        let (old, new, copy) = try CollectingCluster.diverged()
        var last = new
        for _ in 0..<count {
            let next = try #require(try last.restored())
            try old.drop(last.claimName)
            last = next
            try old.collect()
        }
        #expect(old.segmentCounts(copy) == [2])
    }

    @Test("Once the horizon is within the tail, a backup goes on, but a restore does not rely on the store")
    func late() throws {
        let (old, new, _) = try CollectingCluster.diverged()
        try old.drop(new.claimName)
        try old.collect()
        let file = try #require(try new.backup("backup-1"))
        let listed = try old.run(LineageSurvey.all).flatMap(\.claims).filter { $0.name == "backup-1" }
        #expect(listed.count == 3 && listed.withoutLateRanges.map(\.isAccepted) == [true, true])
        let before = old.bucket.keys
        #expect(try file.restored() == nil)
        #expect(old.bucket.keys == before)
    }

    @Test("A restore that races with a round is refused or obeyed, also right after a backup")
    func race() throws {
        var outcomes: Set<Bool> = []
        for count in 0... {
            let (old, new, copy) = try CollectingCluster.diverged()
            try old.drop(new.claimName)
            var round = old.round()
            if try old.advance(&round, by: count) != nil { break }
            let isAccepted = try #require(try new.backup("backup-1")).restored() != nil
            _ = try old.run(round)
            #expect(!isAccepted || old.segmentCounts(copy) == [2], "after \(count) steps")
            outcomes.insert(isAccepted)
        }
        #expect(outcomes.count == 2)
    }

    @Test("A range is obeyed although each listing misses it, because a shorter one takes its place")
    func chain() throws {
        let old = CollectingCluster()
        try old.collect()
        let copy = old.put()
        let start = old.clone()
        func backUp(_ number: UInt64) throws {
            let (new, fork) = (start.clone(), start.index + 100 - number)
            new.index = fork
            new.state.lineages.leave(for: .unused(), at: fork, stores: ["far"], tail: start.index...fork)
            try #require(try new.backup("b\(number)") != nil)
        }
        try backUp(0)
        old.release(copy)
        try old.collect()
        let prefix = "\(old.state.lineage)/"
        var (round, count) = (old.round(), UInt64(0))
        while try old.advance(&round, by: 1) == nil {
            while count < 7, case .list(prefix, let after?, let next) = round {
                let before = old.bucket.keys.filter { $0.hasPrefix(prefix) && $0 > after }
                try backUp(count + 1)
                try old.drop("b\(count)")
                count += 1
                round = next(before.intersection(old.bucket.keys).sorted(), true)
            }
        }
        #expect(count == 7)
        #expect(old.segmentCounts(copy) == [2])
    }

    @Test("A cluster that leaves a lineage with two histories claims the tail at once")
    func fork() throws {
        let (old, new, copy) = try CollectingCluster.diverged()
        try new.run(
            LineageFork(from: new.state.lineage, at: new.index, to: .unused()).prepare(new.state.lineages[store: "far"]))
        try old.drop(new.claimName)
        try old.collect()
        #expect(old.segmentCounts(copy) == [2])
    }

    @Test("Leaving such a lineage does not make a late claim on an ancestor count", arguments: [false, true])
    func lateFork(isPastTail: Bool) throws {
        let (old, new, _) = try CollectingCluster.diverged()
        try old.drop(new.claimName)
        if isPastTail { old.release(old.put()) }
        try old.collect()
        let next = OutsideID.unused()
        try new.run(LineageFork(from: new.state.lineage, at: new.index, to: next).prepare(new.state.lineages[store: "far"]))
        let listed = try old.run(LineageSurvey.all).flatMap(\.claims)
        let claims = listed.filter { $0.name == "cluster-\(next)" && $0.lineage == old.state.lineage }
        #expect(claims.count == 2 && claims.filter(\.isAccepted).map(\.isRange) == (isPastTail ? [] : [false]))
        new.state.lineages.leave(for: next, at: new.index, stores: ["far"])
        let file = try new.backup("backup-1")
        #expect((file == nil) == isPastTail)
        #expect(try file?.restored() == nil)
    }

    @Test("Its range vouches for its backups in an ancestor that another cluster has begun to adopt")
    func adopted() throws {
        let (old, new, _) = try CollectingCluster.diverged()
        old.bucket.keys.insert("\(old.state.lineage)/horizon/ended-\(OutsideID.unused())")
        #expect(try new.backup("backup-1") != nil)
        #expect(old.bucket.keys.count { $0.hasSuffix("backup-1.asked") } == 2)
    }

    @Test("Its claims do not look like a clone's to an old cluster whose log is shorter", arguments: [false, true])
    func shorterLog(isLate: Bool) throws {
        let old = CollectingCluster()
        try old.collect()
        let copy = old.put()
        let new = old.clone()
        new.index += 100
        new.state.lineages.leave(for: .unused(), at: new.index, stores: ["far"], tail: old.index...new.index)
        if isLate {
            old.release(copy)
            try old.collect()
        }
        #expect(try new.collect().problem == nil)
        let file = try #require(try new.backup("backup-1"))
        #expect((try file.restored() == nil) == isLate)
        try new.run(
            LineageFork(from: new.state.lineage, at: new.index, to: .unused()).prepare(new.state.lineages[store: "far"]))
        #expect(try old.collect().problem == nil)
    }

    @Test("The tail is stored, and costs a state without one nothing")
    func format() throws {
        let id = OutsideID(high: 1, low: 2)
        let plain = OtherLineage(id, forkIndex: 9).encode()
        #expect(OtherLineage(id, forkIndex: 9, tail: 9...9).encode() == plain)
        var expected = plain + [7, 0, 0, 0, 0, 0, 0, 0, 9, 0, 0, 0, 0, 0, 0, 0]
        expected[25] |= 0x80
        #expect(OtherLineage(id, forkIndex: 9, tail: 7...9).encode() == expected)
        let decoded = try OtherLineage.decode(expected.span.bytes)
        #expect(decoded.tail == 7...9 && decoded.phase == .inherited)
        expected[plain.count] = 10
        #expect(throws: RecordDamage.self) { try OtherLineage.decode(expected.span.bytes) }
    }
}

extension CollectingCluster {
    /// The cluster that a member founds, after it has taken its claim.
    func founding(at fork: UInt64, committed: UInt64) throws -> CollectingCluster {
        let (new, lineage) = (clone(), OutsideID.unused())
        let taking = ClaimTaking(promotingTo: lineage, of: state.lineages, at: fork, committed: committed)
        try #require(try run(taking.steps(in: "far")))
        new.index = fork
        new.state.lineages.leave(for: lineage, at: fork, stores: ["far"], tail: committed...fork)
        return new
    }

    /// The old cluster releases the copy at an index where the new one has another entry.
    static func diverged() throws -> (old: CollectingCluster, new: CollectingCluster, copy: OutsideCopy) {
        let old = CollectingCluster()
        try old.collect()
        let copy = old.put()
        let new = try old.founding(at: old.index + 10, committed: old.index)
        old.release(copy)
        old.index += 20
        return (old, new, copy)
    }
}
