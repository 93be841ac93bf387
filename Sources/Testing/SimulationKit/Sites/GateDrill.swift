import Fairness

/// Invariant 59: tenants with few and many connections overload one gate, behind which requests take longer the more there are.
///
/// The drill counts the requests in flight itself, and takes only the current limit from the gate.
struct GateDrill {
    private struct Caller {
        let tenant: Tenant
        let weight: Int
        /// One for a small request, and one more for each 64 KiB.
        let cost: Int
        var idleCount: Int
        var runningCount = 0
    }

    private static let milliseconds: UInt64 = 1_500

    private var random: SeededRandom
    private let tally: InvariantTally
    private var gate: FairGate<Int>
    private var callers: [Caller] = []
    /// By the time at which they end.
    private var running: [UInt64: [(caller: Int, ticket: QueueTicket)]] = [:]
    private var now: UInt64 = 0
    private var limit = 0
    private var refusedCount = 0

    init(random: SeededRandom, tally: InvariantTally) {
        var (random, settings) = (random, GateSettings())
        settings.waitMilliseconds = random.pick([5, 20, 100])
        settings.limitMax = random.pick([64, 256])
        gate = FairGate(settings)
        callers = [4, 20, 60, 400].map { (count: Int) in
            Caller(
                tenant: Tenant(.user, "user\(count)"), weight: random.pick([1, 10, 50]), cost: random.pick([1, 1, 4]),
                idleCount: count)
        }
        (self.random, self.tally) = (random, tally)
    }

    /// - Returns: how many requests were refused.
    mutating func run() throws(InvariantViolation) -> Int {
        let weights = Dictionary(uniqueKeysWithValues: callers.map { ($0.tenant.label, $0.weight) })
        gate.setWeights(weights)
        while now < Self.milliseconds {
            now += 1
            gate.advance(to: now)
            limit = gate.figures.limit
            try takeVerdicts()
            for (caller, ticket) in running.removeValue(forKey: now) ?? [] {
                callers[caller].runningCount -= 1
                callers[caller].idleCount += 1
                gate.leave(ticket, after: .write, at: now)
                try takeVerdicts()
            }
            for caller in callers.indices {
                for _ in 0..<min(callers[caller].idleCount, random.next(in: 0...12)) { try call(caller) }
            }
        }
        return refusedCount
    }

    private mutating func call(_ caller: Int) throws(InvariantViolation) {
        callers[caller].idleCount -= 1
        let (tenant, byteCount) = (callers[caller].tenant, UInt64(callers[caller].cost - 1) << 16)
        if let ticket = gate.enter(tenant, byteCount: byteCount, at: now) { return start(caller, ticket) }
        try requireExcess(of: callers[caller], "has to wait")
        gate.wait(caller, of: tenant, byteCount: byteCount, at: now)
        try takeVerdicts()
    }

    private mutating func start(_ caller: Int, _ ticket: QueueTicket) {
        callers[caller].runningCount += 1
        let load = callers.reduce(0) { $0 + $1.runningCount * $1.cost }
        let end = now + UInt64(random.next(in: 1...3) + load / 3)
        running[end, default: []].append((caller, ticket))
    }

    private mutating func takeVerdicts() throws(InvariantViolation) {
        for verdict in gate.takeVerdicts() {
            if let ticket = verdict.ticket {
                start(verdict.waiter, ticket)
            } else {
                try requireExcess(of: callers[verdict.waiter], "is refused")
                callers[verdict.waiter].idleCount += 1
                refusedCount += 1
            }
        }
    }

    private func requireExcess(of caller: Caller, _ fate: String) throws(InvariantViolation) {
        let totalWeight = callers.reduce(0) { $0 + $1.weight }
        let share = max(8, limit * caller.weight / totalWeight / caller.cost)
        try tally.ensure(
            .sharesAreKept, caller.runningCount >= share,
            "\(caller.tenant.label) \(fate) with \(caller.runningCount) requests in flight, and its share is \(share)")
    }
}
