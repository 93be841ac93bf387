import Maintenance
import MetadataState
import Testing

struct CollectionTests {
    let cluster = CollectingCluster()

    @Test func aCopyGoesOnceItIsOldAndEveryMemberHasReleasedIt() throws {
        let (live, dead) = (cluster.put(), cluster.put())
        cluster.release(dead)
        let release = cluster.index
        #expect(try cluster.run(cluster.round(after: CollectingCluster.keep - 1)).deletedCount == 0)
        #expect(try cluster.run(cluster.round(appliedByAll: release - 1)).waiting != nil)
        #expect(cluster.segmentCounts(live, dead) == [2, 2])
        #expect(try cluster.run(cluster.round(appliedByAll: release)).deletedCount == 1)
        #expect(cluster.segmentCounts(live, dead) == [2, 0])
        #expect(cluster.bucket.keys.count { $0.hasPrefix("\(cluster.state.lineage)/horizon/") } == 2)
    }

    @Test func aRecordStaysUntilAllItsKeysAreGoneAndBlocksNoOther() throws {
        let copies = (0..<260).map { _ in cluster.put() }
        for copy in copies { cluster.release(copy) }
        cluster.bucket.undeletable = [copies[0].key(segment: 1)]
        #expect(try cluster.run(cluster.round()).problem != nil)
        #expect(cluster.records.map(\.copy) == [copies[0]])
    }

    @Test func aFullStoreLosesNothingBeyondTheHorizonThatItShows() throws {
        let (shown, beyond) = (cluster.put(), cluster.put())
        _ = try cluster.backup("b")
        cluster.release(shown)
        try cluster.collect()
        try cluster.drop("b")
        cluster.release(beyond)
        // The round logs its horizon, and the store refuses the key.
        var refused = cluster.round()
        while true {
            if case .put = refused { break }
            let isDone = try cluster.advance(&refused, by: 1) != nil
            try #require(!isDone)
        }
        let round = CollectionRound(
            store: "far", lineage: cluster.state.lineage, keepMilliseconds: CollectingCluster.keep, passed: cluster.bucket.now,
            appliedByAll: .max, token: 1)
        #expect(try cluster.run(round.stepsWithoutPuts).deletedCount == 1)
        #expect(cluster.segmentCounts(shown, beyond) == [0, 2])
    }

    @Test func aLapsedReservationIsDeletedDespiteClaims() throws {
        let lapsed = cluster.put(isWhole: false)
        cluster.bucket.now += 1
        let renewed = cluster.put(isWhole: false)
        _ = try cluster.backup("b")
        try cluster.run(ReservationExpiry.steps(before: cluster.bucket.now))
        try cluster.collect()
        #expect(cluster.segmentCounts(lapsed, renewed) == [0, 2])
    }

    @Test func aClaimHoldsExactlyTheCopiesOfItsState() throws {
        let (before, held) = (cluster.put(), cluster.put())
        cluster.release(before)
        let file = try #require(try cluster.backup("b"))
        let after = cluster.put()
        for copy in [held, after] { cluster.release(copy) }
        #expect(try cluster.collect().heldCount == 1)
        #expect(cluster.segmentCounts(before, held, after) == [0, 2, 0])
        try cluster.drop("b")
        try cluster.collect()
        #expect(cluster.segmentCounts(held) == [0])

        // A claimant that crashes after its put must not vouch for the next one.
        var crashed = file.claiming("crashed")
        _ = try file.advance(&crashed, by: 2)
        #expect(try file.restored() == nil)
        #expect(try cluster.run(LineageSurvey.all).flatMap(\.claims).map(\.name) == [cluster.claimName, "crashed"])
    }

    @Test(arguments: [false, true]) func aClaimThatRacesWithARoundIsRefusedOrObeyed(isAdopting: Bool) throws {
        var outcomes: Set<Bool> = []
        for head in 0..<48 {
            for claimed in [0, 1, 2, 20] {
                var cluster = CollectingCluster()
                let copy = cluster.put()
                let file = cluster.clone()
                if isAdopting {
                    cluster = try #require(try file.restored())
                    try cluster.adopt(file)
                    _ = try cluster.run(cluster.round())
                }
                cluster.release(copy)
                var round = cluster.round()
                var claim = ClaimTaking(restoringAs: .unused(), of: file.state.lineages, at: file.index).steps(in: "far")
                _ = try cluster.advance(&round, by: head)
                _ = try file.advance(&claim, by: claimed)
                // An adopter ends its round when it sees even a late claim.
                do { _ = try cluster.run(round) } catch let error as EngineError {
                    #expect(isAdopting && error.detail.contains("deleting has stopped"))
                }
                let isAccepted = try file.run(claim)
                #expect(!isAccepted || cluster.segmentCounts(copy) == [2], "after \(head) and \(claimed) steps")
                outcomes.insert(isAccepted)
            }
        }
        #expect(outcomes.count == 2)
    }

