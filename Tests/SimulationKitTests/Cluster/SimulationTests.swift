import SimulationKit
import Testing

@Suite("Whole runs")
struct SimulationTests {
    private static func settings(_ seed: UInt64, _ scenario: String = "default") throws -> SimulationSettings {
        SimulationSettings(seed: seed, scenario: try #require(Scenario.named(scenario)), eventCount: 6_000)
    }

    /// Runs as many of the seeds as it takes for their statistics to reach the goal.
    private static func run(
        _ name: String, seeds: some Sequence<UInt64>, eventCount: Int = SimulationSettings.eventCountStandard,
        until isReached: (SimulationStatistics) -> Bool
    ) throws {
        var total = SimulationStatistics()
        for seed in seeds {
            var settings = try Self.settings(seed, name)
            settings.eventCount = eventCount
            let result = Simulation(settings).run()
            #expect(result.violation == nil, "seed \(seed): \(result.violation.map { "\($0)" } ?? "")")
            total.add(result.statistics)
            if isReached(total) { return }
        }
        Issue.record("the seeds \(seeds) of \(name) did too little: \(total)")
    }

    @Test("Two runs of a seed are the same, event by event", arguments: [1, 2, 3, 4] as [UInt64])
    func sameDigest(seed: UInt64) throws {
        let first = Simulation(try Self.settings(seed)).run()
        let second = Simulation(try Self.settings(seed)).run()
        #expect(first.digest == second.digest)
        #expect(first.statistics == second.statistics)
        #expect(first.violation == nil, "\(first.violation.map { "\($0)" } ?? "")")
    }

    @Test("Another seed is another run")
    func otherDigest() throws {
        #expect(Simulation(try Self.settings(1)).run().digest != Simulation(try Self.settings(2)).run().digest)
    }

    @Test("Every scenario does something, and nothing breaks", arguments: Scenario.all.map(\.name))
    func scenarios(name: String) throws {
        try Self.run(name, seeds: 1...4, eventCount: 6_000) { total in
            let isBusy = total.committedCount > 200 && total.acknowledgedCount > 100 && total.readCount > 25
            return isBusy && total.leaderCount > 0 && total.comparisonCount > 0
                && (total.faultCount > 0) == (name != "no-faults")
        }
    }

    @Test("A run with restores does all that can be done with them")
    func restores() throws {
        try Self.run("restores", seeds: 1...12) { total in
            let hasRestored =
                total.restoredCount > 4 && total.shiftCount > 0 && total.replacementCount > 2 * total.restoredCount
            return hasRestored && total.restoreCount > 20 && total.refusedRestoreCount > 0 && total.undecidedCount == 0
        }
    }

    @Test("A quarter of the default seeds without bodies restores, and no seed with bodies does")
    func restoreShare() throws {
        let drawn = (1...400 as ClosedRange<UInt64>).map { SimulationSettings(seed: $0) }
        let count = drawn.count { $0.faults.contains(.restores) }
        #expect((50...100).contains(count) && !drawn.contains { $0.hasBodies && $0.faults.contains(.restores) })
    }

    @Test("Runs with lifecycle rules, object lock and quotas reach every case that their invariants are about")
    func controls() throws {
        // Locks stop most restores. The first seeds are a shortcut, and the others take over when a change alters what they do.
        let seeds: [UInt64] = [1, 2, 3, 10, 11, 16] + Array(19...80)
        try Self.run("controls", seeds: seeds) { total in
            guard ControlEvent.allCases.allSatisfy({ total.controlEvents[$0, default: 0] > 0 }) else { return false }
            return total.restoredCount > 0 && total.installCount > 0 && total.restartCount > 6 && total.leaderCount > 12
        }
    }

    @Test("Runs with leases, locks, external bodies and request ids reach every case that their invariants are about")
    func coordination() throws {
        var total = SimulationStatistics()
        // Any change to the replica changes what a seed does, so this runs as many as it takes.
        for seed in 5...40 as ClosedRange<UInt64> where total.coordinationEvents.count < CoordinationEvent.allCases.count {
            let result = Simulation(SimulationSettings(seed: seed, scenario: try #require(Scenario.named("coordination"))))
                .run()
            #expect(result.violation == nil, "seed \(seed): \(result.violation.map { "\($0)" } ?? "")")
            total.add(result.statistics)
        }
        #expect(CoordinationEvent.allCases.filter { total.coordinationEvents[$0] == nil } == [])
    }

    @Test("Runs with outside stores write, move, claim, restore and collect")
    func outside() throws {
        var total = SimulationStatistics()
        for seed in 1...40 as ClosedRange<UInt64> where total.outsideEvents.count < OutsideEvent.allCases.count {
            let result = Simulation(SimulationSettings(seed: seed, scenario: try #require(Scenario.named("outside")))).run()
            #expect(result.violation == nil, "seed \(seed): \(result.violation.map { "\($0)" } ?? "")")
            total.add(result.statistics)
        }
        #expect(OutsideEvent.allCases.filter { total.outsideEvents[$0] == nil } == [])
    }

    @Test("A run with bodies does all that can be done with them")
    func bodies() throws {
        var total = SimulationStatistics()
        for seed in 1...4 as ClosedRange<UInt64> {
            let result = Simulation(try Self.settings(seed, "bodies")).run()
            #expect(result.violation == nil, "seed \(seed): \(result.violation.map { "\($0)" } ?? "")")
            total.add(result.statistics)
        }
        #expect(total.uploadCount > 50 && total.lostUploadCount > 0 && total.fetchCount > 10 && total.abandonCount > 0)
    }

    @Test("A run without an upgrade works at the newest cluster version, and drives its nodes as the server does")
    func newestVersion() throws {
        var settings = try Self.settings(1, "no-faults")
        (settings.nodeCount, settings.clientCount, settings.hasSharedTurns) = (3, 4, true)
        let result = Simulation(settings).run()
        #expect(result.violation == nil, "\(result.violation.map { "\($0)" } ?? "")")
        let statistics = result.statistics
        #expect(statistics.evaluations[.equalChanges] > 100 && statistics.upgradeCount == 0)
        #expect(statistics.sharedTurnCount > 100 && statistics.deferredCount > 0)
        // It has neither bodies nor restores, so their checks had nothing to compare.
        let missing = Set(statistics.evaluations.neverEvaluated)
        #expect(missing.isSuperset(of: [.referencedByDurableQuorum, .bodiesAreAsReferenced, .restoresArePrepared]))
    }

    @Test("In a rolling upgrade from release 1.0.0 the cluster version never passes a member's build")
    func upgrade() throws {
        var settings = try Self.settings(1, "no-faults")
        (settings.nodeCount, settings.clientCount, settings.oldVersion) = (3, 8, 14)
        let result = Simulation(settings).run()
        #expect(result.violation == nil, "\(result.violation.map { "\($0)" } ?? "")")
        let statistics = result.statistics
        #expect(statistics.upgradeCount == 3)
        #expect(statistics.evaluations[.membersKnowVersion] > 0 && statistics.evaluations[.equalChanges] > 0)
    }

    @Test("Most default seeds have the newest build from the start, and most have turns with several events")
    func upgradeShare() {
        let drawn = (1...100 as ClosedRange<UInt64>).map { SimulationSettings(seed: $0) }
        #expect((10...30).contains(drawn.count { $0.oldVersion != nil }))
        #expect((60...90).contains(drawn.count { $0.hasSharedTurns }))
    }

    @Test("The report of a run says what happened last on each node")
    func report() throws {
        let settings = try Self.settings(1, "no-faults")
        let simulation = Simulation(settings)
        _ = simulation.run()
        let lines = simulation.report()
        for node in 1...settings.nodeCount { #expect(lines.contains { $0.hasPrefix("node \(node)") }) }
        // A run ends with a second of calm, in which only heartbeats and reports are exchanged.
        #expect(lines.contains { $0.contains("heartbeat") })
    }
}
