package import Fairness

/// What a costly operation asks of a `WorkGate`. Its cost is in estimated microseconds.
package struct WorkClaim: Sendable {
    private static let quickMilliseconds: UInt64 = 25

    let account: String
    package private(set) var claim: Claim
    private var rests = false

    package init(_ claim: Claim, of account: String) { (self.claim, self.account) = (claim, account) }

    /// About fifty changes, a megabyte of results, or much for the log to carry.
    var isLarge: Bool { claim.cost >= 3500 || claim.byteCount >= 64 << 10 }

    /// For large work while other accounts use the node: less of it is in flight, and a backlog leaves gaps.
    package var besideNeighbours: WorkClaim {
        var work = self
        (work.claim.cost, work.rests) = (4 * claim.cost, true)
        return work
    }

    /// How long finished work keeps its room. Each node sends the log one piece at a time, however large, so only a pause lets
    /// others find the log empty. Work that was quick delayed nobody, and needs none. The pause is bounded because the time may
    /// have been spent in an election, or on the way to a distant site.
    package func restMilliseconds(after milliseconds: UInt64, hasBacklog: Bool) -> UInt64 {
        guard rests, hasBacklog, milliseconds > Self.quickMilliseconds else { return 0 }
        return min(3 * (milliseconds - Self.quickMilliseconds), UInt64(claim.cost / 64), 1000)
    }
}