    @Test(arguments: [1, 2, 5], [false, true])
    func aClaimIsObeyedHoweverOftenItsVoucherIsReplaced(handoverCount: Int, isAdopting: Bool) throws {
        let copy = cluster.put()
        let file = try #require(try cluster.backup("b0"))
        let collector = isAdopting ? CollectingCluster(cluster.bucket) : cluster
        cluster.release(copy)
        try cluster.collect()
        if isAdopting {
            collector.apply(Adoption(of: file.state.lineage, by: collector.state.lineage, store: "far").change)
            try cluster.drop(cluster.claimName)
            _ = try collector.run(collector.round())
        }
        var (round, count) = (collector.round(), 0)
        while try collector.advance(&round, by: 1) == nil {
            // The first two listings are the survey.
            while count <= handoverCount + 2, case .list("\(file.state.lineage)/", let start?, let next) = round {
                let before = cluster.bucket.keys.filter { $0.hasPrefix("\(file.state.lineage)/") && $0 > start }
                #expect(try file.backup("b\(count + 1)") != nil)
                try file.drop("b\(count)")
                if isAdopting { try file.drop(file.claimName) }
                count += 1
                // A listing only has to show the keys that exist from its start to its end.
                round = next(before.intersection(cluster.bucket.keys).sorted(), true)
            }
        }
        #expect(count > handoverCount)
        #expect(cluster.segmentCounts(copy) == [2])
        try file.drop("b\(count)")
        try collector.collect()
        #expect(cluster.segmentCounts(copy) == [0])
    }

    @Test func aVoucherThatIsDroppedBeforeItIsRegisteredDoesNotCount() throws {
        let copy = cluster.put()
        let file = try #require(try cluster.backup("old"))
        cluster.release(copy)
        try cluster.collect()
        var claim = file.claiming("new")
        while try file.advance(&claim, by: 1) == nil {
            if case .put(let key, _) = claim, key.hasSuffix("-old") { try file.drop("old") }
        }
        #expect(try !file.run(claim))
    }

