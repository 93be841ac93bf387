/// Decides how many of a caller's failed requests get an audit line: a burst, and then one for each interval.
package struct FailureAllowance: Sendable {
    private struct Share {
        /// When the whole burst is available again.
        var refilled: ContinuousClock.Instant
        var leftOutCount = 0
    }

    package static let burst = 200
    package static let interval = Duration.seconds(10)
    package static let callerCountMax = 4096

    /// Callers who find no room have the share under nil in common.
    private var shares: [String?: Share] = [:]
    private var nextSweep: ContinuousClock.Instant?

    package init() {}

    /// - Returns: how many of the caller's lines were left out since its last one, or nil if this one is left out too.
    package mutating func admit(_ caller: String, isFailure: Bool, now: ContinuousClock.Instant) -> Int? {
        guard isFailure else { return takeLeftOutCount(of: caller) }
        let key: String? = shares[caller] != nil || makeRoom(now: now) ? caller : nil
        var share = shares[key] ?? Share(refilled: now)
        let refilled = max(share.refilled, now) + Self.interval
        let isAllowed = now.duration(to: refilled) <= Self.interval * Self.burst
        if isAllowed { share.refilled = refilled } else { share.leftOutCount += 1 }
        shares[key] = share
        return isAllowed ? takeLeftOutCount(of: key) : nil
    }

    private mutating func takeLeftOutCount(of key: String?) -> Int {
        defer { shares[key]?.leftOutCount = 0 }
        return shares[key]?.leftOutCount ?? 0
    }

    private mutating func makeRoom(now: ContinuousClock.Instant) -> Bool {
        if shares.count >= Self.callerCountMax, now >= nextSweep ?? now {
            shares = shares.filter { $0.value.refilled > now }
            nextSweep = now + Self.interval
        }
        return shares.count < Self.callerCountMax
    }
}
