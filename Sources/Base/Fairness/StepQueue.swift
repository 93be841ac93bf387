/// Decides when an account's costly steps start, so that the queues inside a node stay short (docs/internals/turns.md).
///
/// Each account has a limit, which follows the time that a probe takes through those queues. Times are milliseconds of a monotonic
/// clock, and an earlier one is ignored.
package struct StepQueue<Waiter: Sendable>: Sendable {
    /// A step counts during the period of its start and the next one, and a late probe pauses steps for one period at most. So
    /// nothing that hangs can stop an account.
    private static var periodMilliseconds: UInt64 { 250 }
    /// If this many probes in a row are slow at the lowest limits, the steps are not the cause.
    private static var futileProbeCount: Int { 8 }

    private let limitMin: Int
    private let delayMilliseconds: UInt64
    private var queue = FairQueue<String, Waiter>(periodMilliseconds: Self.periodMilliseconds)
    /// Of the accounts whose limit has risen above `limitMin`.
    private var limits: [String: Int] = [:]
    private var probeStart: UInt64?
    private var futileProbes: [UInt64] = []
    private var usualMilliseconds: UInt64 = 0
    private var started: [(waiter: Waiter, ticket: QueueTicket)] = []

    /// - Parameter delayMilliseconds: how long a probe may take.
    package init(limitMin: Int, delayMilliseconds: UInt64) {
        (self.limitMin, self.delayMilliseconds) = (limitMin, delayMilliseconds)
    }

    /// An account with no more steps than this never waits.
    private var modestCount: Int { 2 * limitMin }
    private var now: UInt64 { queue.now }
    private var tolerance: UInt64 { delayMilliseconds + 2 * usualMilliseconds }
    private var isPaused: Bool {
        guard let probeStart else { return false }
        return now - probeStart > tolerance && now - probeStart < Self.periodMilliseconds
    }

    /// While it is true, `beginProbe` must be called regularly.
    package var isBusy: Bool { queue.places.values.contains { demand(at: $0) > modestCount } }

    package mutating func enter(_ waiter: Waiter, _ claim: Claim = Claim(), of account: String, at time: UInt64) {
        advance(to: time)
        queue.add(waiter, claim, of: account)
        startSteps()
    }

    package mutating func leave(_ ticket: QueueTicket, at time: UInt64) {
        advance(to: time)
        if queue.finish(ticket) { queue.settle(ticket.place) }
        startSteps()
    }

    /// - Returns: false if the last probe has not ended.
    package mutating func beginProbe(at time: UInt64) -> Bool {
        advance(to: time)
        guard probeStart == nil else { return false }
        probeStart = now
        return true
    }

    package mutating func endProbe(at time: UInt64) {
        advance(to: time)
        guard let start = probeStart.take() else { return }
        let isSlow = now - start > tolerance
        let isFutile = isSlow && limits.isEmpty
        // Only what outlasts the pause can have another cause.
        futileProbes = isFutile ? futileProbes + [min(now - start - tolerance, 2 * delayMilliseconds)] : []
        usualMilliseconds = min(usualMilliseconds, now - start)
        if futileProbes.count == Self.futileProbeCount { usualMilliseconds = exchange(&futileProbes, with: []).min() ?? 0 }
        if isSlow {
            limits = limits.mapValues { $0 / 2 }.filter { $0.value > limitMin }
        } else {
            for (account, place) in queue.places where queue.waiting(at: place).count > 0 {
                limits[account] = (limits[account] ?? limitMin) * 5 / 4 + 1
            }
        }
        startSteps()
    }

    /// Any other mutating call may have started some.
    package mutating func takeStarted() -> [(waiter: Waiter, ticket: QueueTicket)] { exchange(&started, with: []) }

    private func demand(at place: Int) -> Int { queue.load(at: place).count + queue.waiting(at: place).count }

    /// With equal weights, an account's share is its limit.
    private func mayStart(at place: Int) -> Bool {
        let capacity = (limits[queue.account(at: place)] ?? limitMin) * queue.places.count
        return demand(at: place) <= modestCount || !isPaused && queue.isWithinShare(1, at: place, of: capacity)
    }

    private mutating func startSteps() {
        while let place = queue.next(where: mayStart) { started.append(queue.startFirst(at: place)) }
    }

    private mutating func advance(to time: UInt64) {
        let isNewPeriod = time >= queue.periodEnd
        queue.advance(to: time)
        guard isNewPeriod else { return }
        // A limit that is not in use says nothing about the next burst.
        for (account, limit) in limits {
            let used = min(limit, 2 * (queue.places[account].map(demand) ?? 0))
            limits[account] = used > limitMin ? used : nil
        }
        startSteps()
    }
}