    @Test func theBackupsOfARestoredClusterShareOneVoucher() throws {
        let copy = cluster.put()
        let child = try #require(try cluster.restored())
        _ = try child.backup("b0")
        cluster.release(copy)
        try cluster.collect()
        for count in 0..<4 {
            #expect(try child.backup("b\(count + 1)") != nil)
            try child.drop("b\(count)")
        }
        #expect(
            cluster.bucket.keys.count { $0.hasPrefix("\(cluster.state.lineage)/horizon/voucher-") } == 2, "with the sentinel")
    }

    @Test func aSweepDeletesOnlyTheSegmentThatCameLate() throws {
        let (live, held, reserved, late) = (cluster.put(), cluster.put(), cluster.put(isWhole: false), cluster.put())
        cluster.release(late)
        _ = try cluster.backup("b")
        cluster.release(held)
        try cluster.collect()
        cluster.bucket.keys.insert(late.key(segment: 1))
        try cluster.run(CollectionRound.sweepOwn(cluster.state.lineage, in: "far"))
        #expect(cluster.segmentCounts(live, held, reserved, late) == [2, 2, 2, 0])
    }

    @Test(arguments: [false, true]) func aSweepSparesWhatACloneWrote(hasCollected: Bool) throws {
        let clone = cluster.clone()
        let copy = clone.put()
        if hasCollected {
            try clone.collect()
            cluster.index += 100
        }
        for _ in 0..<2 {
            #expect(throws: EngineError.self) { try cluster.run(CollectionRound.sweepOwn(cluster.state.lineage, in: "far")) }
            cluster.index += 100
        }
        #expect(cluster.segmentCounts(copy) == [2])
    }

    @Test func adoptingALineageAgainSweepsItAgain() throws {
        let kept = cluster.put()
        let heir = try #require(try cluster.restored(into: cluster))
        try heir.collect()
        let late = cluster.put()
        try heir.adopt(cluster)
        try heir.collect()
        #expect(heir.segmentCounts(kept, late) == [2, 0])
    }

    @Test func aChainOfRestoresKeepsInheritedCopiesUntilItsLastLinkLetsGo() throws {
        let copy = cluster.put()
        let first = try #require(try cluster.backup("first"))
        cluster.release(copy)
        try cluster.collect()
        let child = try #require(try first.restored())
        child.index += 1000
        let second = try #require(try child.backup("second"))
        let grandchild = try #require(try second.restored())
        try cluster.drop("first", "second", child.claimName)
        #expect(try cluster.collect().heldCount == 1)

        grandchild.release(copy)
        try grandchild.collect()
        #expect(cluster.segmentCounts(copy) == [2])
        try cluster.collect()
        #expect(cluster.segmentCounts(copy) == [0])
    }

    @Test func anAdopterWaitsForOthersAndObeysItsOwnBackups() throws {
        let (live, backedUp, forgotten) = (cluster.put(), cluster.put(), cluster.put())
        let old = try #require(try cluster.backup("old"))
        let later = cluster.put()
        let heir = try #require(try old.restored())
        heir.release(forgotten)
        let new = try #require(try heir.backup("new"))
        heir.release(backedUp)
        try heir.collect()
        for name in ["old", cluster.claimName] {
            #expect(throws: EngineError.self) { try heir.adopt(cluster) }
            try heir.drop(name)
        }
        try heir.adopt(cluster)

        // The owner was alive after all.
        try cluster.collect()
        #expect(try heir.collect().waiting?.hasSuffix(cluster.claimName) == true)
        #expect(heir.segmentCounts(forgotten, later) == [2, 2])

        try heir.drop(cluster.claimName)
        try heir.collect()
        #expect(heir.segmentCounts(live, backedUp, forgotten, later) == [2, 2, 0, 0])
        #expect(try old.restored() == nil)
        #expect(try new.restored() != nil)
        #expect(try cluster.collect().isStopped)
    }

    @Test func theLineageOfADiscardedDescendantCanBeAdopted() throws {
        let drill = try #require(try cluster.restored())
        let copy = drill.put()
        let file = try #require(try drill.backup("drill"))
        try cluster.drop(drill.claimName)
        #expect(throws: EngineError.self) { try cluster.adopt(drill) }
        try cluster.drop("drill")
        try cluster.adopt(drill)
        try cluster.collect()
        #expect(cluster.segmentCounts(copy) == [0])
        #expect(cluster.state.lineages[store: "far"].others.isEmpty)
        #expect(try file.restored() == nil)
    }

    @Test(arguments: [false, true]) func aReplacedLineageIsCleanedUpUnlessACloneUsesIt(isCloned: Bool) throws {
        let kept = cluster.put()
        let file = cluster.clone()
        let later = cluster.put()
        try cluster.collect()
        let restored = try #require(try file.restored(into: cluster))
        if isCloned { try cluster.collect() }
        try restored.collect()
        #expect(cluster.segmentCounts(kept, later) == [2, isCloned ? 2 : 0])
        #expect(try OutsideLineages(document: restored.state.lineages.encode()) == restored.state.lineages)
    }

    @Test func aClusterNoticesThatItsClaimWasDropped() throws {
        let copy = cluster.put()
        let child = try #require(try cluster.restored())
        try cluster.drop(child.claimName)
        #expect(try child.collect().problem == nil)
        cluster.release(copy)
        #expect(try cluster.collect().heldCount == 1)
        try cluster.drop(child.claimName)
        try cluster.collect()
        #expect(try child.collect().problem != nil)
    }

    @Test func clonesStopEachOtherUntilOneForks() throws {
        let shared = cluster.put()
        let clone = cluster.clone()
        try cluster.collect()
        #expect(try clone.collect().isStopped)
        cluster.release(shared)
        #expect(try cluster.collect().isStopped)

        let fork = LineageFork(from: cluster.state.lineage, at: cluster.index, to: .unused())
        try cluster.run(fork.prepare(cluster.state.lineages[store: "far"]))
        cluster.apply(fork.change(store: "far"))
        let own = cluster.put()
        cluster.release(own)
        try cluster.collect()
        #expect(cluster.segmentCounts(shared, own) == [2, 0])
        try cluster.drop(clone.claimName)
        try cluster.collect()
        #expect(cluster.segmentCounts(shared) == [0])
    }

    @Test func aClaimFromTheFutureRevealsARollback() throws {
        let rolledBack = cluster.clone()
        _ = cluster.put()
        _ = try cluster.backup("b")
        #expect(try rolledBack.collect().isStopped)
    }

    @Test(arguments: ["claims/new-kind", "horizon/1-2-3-4"]) func anUnknownKeyEndsTheRound(key: String) {
        cluster.bucket.keys.insert("\(cluster.state.lineage)/\(key)")
        #expect(throws: EngineError.self) { try cluster.collect() }
    }
}
