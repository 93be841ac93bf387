import Fairness
import NIOCore
import NIOPosix
import Testing

private let (flood, small) = (Tenant(.user, "flood"), Tenant(.user, "small"))

/// Clients that each have one request at a time, and a node that finishes five a millisecond, in order.
private struct Model {
    struct Request: Sendable {
        let tenant: Tenant
        let begin: UInt64
    }

    var gate = FairGate<Request>()
    var now: UInt64 = 10_000
    var rate = 5
    var work = TimedWork.write
    /// The node works only in every so many milliseconds.
    var interval: UInt64 = 1
    /// What a request takes on an idle node.
    var latency: UInt64 = 2
    var idle: [Tenant] = []
    var running = CircularBuffer<(request: Request, ticket: QueueTicket, due: UInt64)>()
    // Of the last run.
    var served: [Tenant: Int] = [:]
    var slowest: [Tenant: UInt64] = [:]
    var leastLimit = Int.max

    var servedCount: Int { served.values.reduce(0, +) }

    init(_ clients: KeyValuePairs<Tenant, Int>) {
        for (tenant, count) in clients { idle += Array(repeating: tenant, count: count) }
    }

    mutating func run(milliseconds: Int) {
        (served, slowest, leastLimit) = ([:], [:], .max)
        for _ in 0..<milliseconds {
            now += 1
            gate.advance(to: now)
            for _ in 0..<rate where now % interval == 0 {
                guard let first = running.first, first.due <= now else { break }
                running.removeFirst()
                gate.leave(first.ticket, after: work, at: now)
                let tenant = first.request.tenant
                served[tenant, default: 0] += 1
                slowest[tenant] = max(slowest[tenant] ?? 0, now - first.request.begin)
                idle.append(tenant)
            }
            for tenant in idle { gate.wait(Request(tenant: tenant, begin: now), of: tenant, at: now) }
            idle = []
            for verdict in gate.takeVerdicts() {
                if let ticket = verdict.ticket {
                    running.append((verdict.waiter, ticket, now + latency))
                } else {
                    idle.append(verdict.waiter.tenant)
                }
            }
            if now % 50 == 0 { leastLimit = min(leastLimit, gate.figures.limit) }
        }
    }
}

@Suite("The gate that gives tenants their shares")
struct FairGateTests {
    private static func tight(waitMilliseconds: UInt64 = 100) -> GateSettings {
        var settings = GateSettings()
        (settings.limitMin, settings.limitMax, settings.waitMilliseconds) = (32, 32, waitMilliseconds)
        return settings
    }

    /// - Returns: the tickets of the requests that are admitted without waiting, of 100.
    @discardableResult
    private func fill(_ gate: inout FairGate<Int>, _ tenant: Tenant, byteCount: UInt64 = 0, at time: UInt64 = 0)
        -> [QueueTicket]
    {
        (0..<100).compactMap { _ in gate.enter(tenant, byteCount: byteCount, at: time) }
    }

    /// Both tenants are known, and the flood has taken all the room.
    private func full(_ settings: GateSettings = FairGateTests.tight()) -> (FairGate<Int>, [QueueTicket]) {
        var gate = FairGate<Int>(settings)
        if let ticket = gate.enter(small, at: 0) { gate.leave(ticket, after: nil, at: 0) }
        let tickets = fill(&gate, flood)
        return (gate, tickets)
    }

    @Test("A lone tenant never waits, and utilization shows its overload until it stops")
    func lone() {
        var model = Model([flood: 1000])
        model.run(milliseconds: 2000)
        #expect(model.gate.figures.delayedCount == 0)
        #expect(model.gate.figures.utilization > 1)
        model.gate.advance(to: model.now + 2000)
        #expect(model.gate.figures.utilization == 0)
    }

