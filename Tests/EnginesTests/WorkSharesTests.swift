import Engines
import Testing

@Suite("Each account's share of costly work")
struct WorkSharesTests {
    private typealias Shares = WorkShares<Int>

    private func claim(_ account: String, _ microseconds: Int, by caller: String = "", byteCount: Int = 1) -> Shares.Claim {
        Shares.Claim(account: account, caller: caller, microseconds: microseconds, byteCount: byteCount)
    }

    @Test("A flood fills only the capacity, and leaves half of it once another account is busy")
    func accounts() {
        var shares = Shares(capacityMicroseconds: 40)
        let flood = claim("a", 10)
        let started = (0..<1000).filter { shares.enter($0, flood, deadline: .max) == .started }
        #expect(started == [0, 1, 2, 3] && shares.waitingCount == 996)
        let other = shares.enter(-1, claim("b", 500), deadline: .max)
        #expect(other == .started)
        let next = [flood, flood, flood, claim("b", 500), flood].map { shares.leave($0, at: 0).started }
        #expect(next == [[], [], [4], [], [5, 6, 7]])
    }

    @Test("Waiters expire although nothing leaves")
    func expiry() {
        var shares = Shares(capacityMicroseconds: 10)
        for number in 0..<4 { _ = shares.enter(number, claim("a", 10, by: "\(number % 2)"), deadline: UInt64(number)) }
        let expired = shares.expire(at: 2)
        let started = shares.leave(claim("a", 10), at: 2).started
        #expect(expired == [1, 2] && started == [3] && shares.waitingCount == 0 && shares.refusedCount == 2)
    }

    @Test("Only a slow backlog beside neighbours rests, and not for as long as an election took")
    func rests() {
        var shares = Shares(capacityMicroseconds: 40_000)
        let large = claim("a", 10_000).besideNeighbours
        _ = shares.enter(0, large, deadline: .max)
        #expect(shares.restMilliseconds(after: large, took: 45) == 0)
        _ = shares.enter(1, large, deadline: .max)
        #expect(shares.restMilliseconds(after: large, took: 25) == 0)
        #expect(shares.restMilliseconds(after: large, took: 45) == 60)
        #expect(shares.restMilliseconds(after: large, took: 5000) == 625)
        #expect(shares.restMilliseconds(after: claim("a", 10_000), took: 45) == 0)
    }

    @Test("The callers of an account take turns")
    func callers() {
        var shares = Shares(capacityMicroseconds: 10)
        for number in 0..<4 { _ = shares.enter(number, claim("a", 10), deadline: .max) }
        _ = shares.enter(9, claim("a", 10, by: "other"), deadline: .max)
        let order = (0..<5).flatMap { _ in shares.leave(claim("a", 10), at: 0).started }
        #expect(order == [1, 9, 2, 3] && shares.waitingCount == 0)
    }

    @Test("A full queue refuses only its own caller, and late work never starts")
    func refusals() {
        var shares = Shares(capacityMicroseconds: 10)
        let large = claim("a", 10, byteCount: 200 << 20)
        var admissions = (0..<3).map { shares.enter($0, large, deadline: 5) }
        admissions.append(shares.enter(3, claim("a", 10, by: "other", byteCount: 200 << 20), deadline: 6))
        #expect(admissions == [.started, .waiting, .refused, .waiting])
        let (started, expired) = shares.leave(large, at: 5)
        #expect(started == [3] && expired == [1] && shares.refusedCount == 2)
    }
}
