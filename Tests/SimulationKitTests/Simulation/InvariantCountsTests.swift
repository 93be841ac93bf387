import SimulationKit
import Testing

@Suite("How often invariants are evaluated")
struct InvariantCountsTests {
    @Test("An invariant that no run has evaluated is named")
    func neverEvaluated() {
        var (first, second) = (SimulationStatistics(), SimulationStatistics())
        for invariant in Invariant.allCases where invariant != .equalChanges { first.evaluations[invariant] = 2 }
        #expect(first.evaluations.neverEvaluated == [.equalChanges])
        second.evaluations[.equalChanges] = 1
        second.evaluations[.oneLeaderPerTerm] = 1
        first.add(second)
        #expect(first.evaluations.neverEvaluated.isEmpty && first.evaluations[.oneLeaderPerTerm] == 3)
    }

    @Test("The runs of CI must evaluate all of them; fewer, shorter and narrower runs need not")
    func mustBeComplete() {
        let events = SimulationSettings.eventCountStandard
        #expect(InvariantCounts.mustBeComplete(scenario: "default", seedCount: 100, eventCount: events))
        #expect(!InvariantCounts.mustBeComplete(scenario: "default", seedCount: 99, eventCount: events))
        #expect(!InvariantCounts.mustBeComplete(scenario: "default", seedCount: 100, eventCount: 500))
        #expect(!InvariantCounts.mustBeComplete(scenario: "disk", seedCount: 300, eventCount: events))
    }
}
