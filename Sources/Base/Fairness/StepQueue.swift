import NIOCore

/// Decides when an account's costly steps start, so that the queues inside a node stay short (docs/internals/turns.md).
///
/// Each account has a limit, which follows the time that a probe takes through those queues. Times are milliseconds of a monotonic
/// clock, and an earlier one is ignored.
package struct StepQueue<Waiter: Sendable>: Sendable {
    package struct Ticket: Sendable {
        fileprivate let account: String
        fileprivate let period: UInt64
    }

    private struct Account: Sendable {
        var limit: Int
        var runningCount = 0
        /// Those of them that started in the present period.
        var freshCount = 0
        var queue = CircularBuffer<Waiter>(initialCapacity: 1)

        var demand: Int { runningCount + queue.count }
    }

    /// A step counts during the period of its start and the next one, and a late probe pauses steps for one period at most. So
    /// nothing that hangs can stop an account.
    private static var periodMilliseconds: UInt64 { 250 }
    /// If this many probes in a row are slow at the lowest limits, the steps are not the cause.
    private static var futileProbeCount: Int { 8 }

    private let limitMin: Int
    private let delayMilliseconds: UInt64
    private var accounts: [String: Account] = [:]
    private var now: UInt64 = 0
    private var probeStart: UInt64?
    private var futileProbes: [UInt64] = []
    private var usualMilliseconds: UInt64 = 0
    private var started: [(waiter: Waiter, ticket: Ticket)] = []

    /// - Parameter delayMilliseconds: how long a probe may take.
    package init(limitMin: Int, delayMilliseconds: UInt64) {
        (self.limitMin, self.delayMilliseconds) = (limitMin, delayMilliseconds)
    }

    /// An account with no more steps than this never waits.
    private var modestCount: Int { 2 * limitMin }
    private var period: UInt64 { now / Self.periodMilliseconds }
    private var tolerance: UInt64 { delayMilliseconds + 2 * usualMilliseconds }
    private var isPaused: Bool {
        guard let probeStart else { return false }
        return now - probeStart > tolerance && now - probeStart < Self.periodMilliseconds
    }

    /// While it is true, `beginProbe` must be called regularly.
    package var isBusy: Bool { accounts.values.contains { $0.demand > modestCount } }

    package mutating func enter(_ waiter: Waiter, of account: String, at time: UInt64) {
        advance(to: time)
        if accounts[account] == nil { accounts[account] = Account(limit: limitMin) }
        accounts[account]?.queue.append(waiter)
        startSteps(of: account)
    }

    package mutating func leave(_ ticket: Ticket, at time: UInt64) {
        advance(to: time)
        guard period - ticket.period <= 1 else { return }
        if ticket.period == period { accounts[ticket.account]?.freshCount -= 1 }
        accounts[ticket.account]?.runningCount -= 1
        startSteps(of: ticket.account)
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
        let isFutile = isSlow && accounts.values.allSatisfy { $0.limit == limitMin }
        // Only what outlasts the pause can have another cause.
        futileProbes = isFutile ? futileProbes + [min(now - start - tolerance, 2 * delayMilliseconds)] : []
        usualMilliseconds = min(usualMilliseconds, now - start)
        if futileProbes.count == Self.futileProbeCount { usualMilliseconds = exchange(&futileProbes, with: []).min() ?? 0 }
        for name in Array(accounts.keys) {
            let limit = accounts[name]?.limit ?? limitMin
            if isSlow {
                accounts[name]?.limit = max(limitMin, limit / 2)
            } else if accounts[name]?.queue.isEmpty == false {
                accounts[name]?.limit = limit + limit / 4 + 1
            }
            startSteps(of: name)
        }
    }

    /// Any other mutating call may have started some.
    package mutating func takeStarted() -> [(waiter: Waiter, ticket: Ticket)] { exchange(&started, with: []) }

    private mutating func startSteps(of name: String) {
        guard var account = accounts.removeValue(forKey: name) else { return }
        let limit = account.demand <= modestCount ? modestCount : isPaused ? 0 : account.limit
        while account.runningCount < limit, let waiter = account.queue.popFirst() {
            account.runningCount += 1
            account.freshCount += 1
            started.append((waiter, Ticket(account: name, period: period)))
        }
        accounts[name] = account
    }

    private mutating func advance(to time: UInt64) {
        let before = period
        now = max(now, time)
        guard period > before else { return }
        for (name, var account) in accounts {
            (account.runningCount, account.freshCount) = (period - before == 1 ? account.freshCount : 0, 0)
            // A limit that is not in use says nothing about the next burst.
            account.limit = max(limitMin, min(account.limit, 2 * account.demand))
            accounts[name] = account.demand > 0 ? account : nil
            startSteps(of: name)
        }
    }
}
