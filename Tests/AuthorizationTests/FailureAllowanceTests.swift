import Authorization
import Testing

@Suite("The allowance for audit lines of failures")
struct FailureAllowanceTests {
    private let now = ContinuousClock.now

    @Test("After the burst, each interval allows one line, which counts those left out")
    func refill() {
        var allowance = FailureAllowance()
        let burst = (0..<FailureAllowance.burst + 5).compactMap { _ in allowance.admit("a", isFailure: true, now: now) }
        let later = (0..<2).compactMap { _ in allowance.admit("a", isFailure: true, now: now + FailureAllowance.interval) }
        #expect(burst.count == FailureAllowance.burst)
        #expect(later == [5])
    }

    @Test("Callers who find no room share one allowance until others are idle")
    func crowd() {
        var allowance = FailureAllowance()
        let first = (0..<5000).compactMap { allowance.admit("a\($0)", isFailure: true, now: now) }
        let later = (0..<1000).compactMap { allowance.admit("b\($0)", isFailure: true, now: now + FailureAllowance.interval) }
        #expect(first.count == FailureAllowance.callerCountMax + FailureAllowance.burst)
        #expect(later.count == 1000)
    }
}