    @Test(
        "Four connections beside a thousand stay fast, and the node stays busy",
        arguments: [(TimedWork.write, 40), (.read, 20)])
    func beside(work: TimedWork, milliseconds: Int) {
        var model = Model([flood: 1000, small: 4])
        model.work = work
        model.run(milliseconds: 3000)
        model.run(milliseconds: 1000)
        #expect(model.slowest[small, default: .max] < UInt64(milliseconds))
        #expect(model.servedCount > 4900)
        #expect(model.gate.figures.throttledCounts.isEmpty)
    }

    @Test("Tenants that have nothing in flight do not make a flood look like a light load", arguments: [60, 500])
    func occasionalTenants(count: Int) {
        var model = Model([flood: 1000, small: 4])
        for number in 0..<count {
            guard let ticket = model.gate.enter(Tenant(.user, "\(number)"), at: model.now) else { continue }
            model.gate.leave(ticket, after: nil, at: model.now)
        }
        model.run(milliseconds: 3000)
        model.run(milliseconds: 1000)
        #expect(model.gate.figures.tenantCount == count + 2)
        #expect(model.slowest[small, default: .max] < 40)
        #expect(model.gate.figures.utilization > 2)
    }

    @Test("Busy tenants are served in proportion to their weights")
    func weights() {
        var model = Model([flood: 400, small: 400])
        model.gate.setWeights(["user:small": 30])
        model.run(milliseconds: 3000)
        model.run(milliseconds: 1000)
        #expect((3600...3900).contains(model.served[small, default: 0]))
    }

    @Test("An election neither lowers the limit nor refuses anyone", arguments: [300, 5000])
    func election(milliseconds: Int) {
        var model = Model([flood: 80, small: 4])
        model.run(milliseconds: 1000)
        model.rate = 0
        model.run(milliseconds: milliseconds)
        model.rate = 5
        model.run(milliseconds: 1000)
        #expect(model.leastLimit == GateSettings().limitMax)
        #expect(model.gate.figures.delayedCount == 0)
    }

    @Test("The limit recovers when the leader has moved far away, and does not dip again if that soon repeats")
    func farther() {
        var model = Model([flood: 200, small: 4])
        model.run(milliseconds: 1000)
        model.latency = 80
        model.run(milliseconds: 6000)
        model.run(milliseconds: 500)
        #expect(model.leastLimit > 204)
        (model.latency, model.rate) = (2, 20)
        model.run(milliseconds: 300)
        model.latency = 80
        model.run(milliseconds: 1000)
        #expect(model.leastLimit > 204)
        #expect(model.gate.figures.throttledCounts.isEmpty)
    }

    @Test("A node that needs seconds for a flood refuses none of it, and does not take its backlog for usual")
    func slowNode() {
        var model = Model([flood: 1000])
        (model.rate, model.interval) = (1, 3)
        model.run(milliseconds: 5000)
        model.idle += [small, small, small, small]
        model.run(milliseconds: 8000)
        model.run(milliseconds: 3000)
        #expect(model.slowest[small, default: .max] < 500)
        #expect(model.servedCount == 1000)
        #expect(model.gate.figures.throttledCounts.isEmpty)
    }

    @Test("Delays that come and go, as on a busy machine, leave most of the throughput", arguments: [(300, 75), (2000, 90)])
    func noise(milliseconds: Int, percent: Int) {
        func servedCount(_ clients: KeyValuePairs<Tenant, Int>) -> Int {
            var (model, count) = (Model(clients), 0)
            for phase in 0..<12_000 / milliseconds {
                model.latency = phase % 2 == 0 ? 2 : 80
                model.run(milliseconds: milliseconds)
                count += model.servedCount
            }
            #expect(model.gate.figures.throttledCounts.isEmpty)
            return count
        }
        let (alone, together) = (servedCount([flood: 204]), servedCount([flood: 200, small: 4]))
        #expect(together * 100 >= alone * percent)
    }

