/// Shows that work has started. Return it at most once.
package struct QueueTicket: Sendable {
    let place: Int
    fileprivate let cost: Int
    let startedAt: UInt64
}

/// Shares one resource between accounts, and each account's part between its tenants, by weight (docs/internals/turns.md).
///
/// It counts what each account has in flight, and orders what waits. An active account has a *place*, which is much cheaper to use
/// than its name, and what every request does at the gate is inlined. Times are milliseconds of a monotonic clock.
package struct FairQueue<Account: Hashable & Sendable, Waiter: Sendable>: Sendable {
    private struct Slot: Sendable {
        let account: Account
        var weight: Int
        var lastSeen: UInt64
        var load = Load()
        /// The part of `load` that started in the present period.
        var fresh = Load()
        var backlog = Backlog<Waiter>()
        /// Where it stands on `clock`.
        var served = 0.0

        /// - Returns: how many are in flight now.
        mutating func add(cost: Int, count: Int, isFresh: Bool) -> Int {
            if isFresh { fresh = Load(count: fresh.count + count, cost: fresh.cost + cost) }
            load = Load(count: load.count + count, cost: load.cost + cost)
            return load.count
        }
    }

    private let guaranteedCount: Int
    private let periodMilliseconds: UInt64
    private let idleMilliseconds: UInt64
    private var slots: [Slot] = []
    private var freePlaces: [Int] = []
    /// The place that was found last. Comparing an account is much cheaper than hashing it.
    private var lastPlace: Int?
    /// The places that have a backlog.
    private var queued: [Int] = []
    /// Counts cost divided by weight.
    private var clock = 0.0
    private var totalWeight = 0
    private var periodStart: UInt64 = 0
    private(set) var periodEnd: UInt64
    private(set) var now: UInt64 = 0
    private(set) var places: [Account: Int] = [:]
    /// What is in flight beyond the accounts' guarantees. Only that can be held back.
    private(set) var excessCount = 0
    package private(set) var load = Load()
    package private(set) var waiting = Load()

    /// - Parameters:
    ///   - guaranteedCount: every account may have so many pieces in flight, whatever they cost.
    ///   - periodMilliseconds: work counts during the period of its start and the next one, so what hangs stops nobody.
    ///   - idleMilliseconds: an account keeps its share this long after it was last seen.
    package init(guaranteedCount: Int = 1, periodMilliseconds: UInt64 = .max, idleMilliseconds: UInt64 = 0) {
        (self.guaranteedCount, self.idleMilliseconds) = (guaranteedCount, idleMilliseconds)
        (self.periodMilliseconds, periodEnd) = (periodMilliseconds, periodMilliseconds)
    }

    // MARK: Accounts

    func account(at place: Int) -> Account { slots[place].account }
    func lastSeen(at place: Int) -> UInt64 { slots[place].lastSeen }
    func load(at place: Int) -> Load { slots[place].load }
    func waiting(at place: Int) -> Load { slots[place].backlog.load }
    package func waiting(of account: Account) -> Load { places[account].map(waiting(at:)) ?? Load() }

    @inline(__always)
    mutating func find(_ account: Account) -> Int? {
        if lastPlace.map({ slots[$0].account != account }) ?? true { lastPlace = places[account] }
        if let lastPlace { slots[lastPlace].lastSeen = now }
        return lastPlace
    }

    /// - Parameter weight: of a tenant that has work. An account has the greatest weight among its waiting tenants, so it gains
    ///   nothing by having more of them.
    mutating func place(of account: Account, weight: Int) -> Int {
        let place = find(account) ?? freePlaces.popLast() ?? slots.count
        if places.updateValue(place, forKey: account) == nil {
            let slot = Slot(account: account, weight: 0, lastSeen: now)
            if place == slots.count { slots.append(slot) } else { slots[place] = slot }
        }
        setWeight(waiting(at: place).count == 0 ? weight : max(weight, slots[place].weight), at: place)
        return place
    }

    mutating func setWeight(_ weight: Int, at place: Int) {
        totalWeight += weight - exchange(&slots[place].weight, with: weight)
    }

    /// Lowers the weight of an account whose heaviest tenant no longer waits, and frees its place if it is idle.
    mutating func settle(_ place: Int) {
        if let weight = slots[place].backlog.weight(atMost: slots[place].weight) { setWeight(weight, at: place) }
        freeIfIdle(place)
    }

    /// No ticket that still counts refers to a freed place.
    private mutating func freeIfIdle(_ place: Int) {
        guard load(at: place).count + waiting(at: place).count == 0, now - lastSeen(at: place) >= idleMilliseconds else {
            return
        }
        setWeight(0, at: place)
        (places[slots[place].account], lastPlace) = (nil, nil)
        freePlaces.append(place)
    }

    // MARK: Work in flight

    func isWithinShare(_ cost: Int, at place: Int, of capacity: Int) -> Bool {
        let own = load(at: place)
        return own.count < guaranteedCount || (own.cost + cost) * totalWeight <= capacity * slots[place].weight
    }

    @inline(__always)
    mutating func start(_ cost: Int, at place: Int) -> QueueTicket {
        if slots[place].add(cost: cost, count: 1, isFresh: true) > guaranteedCount { excessCount += 1 }
        load.add(cost: cost)
        return QueueTicket(place: place, cost: cost, startedAt: now)
    }

    /// - Returns: false if the ticket no longer counted. Its place may then be another account's.
    @inline(__always)
    mutating func finish(_ ticket: QueueTicket) -> Bool {
        let isFresh = ticket.startedAt >= periodStart
        guard isFresh || periodStart - ticket.startedAt <= periodMilliseconds else { return false }
        if slots[ticket.place].add(cost: -ticket.cost, count: -1, isFresh: isFresh) >= guaranteedCount { excessCount -= 1 }
        load.remove(cost: ticket.cost)
        return true
    }

    /// Forgets old work and idle accounts. Threads read the clock before they take the lock, so an earlier time is ignored.
    mutating func advance(to time: UInt64) {
        now = max(now, time)
        guard now >= periodEnd else { return }
        let start = now - now % periodMilliseconds
        let keepsFresh = start == periodEnd
        (periodStart, periodEnd, load, excessCount) = (start, start + periodMilliseconds, Load(), 0)
        for place in places.values.sorted() {
            let kept = keepsFresh ? slots[place].fresh : Load()
            slots[place].load = kept
            slots[place].fresh = Load()
            load = Load(count: load.count + kept.count, cost: load.cost + kept.cost)
            excessCount += max(0, kept.count - guaranteedCount)
            freeIfIdle(place)
        }
    }

    // MARK: Waiting work

    /// - Returns: false if the tenant's line is full. An empty one takes anything.
    mutating func add(_ entry: Backlog<Waiter>.Entry, at place: Int, countMax: Int = .max, byteCountMax: Int = .max) -> Bool {
        guard slots[place].backlog.add(entry, countMax: countMax, byteCountMax: byteCountMax) else { return false }
        if waiting(at: place).count == 1 {
            queued.append(place)
            slots[place].served = clock
        }
        waiting.add(cost: entry.claim.cost)
        return true
    }

    func first(at place: Int) -> Backlog<Waiter>.Entry? { slots[place].backlog.first }

    /// The account with the least in flight for its weight, and among equals the one that has been served least.
    func next(where mayStart: (_ place: Int) -> Bool) -> Int? {
        queued.filter(mayStart).min { one, other in
            let (left, right) = (load(at: one).cost * slots[other].weight, load(at: other).cost * slots[one].weight)
            return left == right ? due(at: one) < due(at: other) : left < right
        }
    }

    /// Puts the account's first piece ahead of all accounts that begin to wait later.
    mutating func reserve(_ place: Int) { clock = max(clock, due(at: place)) }

    mutating func removeFirst(at place: Int) -> Backlog<Waiter>.Entry {
        slots[place].served = due(at: place)
        clock = max(clock, slots[place].served)
        let entry = slots[place].backlog.removeFirst()
        noteRemoval(of: [entry], at: place)
        return entry
    }

    mutating func removeExpired() -> [(place: Int, entry: Backlog<Waiter>.Entry)] {
        queued.flatMap { place in
            let expired = slots[place].backlog.removeExpired(at: now)
            if !expired.isEmpty { noteRemoval(of: expired, at: place) }
            return expired.map { (place, $0) }
        }
    }

    private func due(at place: Int) -> Double {
        slots[place].served + Double(first(at: place)?.claim.cost ?? 0) / Double(slots[place].weight)
    }

    private mutating func noteRemoval(of entries: [Backlog<Waiter>.Entry], at place: Int) {
        for entry in entries { waiting.remove(cost: entry.claim.cost) }
        guard waiting(at: place).count == 0 else { return }
        queued.removeAll { $0 == place }
        if queued.isEmpty { clock = 0 }
    }
}
