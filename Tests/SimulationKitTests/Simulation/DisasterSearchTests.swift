import SimulationKit
import Testing

@Suite("The disaster search")
struct DisasterSearchTests {
    @Test("All properties hold within a tiny bound", arguments: [(1, 3, 1), (2, 2, 0)])
    func tinyBounds(learners: Int, decisions: Int, faults: Int) throws {
        let bound = try #require(DisasterSearch.Bound(voters: 1, learners: learners, decisions: decisions, faults: faults))
        let search = DisasterSearch(bound)
        #expect(search.findings.isEmpty, "\(search.findings)")
        #expect(search.stateCount > 50)
    }
}
