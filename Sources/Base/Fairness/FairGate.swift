/// Decides which requests an overloaded node starts, so that every tenant keeps its share (docs/decisions/0030-balancing.md).
///
/// A request is admitted if its tenant is within its share, or if the node has room that nobody is waiting for. Otherwise it waits,
/// and `takeVerdicts` later admits or refuses it. Times are milliseconds of a monotonic clock.
package struct FairGate<Waiter: Sendable>: Sendable {
    package struct Verdict: Sendable {
        package let waiter: Waiter
        /// Nil: the request is refused.
        package let ticket: QueueTicket?
    }

    /// A tenant keeps its share this long after its last request, so that occasional callers are protected too.
    private static var activeMilliseconds: UInt64 { 10_000 }
    /// A large body is streamed, so only a part of it loads the node at a time.
    private static var costMax: Int { 8 }

    private let settings: GateSettings
    private var limit: AdaptiveLimit
    /// Here each tenant has a share of its own, whatever its account.
    private var queue: FairQueue<Tenant, Waiter>
    private var weights: [String: Int] = [:]
    /// When each active account was last seen. Requests update it only once a period.
    private var accounts: [String: UInt64] = [:]
    private var verdicts: [Verdict] = []
    private var delayedCount: UInt64 = 0
    private var throttledCounts: [String: UInt64] = [:]

    package init(_ settings: GateSettings = GateSettings()) {
        precondition(settings.delayMilliseconds > 0 && settings.limitMin > 0, "the gate divides by both")
        self.settings = settings
        limit = AdaptiveLimit(settings)
        // After a second, a request is waiting for something else, such as a slow client, an election or an outside store.
        queue = FairQueue(
            guaranteedCount: settings.guaranteedRequestCount, periodMilliseconds: 500, idleMilliseconds: Self.activeMilliseconds
        )
    }

    package var waitingCount: Int { queue.waiting.count }

    /// Admits a request if it need not wait.
    package mutating func enter(_ tenant: Tenant, byteCount: UInt64 = 0, at time: UInt64) -> QueueTicket? {
        advance(to: time)
        let place = queue.find(tenant) ?? makePlace(for: tenant)
        // Nobody waits while there is room, so this overtakes no one.
        return mayStart(at: place) ? admit(Self.cost(of: byteCount), at: place) : nil
    }

    /// Queues a request that `enter` did not admit. It gets exactly one verdict.
    package mutating func wait(_ waiter: Waiter, of tenant: Tenant, byteCount: UInt64 = 0, at time: UInt64) {
        if let ticket = enter(tenant, byteCount: byteCount, at: time) {
            return verdicts.append(Verdict(waiter: waiter, ticket: ticket))
        }
        let place = queue.find(tenant) ?? makePlace(for: tenant)
        let entry = (waiter, Claim(cost: Self.cost(of: byteCount)), queue.now + settings.waitMilliseconds)
        guard settings.waitMilliseconds > 0, queue.add(entry, at: place, countMax: settings.waitingCountMax) else {
            return endWait(of: entry, at: place)
        }
        delayedCount += 1
    }

    /// - Parameter work: nil: the request's duration says nothing about the load.
    package mutating func leave(_ ticket: QueueTicket, after work: TimedWork?, at time: UInt64) {
        advance(to: time)
        if let work { limit.record(work, milliseconds: queue.now - ticket.startedAt) }
        if queue.finish(ticket), waitingCount > 0 { admitWaiting() }
    }

    /// For a request of which only a part is timed.
    package mutating func record(_ work: TimedWork, milliseconds: UInt64) { limit.record(work, milliseconds: milliseconds) }

    /// To be called regularly while requests wait.
    package mutating func advance(to time: UInt64) {
        guard time > queue.now else { return }
        if time >= queue.periodEnd { noteAccounts(at: time) }
        queue.advance(to: time)
        limit.advance(to: time, load: load, waitingCount: waitingCount)
        guard waitingCount > 0 else { return }
        // First, so that nobody who has come within their share is refused.
        admitWaiting()
        for (place, entry) in queue.removeExpired() { endWait(of: entry, at: place) }
    }

    /// Whether another account is active. The one that asks becomes active too.
    /// - Parameter alias: another `Tenant.account` of the same account.
    package mutating func isShared(by account: String, alias: @autoclosure () -> String, at time: UInt64) -> Bool {
        advance(to: time)
        accounts[account] = queue.now
        return accounts.keys.contains { $0 != account && $0 != alias() }
    }

    var hasVerdicts: Bool { !verdicts.isEmpty }

    /// Any other mutating call may have produced some.
    package mutating func takeVerdicts() -> [Verdict] { exchange(&verdicts, with: []) }

    /// - Parameter weights: by `Tenant.label`.
    package mutating func setWeights(_ weights: [String: Int]) {
        guard weights != self.weights else { return }
        self.weights = weights
        for (tenant, place) in queue.places { queue.setWeight(weight(of: tenant), at: place) }
        admitWaiting()
    }

    package var figures: GateFigures {
        var figures = GateFigures()
        (figures.limit, figures.load, figures.utilization) = (limit.value, queue.load.cost, limit.utilization)
        (figures.waitingCount, figures.tenantCount) = (waitingCount, queue.places.count)
        (figures.delayedCount, figures.throttledCounts) = (delayedCount, throttledCounts)
        for (tenant, place) in queue.places { figures.requestCounts[tenant.label, default: 0] += queue.load(at: place).count }
        return figures
    }

    private var load: GateLoad { (queue.load.cost, queue.excessCount) }

    private static func cost(of byteCount: UInt64) -> Int { min(1 + Int(byteCount / (64 << 10)), costMax) }

    private func weight(of tenant: Tenant) -> Int { max(1, weights[tenant.label] ?? Tenant.defaultWeight) }

    private func mayStart(at place: Int) -> Bool {
        limit.hasRoom(beside: queue.load) || queue.places.count == 1 || queue.isWithinShare(1, at: place, of: limit.value)
    }

    @inline(never)
    private mutating func makePlace(for tenant: Tenant) -> Int {
        let countMax = tenant.kind == .bucket ? settings.anonymousTenantCountMax : settings.tenantCountMax
        let tenant = queue.places.count < countMax ? tenant : tenant.overflow
        if let place = queue.find(tenant) { return place }
        accounts[tenant.account] = queue.now
        return queue.place(of: tenant, weight: weight(of: tenant))
    }

    private mutating func admit(_ cost: Int, at place: Int) -> QueueTicket {
        let ticket = queue.start(cost, at: place)
        limit.observe(load)
        return ticket
    }

    private mutating func admitWaiting() {
        while let place = queue.next(where: mayStart) {
            let entry = queue.removeFirst(at: place)
            verdicts.append(Verdict(waiter: entry.waiter, ticket: admit(entry.claim.cost, at: place)))
        }
    }

    /// A large upload is never refused. Its cost is only a guess, and a client that is still sending may see just a broken connection.
    private mutating func endWait(of entry: Backlog<Waiter>.Entry, at place: Int) {
        let ticket = entry.claim.cost == Self.costMax ? admit(Self.costMax, at: place) : nil
        verdicts.append(Verdict(waiter: entry.waiter, ticket: ticket))
        guard ticket == nil else { return }
        let tenant = queue.account(at: place)
        let isNamed = throttledCounts.count < settings.labelCountMax || throttledCounts[tenant.label] != nil
        throttledCounts[(isNamed ? tenant : tenant.overflow).label, default: 0] += 1
    }

    private mutating func noteAccounts(at time: UInt64) {
        for (tenant, place) in queue.places {
            accounts[tenant.account] = max(accounts[tenant.account] ?? 0, queue.lastSeen(at: place))
        }
        accounts = accounts.filter { time - $0.value < Self.activeMilliseconds }
    }
}
