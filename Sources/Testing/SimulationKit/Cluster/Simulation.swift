import InMemoryStorage
import KeyValueStore
import Raft
import ReplicaCore

/// One run: a cluster in one thread and virtual time (microseconds), decided by its settings.
///
/// The nodes run the product's own `Replica`, `RaftCore`, `SegmentedLog` and `ReplicatedStateMachine`; simulated are the disk under the
/// log, the store, the network, the clocks and the clients. Every node's process is driven as the server drives it, effect by effect; an
/// event is one message, tick, or completion of a disk or an applier, and a turn of its loop may handle several.
///
///     faults for `eventCount` events ─► everything is healed ─► converged? ─► calm: who leads stays ─► last checks
package final class Simulation {
    package let settings: SimulationSettings

    var now: UInt64 = 0 { didSet { (controls.oracle.now, coordination.oracle.now) = (now, now) } }
    var queue = EventQueue<SimulationEvent>()
    /// Nodes are numbered from 1 on; place 0 is number 1.
    var nodes: [SimulatedNode] = []
    var network = Network()
    var checker: InvariantChecker?
    var genesis: Genesis?
    var trace = Trace()
    var workload: Workload
    var operators = OperatorState()
    var statistics = SimulationStatistics()
    let tally = InvariantTally()
    /// What the snapshots that were ever taken contain, by what names them.
    var checkpoints: [SnapshotID: InMemoryStore.Checkpoint] = [:]
    var fingerprintCount: UInt64 = 0
    var tokenCount: UInt64 = 0

    // One source of chance for each concern, so that they do not disturb each other.
    var random: SeededRandom
    var networkRandom: SeededRandom
    var diskRandom: SeededRandom
    /// Of all that concerns bodies: a run without them is what it was.
    var bodyRandom: SeededRandom
    let bodyTimes: BodyTimes
    /// When the newest message about bodies arrives, by sender and receiver: none overtakes another.
    var bodyArrivals: [Link: UInt64] = [:]
    /// Of all that concerns restores, likewise.
    var restoreRandom: SeededRandom
    var restores = SimulatedRestores()
    var controls: SimulatedControls
    var coordination: SimulatedCoordination
    var outside: SimulatedOutside
    var sites: SimulatedSites
    var turnRandom: SeededRandom
    var upgradeRandom: SeededRandom
    var faultCount = 0
    /// No more trouble: everything is being mended, or is.
    var isHealing = false
    var nextOperatorTurn: UInt64 = 0

    /// Microseconds between two ticks of a node whose clock is right.
    static let tickMicroseconds: UInt64 = 10_000

    package init(_ settings: SimulationSettings) {
        self.settings = settings
        random = SeededRandom(seed: settings.seed)
        networkRandom = random.fork()
        diskRandom = random.fork()
        bodyRandom = SeededRandom(seed: settings.seed ^ 0x426f_6469_6573)
        bodyTimes = BodyTimes(&bodyRandom)
        restoreRandom = SeededRandom(seed: settings.seed ^ 0x5265_7374_6f72_6573)
        controls = SimulatedControls(seed: settings.seed, tally: tally)
        coordination = SimulatedCoordination(seed: settings.seed, tally: tally)
        outside = SimulatedOutside(seed: settings.seed, tally: tally)
        sites = SimulatedSites(seed: settings.seed)
        turnRandom = SeededRandom(seed: settings.seed ^ 0x54_7572_6e73)
        upgradeRandom = SeededRandom(seed: settings.seed ^ 0x5570_6772_6164_6573)
        workload = Workload(clientCount: settings.clientCount, settings: settings, random: random.fork())
    }

    /// Runs to the end, or to the first invariant that does not hold.
    package func run() -> SimulationResult {
        var violation: InvariantViolation?
        do throws(InvariantViolation) {
            try begin()
            try runTrouble()
            try heal()
            try checkEnd()
        } catch { violation = error }
        conclude()
        statistics.virtualMicroseconds = now
        return SimulationResult(
            settings: settings, digest: trace.digest, violation: violation, statistics: statistics,
            lines: violation == nil ? [] : report())
    }

    private func conclude() {
        statistics.eventCount = trace.eventCount
        statistics.evaluations = tally.counts
        statistics.controlEvents = controls.oracle.events
        statistics.coordinationEvents = coordination.oracle.events
        statistics.outsideEvents = outside.oracle.events
        // Waiting tasks refer to the simulation, and would keep it in memory.
        (queue, workload.calls, operators.sequels) = (EventQueue(), [:], [:])
        for successor in sites.successors {
            successor.conclude()
            statistics.add(successor.statistics)
            trace.mix(successor.trace.digest)
        }
    }

    // MARK: The beginning

    private func begin() throws(InvariantViolation) {
        for _ in 0..<settings.nodeCount { addNode() }
        for (node, site) in zip(nodes, settings.layout?.founders ?? []) {
            node.profile = MemberProfile(site: site, zone: node.number % 2 == 0 ? "a" : "b")
        }
        if !settings.beginsEmpty { try found() }
        for node in nodes {
            // Who has to agree on a beginning is not there at the same time.
            if settings.beginsEmpty {
                schedule(.restart(node.number), after: UInt64(random.next(in: 0...400_000)))
            } else {
                try start(node)
            }
        }
        if let layout = settings.layout { try deploy(layout) }
        drawWeather()
        for client in workload.clients.indices { schedule(.client(client), after: UInt64(random.next(in: 1_000...100_000))) }
        if settings.faults != [] {
            schedule(.fault, after: UInt64(random.next(in: 10_000...400_000)))
            schedule(.operatorTurn, after: UInt64(random.next(in: 100_000...500_000)))
        }
        if settings.hasBodies, settings.faults.contains(.damagedBodies) { scheduleDamage() }
        if settings.hasRestores { scheduleRestoreTurn() }
        if settings.hasControls { scheduleLifecycleTurn() }
        if settings.hasCoordination {
            coordinationTurn()
            partsTurn()
            tenantsTurn()
        }
        if settings.hasOutside { try resume(outsideTurn) }
        if settings.oldVersion != nil { scheduleUpgrade() }
    }

    @discardableResult
    func addNode() -> SimulatedNode {
        let number = nodes.count + 1
        var rate = NodeClock.fullRate
        if settings.faults.contains(.drift) { rate = UInt64(random.next(in: 900_000...1_100_000)) }
        let isExact = settings.hasControls || settings.layout != nil
        let offsetMax = isExact ? ControlsOracle.offsetMillisecondsMax : NodeClock.rightOffsetMillisecondsMax
        let offsets = -offsetMax...offsetMax
        let clock = NodeClock(
            start: UInt64(random.next(in: 0...1_000_000_000)), rate: rate, wallOffset: Int64(random.next(in: offsets)))
        let node = SimulatedNode(number: number, incarnation: random.next() | 1, clock: clock)
        if settings.hasBodies { node.bodyStartCount = bodyRandom.next() >> 24 }
        node.build = drawBuild(isFounder: number <= settings.nodeCount)
        nodes.append(node)
        if nodes.count > settings.nodeCount { checker?.addNode() }
        return node
    }

    func node(_ id: NodeID) -> SimulatedNode? {
        let place = Int(id.rawValue) - 1
        return nodes.indices.contains(place) ? nodes[place] : nil
    }

    /// The configuration that was committed last; nil until a cluster is founded.
    var newestConfiguration: Configuration? { checker?.committed.configurations.last?.configuration }

    // MARK: Events

    func schedule(_ event: SimulationEvent, after delay: UInt64) { queue.schedule(event, at: now + delay) }

    /// The work is done by the node's present process, or not at all.
    func schedule(_ work: NodeWork, on node: SimulatedNode, after delay: UInt64) {
        schedule(.work(node.reference, work), after: delay)
    }

    private func runTrouble() throws(InvariantViolation) {
        let end = trace.eventCount + settings.eventCount
        while trace.eventCount < end { try runNext() }
    }

    /// - Returns: false if there is nothing more to come.
    @discardableResult
    func runNext() throws(InvariantViolation) -> Bool {
        guard let (time, event) = queue.popFirst() else { return false }
        now = time
        switch event {
        case .tick(let reference): try tick(reference)
        case .turn(let reference):
            guard let node = process(reference, event), let process = node.process else { return true }
            try takeTurn(node, process)
            end(node)
        case .deliver(let delivery): try deliver(delivery)
        case .deliverBody(let delivery): deliver(delivery)
        case .work(let reference, let work):
            guard let node = process(reference, event) else { return true }
            begin(3, node)
            trace.note(.work(work), node: node.number, at: now)
            try perform(work, node)
            end(node)
        case .restart(let number):
            let node = nodes[number - 1]
            guard !node.isUp, node.condition == .serves else { return true }
            begin(4, node)
            try start(node)
            end(node)
        case .client(let client):
            trace.beginEvent(5, node: 0, at: now)
            clientTurn(client)
        case .operatorTurn:
            trace.beginEvent(6, node: 0, at: now)
            try operatorTurn()
        case .fault:
            trace.beginEvent(7, node: 0, at: now)
            try causeFault()
        case .mend(let repair):
            trace.beginEvent(8, node: 0, at: now)
            mend(repair)
        case .damageBody:
            trace.beginEvent(10, node: 0, at: now)
            damageBody()
        case .restore(let turn):
            trace.beginEvent(11, node: 0, at: now)
            try perform(turn)
        case .upgrade:
            trace.beginEvent(12, node: 0, at: now)
            try upgradeNext()
        case .lifecycle:
            trace.beginEvent(13, node: 0, at: now)
            try lifecycleTurn()
        case .task(let reference, let work):
            if let reference, process(reference, event) == nil { return true }
            trace.beginEvent(14, node: reference?.node ?? 0, at: now)
            try resume(work)
        }
        return true
    }

    /// The node of an event, if its process is still there; a paused one gets the event later.
    private func process(_ reference: ProcessReference, _ event: SimulationEvent) -> SimulatedNode? {
        let node = nodes[reference.node - 1]
        guard node.life == reference.life, node.isUp else { return nil }
        guard node.pausedUntil <= now else {
            queue.schedule(event, at: node.pausedUntil)
            return nil
        }
        return node
    }

    func begin(_ kind: UInt64, _ node: SimulatedNode) { trace.beginEvent(kind, node: node.number, at: now) }

    func end(_ node: SimulatedNode) {
        guard let process = node.process else { return }
        let core = process.replica.local.core
        trace.mix(core.term.rawValue << 48 ^ core.commit.rawValue << 24 ^ core.lastIndex.rawValue ^ core.applied.rawValue << 8)
    }

    private func tick(_ reference: ProcessReference) throws(InvariantViolation) {
        guard let node = process(reference, .tick(reference)) else { return }
        begin(1, node)
        let rate = max(node.clock.rate, 1)
        // A clock that stands still does not tick; it is looked at again later.
        let isFrozen = node.clock.rate == 0
        schedule(.tick(reference), after: isFrozen ? Self.tickMicroseconds : Self.tickMicroseconds * NodeClock.fullRate / rate)
        if !isFrozen {
            trace.note(.tick, node: node.number, at: now)
            try feed(.tick, to: node)
            try tickBodies(node)
            if settings.layout != nil { try reportTimings(node) }
        }
        end(node)
    }
}
