import Engines
import Fairness
import Testing

@Suite struct WorkClaimTests {
    @Test("Only a slow backlog beside neighbours rests, and not for as long as an election took")
    func rests() {
        let alone = WorkClaim(Claim(cost: 10_000), of: "a")
        let large = alone.besideNeighbours
        #expect(large.claim.cost == 40_000)
        #expect(large.restMilliseconds(after: 45, hasBacklog: false) == 0)
        #expect(large.restMilliseconds(after: 25, hasBacklog: true) == 0)
        #expect(large.restMilliseconds(after: 45, hasBacklog: true) == 60)
        #expect(large.restMilliseconds(after: 5000, hasBacklog: true) == 625)
        #expect(alone.restMilliseconds(after: 45, hasBacklog: true) == 0)
    }
}
