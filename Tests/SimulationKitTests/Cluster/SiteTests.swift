import SimulationKit
import Testing

@Suite("Runs with a plan")
struct SiteTests {
    static let deaths: [SiteEvent] = [.diedInPause, .diedWithoutSpare, .diedInOutage, .diedInSuccession]
    static let sequels: [SiteEvent] = [.rejoined, .struckAgain, .reinstated, .resumed, .returnedLate]
    static let expected: [(String, [SiteEvent])] = [
        ("autopilot", [.joined, .readerJoined, .left, .denied, .replaced, .reaped, .steppedAside, .throttled] + deaths),
        ("sites", [.switched, .replaced, .steppedAside]),
        ("promotion", [.promoted, .interrupted, .thawed, .recalled, .lostWrites, .lostBodies, .usedLostBody] + sequels),
    ]

    @Test("Each scenario reaches every case that its invariants are about", arguments: expected)
    func cases(name: String, events: [SiteEvent]) throws {
        let scenario = try #require(Scenario.named(name))
        var missing = events
        for seed in 5...40 as ClosedRange<UInt64> where !missing.isEmpty {
            let result = Simulation(SimulationSettings(seed: seed, scenario: scenario, eventCount: 6_000)).run()
            try #require(result.violation == nil, "seed \(seed): \(result.violation.map { "\($0)" } ?? "")")
            missing.removeAll { result.statistics.siteEvents[$0] != nil }
        }
        #expect(missing == [])
    }

    @Test("Two runs of a seed with a promotion are the same in all clusters")
    func sameDigest() throws {
        let settings = SimulationSettings(seed: 6, scenario: try #require(Scenario.named("promotion")), eventCount: 2_000)
        let (first, second) = (Simulation(settings).run(), Simulation(settings).run())
        #expect(first.statistics.siteEvents[.promoted] != nil)
        #expect(first.digest == second.digest && first.statistics == second.statistics)
    }

    @Test("Six of the first hundred default seeds cover all layouts, a switch, and a promotion with bodies")
    func share() {
        let drawn = (1...100 as ClosedRange<UInt64>).map { SimulationSettings(seed: $0) }.filter { $0.layout != nil }
        #expect(drawn.count == 6 && Set(drawn.compactMap(\.layout)) == Set(Layout.allCases))
        #expect(drawn.contains { $0.hasPromotion && $0.hasBodies })
        #expect(drawn.contains { !$0.hasPromotion && $0.layout == .standby })
    }
}