    @Test("Without overload, thousands of slow transfers start at once beside another tenant")
    func slowTransfers() {
        var model = Model([small: 4])
        model.run(milliseconds: 500)
        let tickets = (0..<3000).compactMap { _ in model.gate.enter(flood, byteCount: .max, at: model.now) }
        #expect(tickets.count == 3000)
        model.run(milliseconds: 2000)
        #expect(model.leastLimit == GateSettings().limitMax)
    }

    @Test("A large upload starts when its wait is over")
    func largeUpload() {
        var gate = full().0
        gate.wait(1, of: flood, byteCount: 1 << 20, at: 0)
        #expect(gate.waitingCount == 1)
        gate.advance(to: 100)
        let admitted = gate.takeVerdicts().map { $0.ticket != nil }
        #expect(admitted == [true])
    }

    @Test("On a full node a tenant gets its share, and at least eight requests", arguments: [(0, 16), (1 << 30, 8)])
    func share(byteCount: Int, expected: Int) {
        var (gate, tickets) = full()
        #expect(tickets.count == 32)
        tickets = fill(&gate, small, byteCount: UInt64(byteCount))
        #expect(tickets.count == expected)
    }

    @Test("The excess waits in order, and is refused when its time is over")
    func waiting() {
        let (filled, tickets) = full()
        var gate = filled
        for number in 1...2 { gate.wait(number, of: flood, at: 0) }
        gate.leave(tickets[0], after: nil, at: 99)
        let admitted = gate.takeVerdicts().map { "\($0.waiter) \($0.ticket != nil)" }
        gate.advance(to: 100)
        let refused = gate.takeVerdicts().map { "\($0.waiter) \($0.ticket != nil)" }
        #expect(admitted == ["1 true"] && refused == ["2 false"])
        #expect(gate.figures.throttledCounts == ["user:flood": 1])
    }

    @Test("Requests that hang stop counting, and their late end is harmless")
    func hanging() {
        let (filled, tickets) = full(Self.tight(waitMilliseconds: 1000))
        var gate = filled
        gate.wait(1, of: flood, at: 0)
        for time: UInt64 in [500, 1000] { gate.advance(to: time) }
        let admitted = gate.takeVerdicts().map { $0.ticket != nil }
        #expect(admitted == [true])
        for ticket in tickets { gate.leave(ticket, after: nil, at: 1001) }
        #expect(gate.figures.load == 1)
    }

    @Test("Tables are bounded, invented buckets leave room for users, and idle tenants are forgotten")
    func bounds() {
        var settings = Self.tight(waitMilliseconds: 0)
        (settings.tenantCountMax, settings.anonymousTenantCountMax, settings.labelCountMax) = (20, 5, 3)
        var gate = FairGate<Int>(settings)
        for kind in [Tenant.Kind.bucket, .user] {
            for number in 0..<1000 { gate.wait(number, of: Tenant(kind, "\(number / 20)"), at: 0) }
        }
        #expect(gate.figures.tenantCount == 21)
        #expect(gate.figures.requestCounts["user:0"] == 8)
        #expect(gate.figures.throttledCounts.count == 5)
        gate.advance(to: 10_000)
        #expect(gate.figures.tenantCount == 0)
    }

    @Test("The driver resumes a waiting request although no other request ever ends")
    func driver() async {
        let gate = TenantGate(Self.tight(waitMilliseconds: 60_000))
        _ = gate.enter(small, byteCount: 0)
        var passes: [TenantGate.Pass] = []
        while let pass = gate.enter(flood, byteCount: 0) { passes.append(pass) }
        let pass = await gate.pass(for: flood, byteCount: 0, on: MultiThreadedEventLoopGroup.singleton.next())
        #expect(pass != nil && passes.count >= 32)
    }

    @Test("A pass makes room exactly once, whether it is ended or only dropped", arguments: 0...2)
    func dropped(endCount: Int) {
        let gate = TenantGate()
        if let pass = gate.enter(flood, byteCount: 0) { for _ in 0..<endCount { pass.end(after: nil) } }
        #expect(gate.figures.load == 0)
    }
}
