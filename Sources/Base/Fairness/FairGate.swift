import NIOCore

/// Shows that a request was admitted. Return it at most once. One that is never returned expires.
package struct GateTicket: Sendable {
    fileprivate let slot: Int
    fileprivate let cost: Int
    fileprivate let admittedAt: UInt64
}

/// Decides which requests an overloaded node starts, so that every tenant keeps its share (docs/decisions/0030-balancing.md).
///
/// A request is admitted if its tenant is within its share, or if the node has room that nobody is waiting for. Otherwise it waits,
/// and `takeVerdicts` later admits or refuses it. Times are milliseconds of a monotonic clock.
package struct FairGate<Waiter: Sendable>: Sendable {
    package struct Verdict: Sendable {
        package let waiter: Waiter
        /// Nil: the request is refused.
        package let ticket: GateTicket?
    }

    private struct Waiting: Sendable {
        let waiter: Waiter
        let cost: Int
        let since: UInt64
    }

    private struct Slot: Sendable {
        let tenant: Tenant
        var weight: Int
        var lastSeen: UInt64
        var load = GateLoad()
        /// The part of `load` that was admitted in the present period.
        var fresh = GateLoad()
        var queue = CircularBuffer<Waiting>(initialCapacity: 1)
    }

    /// A request counts during the period of its admission and the next one. After that it is waiting for something other than
    /// this node, such as a slow client, an election or an outside store.
    private static var periodMilliseconds: UInt64 { 500 }
    /// A tenant keeps its share this long after its last request, so that occasional callers are protected too.
    private static var activeMilliseconds: UInt64 { 10_000 }

    /// A large body is streamed, so only a part of it loads the node at a time.
    private static var costMax: Int { 8 }

    private let settings: GateSettings
    private var limit: AdaptiveLimit
    private var weights: [String: Int] = [:]
    private var slots: [Slot] = []
    private var freeSlots: [Int] = []
    private var active: [Tenant: Int] = [:]
    /// The slot that was found last. Comparing a tenant is much cheaper than hashing it.
    private var lastSlot: Int?
    /// The slots that have a queue.
    private var queued: [Int] = []
    /// When each active account was last seen. Requests update it only once a period.
    private var accounts: [String: UInt64] = [:]
    private var totalWeight = 0
    private var load = GateLoad()
    private var now: UInt64 = 0
    private var verdicts: [Verdict] = []
    private var delayedCount: UInt64 = 0
    private var throttledCounts: [String: UInt64] = [:]
    package private(set) var waitingCount = 0

    package init(_ settings: GateSettings = GateSettings()) {
        precondition(settings.delayMilliseconds > 0 && settings.limitMin > 0, "the gate divides by both")
        self.settings = settings
        limit = AdaptiveLimit(settings)
    }

    /// Admits a request if it need not wait.
    package mutating func enter(_ tenant: Tenant, byteCount: UInt64 = 0, at time: UInt64) -> GateTicket? {
        advance(to: time)
        let slot = findSlot(for: tenant)
        // Nobody waits while there is room, so this overtakes no one.
        guard limit.hasRoom(beside: load) || isWithinShare(slot: slot) else { return nil }
        return admit(slot, cost: Self.cost(of: byteCount))
    }

    /// Queues a request that `enter` did not admit. It gets exactly one verdict.
    package mutating func wait(_ waiter: Waiter, of tenant: Tenant, byteCount: UInt64 = 0, at time: UInt64) {
        if let ticket = enter(tenant, byteCount: byteCount, at: time) {
            return verdicts.append(Verdict(waiter: waiter, ticket: ticket))
        }
        let slot = findSlot(for: tenant)
        let waiting = Waiting(waiter: waiter, cost: Self.cost(of: byteCount), since: now)
        guard settings.waitMilliseconds > 0, slots[slot].queue.count < settings.waitingCountMax else {
            return endWait(of: waiting, in: slot)
        }
        if slots[slot].queue.isEmpty { queued.append(slot) }
        slots[slot].queue.append(waiting)
        waitingCount += 1
        delayedCount += 1
    }

    /// - Parameter work: nil: the request's duration says nothing about the load.
    package mutating func leave(_ ticket: GateTicket, after work: TimedWork?, at time: UInt64) {
        advance(to: time)
        if let work { limit.record(work, milliseconds: now - ticket.admittedAt) }
        let age = now / Self.periodMilliseconds - ticket.admittedAt / Self.periodMilliseconds
        guard age <= 1 else { return }
        if age == 0 { slots[ticket.slot].fresh.remove(cost: ticket.cost) }
        slots[ticket.slot].load.remove(cost: ticket.cost)
        load.remove(cost: ticket.cost)
        if slots[ticket.slot].load.count >= settings.guaranteedRequestCount { load.excessCount -= 1 }
        if waitingCount > 0 { admitWaiting() }
    }

    /// For a request of which only a part is timed.
    package mutating func record(_ work: TimedWork, milliseconds: UInt64) { limit.record(work, milliseconds: milliseconds) }

    /// To be called regularly while requests wait. Threads read the clock before they take turns, so an earlier time is ignored.
    package mutating func advance(to time: UInt64) {
        guard time > now else { return }
        let periodCount = time / Self.periodMilliseconds - now / Self.periodMilliseconds
        now = time
        if periodCount > 0 { expire(keepingFresh: periodCount == 1) }
        limit.advance(to: now, load: load, waitingCount: waitingCount)
        guard waitingCount > 0 else { return }
        // First, so that nobody who has come within their share is refused.
        admitWaiting()
        for slot in queued {
            while let first = slots[slot].queue.first, now - first.since >= settings.waitMilliseconds {
                endWait(of: dequeue(slot), in: slot)
            }
        }
    }

    /// Whether another account is active. The one that asks becomes active too.
    /// - Parameter alias: another `Tenant.account` of the same account.
    package mutating func isShared(by account: String, alias: String, at time: UInt64) -> Bool {
        advance(to: time)
        accounts[account] = now
        return accounts.keys.contains { $0 != account && $0 != alias }
    }

    var hasVerdicts: Bool { !verdicts.isEmpty }

    /// Any other mutating call may have produced some.
    package mutating func takeVerdicts() -> [Verdict] { exchange(&verdicts, with: []) }

    /// - Parameter weights: by `Tenant.label`.
    package mutating func setWeights(_ weights: [String: Int]) {
        guard weights != self.weights else { return }
        self.weights = weights
        totalWeight = 0
        for (tenant, slot) in active {
            slots[slot].weight = weight(of: tenant)
            totalWeight += slots[slot].weight
        }
        admitWaiting()
    }

    package var figures: GateFigures {
        var figures = GateFigures()
        (figures.limit, figures.load, figures.utilization) = (limit.value, load.cost, limit.utilization)
        (figures.waitingCount, figures.tenantCount) = (waitingCount, active.count)
        (figures.delayedCount, figures.throttledCounts) = (delayedCount, throttledCounts)
        for (tenant, slot) in active { figures.requestCounts[tenant.label, default: 0] += slots[slot].load.count }
        return figures
    }

    private static func cost(of byteCount: UInt64) -> Int { min(1 + Int(byteCount / (64 << 10)), costMax) }

    private func weight(of tenant: Tenant) -> Int { max(1, weights[tenant.label] ?? Tenant.defaultWeight) }

    private func isWithinShare(slot: Int) -> Bool {
        let own = slots[slot].load
        return active.count == 1 || own.count < settings.guaranteedRequestCount
            || own.cost * totalWeight < limit.value * slots[slot].weight
    }

    private mutating func findSlot(for tenant: Tenant) -> Int {
        if lastSlot.map({ slots[$0].tenant != tenant }) ?? true { lastSlot = active[tenant] }
        if let slot = lastSlot {
            slots[slot].lastSeen = now
            return slot
        }
        let countMax = tenant.kind == .bucket ? settings.anonymousTenantCountMax : settings.tenantCountMax
        guard active.count < countMax || tenant == tenant.overflow else { return findSlot(for: tenant.overflow) }
        let new = Slot(tenant: tenant, weight: weight(of: tenant), lastSeen: now)
        let slot = freeSlots.popLast() ?? slots.count
        if slot == slots.count { slots.append(new) } else { slots[slot] = new }
        active[tenant] = slot
        accounts[tenant.account] = now
        totalWeight += new.weight
        return slot
    }

    private mutating func admit(_ slot: Int, cost: Int) -> GateTicket {
        slots[slot].load.add(cost: cost)
        slots[slot].fresh.add(cost: cost)
        load.add(cost: cost)
        if slots[slot].load.count > settings.guaranteedRequestCount { load.excessCount += 1 }
        limit.observe(load)
        return GateTicket(slot: slot, cost: cost, admittedAt: now)
    }

    private mutating func admitWaiting() {
        while let slot = nextInTurn {
            let next = dequeue(slot)
            let ticket = admit(slot, cost: next.cost)
            verdicts.append(Verdict(waiter: next.waiter, ticket: ticket))
        }
    }

    /// Room that its owners do not use goes to the tenant with the least load for its weight.
    private var nextInTurn: Int? {
        guard limit.hasRoom(beside: load) else { return queued.first { isWithinShare(slot: $0) } }
        return queued.min { slots[$0].load.cost * slots[$1].weight < slots[$1].load.cost * slots[$0].weight }
    }

    private mutating func dequeue(_ slot: Int) -> Waiting {
        if slots[slot].queue.count == 1 { queued.removeAll { $0 == slot } }
        waitingCount -= 1
        return slots[slot].queue.removeFirst()
    }

    /// A large upload is never refused. Its cost is only a guess, and a client that is still sending may see just a broken connection.
    private mutating func endWait(of waiting: Waiting, in slot: Int) {
        guard waiting.cost == Self.costMax else { return refuse(waiting.waiter, of: slots[slot].tenant) }
        let ticket = admit(slot, cost: waiting.cost)
        verdicts.append(Verdict(waiter: waiting.waiter, ticket: ticket))
    }

    private mutating func refuse(_ waiter: Waiter, of tenant: Tenant) {
        let isNamed = throttledCounts.count < settings.labelCountMax || throttledCounts[tenant.label] != nil
        throttledCounts[(isNamed ? tenant : tenant.overflow).label, default: 0] += 1
        verdicts.append(Verdict(waiter: waiter, ticket: nil))
    }

    /// Forgets old requests and idle tenants. No ticket that still counts refers to a freed slot.
    private mutating func expire(keepingFresh: Bool) {
        (load, lastSlot) = (GateLoad(), nil)
        for slot in active.values.sorted() {
            let account = slots[slot].tenant.account
            accounts[account] = max(accounts[account] ?? 0, slots[slot].lastSeen)
            let kept = keepingFresh ? slots[slot].fresh : GateLoad()
            slots[slot].load = kept
            slots[slot].fresh = GateLoad()
            (load.count, load.cost) = (load.count + kept.count, load.cost + kept.cost)
            load.excessCount += max(0, kept.count - settings.guaranteedRequestCount)
            guard kept.count == 0, slots[slot].queue.isEmpty, now - slots[slot].lastSeen >= Self.activeMilliseconds else {
                continue
            }
            active[slots[slot].tenant] = nil
            totalWeight -= slots[slot].weight
            freeSlots.append(slot)
        }
        accounts = accounts.filter { [now] in now - $0.value < Self.activeMilliseconds }
    }
}
