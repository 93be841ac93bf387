import Raft
import ReplicaCore

/// One run: a cluster in one thread and virtual time (microseconds), decided by its settings.
///
/// The nodes run the product's own `Replica`, `RaftCore`, `SegmentedLog` and `ReplicatedStateMachine`; simulated are the disk under the
/// log, the store, the network, the clocks and the clients. Every node's process is driven as the server drives it, effect by effect; an
/// event is one message, tick, or completion of a disk or an applier, and a turn of its loop may handle several.
///
/// This type holds the event queue, the nodes and the network. Whatever acts on them is a `SimulationPart` or a `SimulatedFeature`.
///
///     faults for `eventCount` events ─► everything is healed ─► converged? ─► calm: who leads stays ─► last checks
package final class Simulation {
    package let settings: SimulationSettings

    var now: UInt64 = 0 { didSet { for feature in features { feature.timeAdvanced(to: now) } } }
    var queue = EventQueue<SimulationEvent>()
    /// Nodes are numbered from 1 on; place 0 is number 1.
    var nodes: [SimulatedNode] = []
    var network = Network()
    var checker: InvariantChecker?
    var genesis: Genesis?
    var trace = Trace()
    var statistics = SimulationStatistics()
    let tally = InvariantTally()
    var tokenCount: UInt64 = 0

    // One source of chance for each concern, so that they do not disturb each other.
    var random: SeededRandom
    var networkRandom: SeededRandom
    var diskRandom: SeededRandom
    var turnRandom: SeededRandom
    var taskRandom: SeededRandom
    private let clientRandom: SeededRandom
    /// No more trouble: everything is being mended, or is.
    var isHealing = false

    // The parts of every run.
    private(set) lazy var clients = SimulatedClients(self, random: clientRandom)
    private(set) lazy var operators = SimulatedOperators(self)
    private(set) lazy var faults = SimulatedFaults(self)
    private(set) lazy var snapshots = SimulatedSnapshots(self)
    private(set) lazy var healing = Healing(self)

    // A feature has a name only if other code calls it.
    private(set) lazy var bodies = SimulatedBodies(self)
    private(set) lazy var restores = SimulatedRestores(self)
    private(set) lazy var controls = SimulatedControls(self)
    private(set) lazy var coordination = SimulatedCoordination(self)
    private(set) lazy var tenants = SimulatedTenants(self)
    private(set) lazy var outside = SimulatedOutside(self)
    private(set) lazy var sites = SimulatedSites(self)

    /// The features of this run. They are called in this order, so reordering them changes what a seed does.
    private(set) lazy var features: [SimulatedFeature] = [
        bodies,
        restores,
        controls,
        coordination,
        SimulatedParts(self),
        tenants,
        outside,
        sites,
        SimulatedUpgrades(self),
        MajorityTimeCheck(self),
        SimulatedCopies(self),
    ].filter { $0.isEnabled }

    /// Microseconds between two ticks of a node whose clock is right.
    static let tickMicroseconds: UInt64 = 10_000

    package init(_ settings: SimulationSettings) {
        self.settings = settings
        random = SeededRandom(seed: settings.seed)
        networkRandom = random.fork()
        diskRandom = random.fork()
        clientRandom = random.fork()
        turnRandom = SeededRandom(seed: settings.seed ^ 0x54_7572_6e73)
        taskRandom = SeededRandom(seed: settings.seed ^ 0x4c65_6173_6573)
    }

    /// Runs to the end, or to the first invariant that does not hold.
    package func run() -> SimulationResult {
        var violation: InvariantViolation?
        do throws(InvariantViolation) {
            try begin()
            try runTrouble()
            try healing.heal()
            try healing.checkEnd()
        } catch { violation = error }
        conclude()
        statistics.virtualMicroseconds = now
        return SimulationResult(
            settings: settings, digest: trace.digest, violation: violation, statistics: statistics,
            lines: violation == nil ? [] : report())
    }

    func conclude() {
        statistics.eventCount = trace.eventCount
        statistics.evaluations = tally.counts
        for feature in features { feature.conclude() }
        // Waiting tasks may refer to their owners, and would keep them in memory.
        (queue, clients.workload.calls, operators.sequels) = (EventQueue(), [:], [:])
    }

    // MARK: The beginning

    private func begin() throws(InvariantViolation) {
        for _ in 0..<settings.nodeCount { addNode() }
        if !settings.beginsEmpty { try found() }
        for node in nodes {
            // Who has to agree on a beginning is not there at the same time.
            if settings.beginsEmpty {
                schedule(.restart(node.number), after: UInt64(random.next(in: 0...400_000)))
            } else {
                try start(node)
            }
        }
        for feature in features { try feature.setUp() }
        drawWeather()
        for client in clients.workload.clients.indices {
            schedule(.client(client), after: UInt64(random.next(in: 1_000...100_000)))
        }
        if settings.faults != [] {
            schedule(.fault, after: UInt64(random.next(in: 10_000...400_000)))
            schedule(.operatorTurn, after: UInt64(random.next(in: 100_000...500_000)))
        }
        for feature in features { try feature.begin() }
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
        for feature in features { feature.added(node) }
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

    /// The members that can be expected to be up to date.
    var healthyMembers: [SimulatedNode] {
        (newestConfiguration?.members ?? []).compactMap { node($0) }.filter { $0.condition == .serves && !$0.isWiped }
    }

    /// Who leads, as far as one can see from outside: of several the one of the latest term.
    func leader() -> SimulatedNode? {
        var best: SimulatedNode?
        for node in nodes {
            guard let core = node.process?.replica.local.core, core.role == .leader else { continue }
            if let term = best?.process?.replica.local.core.term, term >= core.term { continue }
            best = node
        }
        return best
    }

    // MARK: Events

    func schedule(_ event: SimulationEvent, after delay: UInt64) { queue.schedule(event, at: now + delay) }

    /// The work is done by the node's present process, or not at all.
    func schedule(_ work: NodeWork, on node: SimulatedNode, after delay: UInt64) {
        schedule(.work(node.reference, work), after: delay)
    }

    func run(for duration: UInt64) throws(InvariantViolation) {
        let end = now + duration
        while let next = queue.nextTime, next <= end { try runNext() }
        now = end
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
        case .deliverBody(let delivery): bodies.deliver(delivery)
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
            clients.clientTurn(client)
        case .operatorTurn:
            trace.beginEvent(6, node: 0, at: now)
            try operators.operatorTurn()
        case .fault:
            trace.beginEvent(7, node: 0, at: now)
            try faults.causeFault()
        case .mend(let repair):
            trace.beginEvent(8, node: 0, at: now)
            faults.mend(repair)
        case .restore(let turn):
            trace.beginEvent(11, node: 0, at: now)
            try restores.perform(turn)
        case .step(let feature):
            trace.beginEvent(feature.stepKind, node: 0, at: now)
            try feature.step()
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
            try faults.reportSickness(of: node)
            for feature in features { try feature.ticked(node) }
        }
        end(node)
    }

    private func perform(_ work: NodeWork, _ node: SimulatedNode) throws(InvariantViolation) {
        guard let process = node.process else { return }
        switch work {
        case .writeLog: try writeLog(node, process)
        case .synchronizeLog: try synchronizeLog(node, process)
        case .retryLog: try retryLog(node, process)
        case .apply: try apply(node, process)
        case .fetch(let request): try fetch(request, node, process)
        case .replace(let action): try replace(action, node, process)
        case .takeSnapshot: try snapshots.takeSnapshot(node, process)
        case .sendChunk(let id, let number, let receiver): try snapshots.sendChunk(id, number, to: receiver, node, process)
        case .replica(let event):
            if case .connectionLost(let peer) = event { bodies.lostBodies(of: peer, node, process) }
            try feed(event, to: node)
        case .body(let work): try bodies.perform(work, node, process)
        case .restore(let work): try restores.perform(work, node, process)
        }
    }

    // MARK: The report

    /// Puts a line that concerns no single node into the trace.
    func noteFault(_ text: String) { trace.note(.fault(text), node: 0, at: now) }

    private func summary(_ node: SimulatedNode) -> String {
        guard let process = node.process else { return "down" }
        let core = process.replica.local.core
        return
            "\(core.role) of term \(core.term), log \(core.baseIndex)…\(core.lastIndex), commit \(core.commit), applied \(core.applied), "
            + "voters \(core.configuration.voters) \(core.configuration.outgoingVoters)\(node.isWiped ? ", wiped" : "")"
            + "\(core.isStorageStalled ? ", disk stalled" : "")\(process.pipeline.isBlocked ? ", replacing its state" : "")"
    }

    /// The newest events of each node.
    package func report() -> [String] {
        var lines = ["faults:"]
        lines += trace.lines(of: 0).map { "  " + $0 }
        for node in nodes {
            lines.append("node \(node.number), \(summary(node)):")
            lines += trace.lines(of: node.number).map { "  " + $0 }
        }
        return lines + features.flatMap { $0.report() }
    }
}
