import InMemoryStorage
import KeyValueStore
import Maintenance
import MetadataState
import Raft
import ReplicaCore

/// Lifecycle rules, object lock and quotas. It does what the engine and its `LifecycleWorker` do on each node.
final class SimulatedControls: SimulatedFeature {
    private static let workerClient = 2 * SimulatedClients.keeperClient
    private static let drainMicroseconds: UInt64 = 30_000_000

    private let oracle: ControlsOracle
    private var random: SeededRandom
    /// Lifecycle steps that will arrive late, or for a second time.
    private var lateSteps: [ExpireObjects] = []
    /// How far the first node's wall clock is off.
    private var errorMilliseconds: Int64 = 0
    /// The clients have stopped for good, and the workers go on.
    private var isDraining = false

    override init(_ simulation: Simulation) {
        random = SeededRandom(seed: simulation.settings.seed ^ 0x436f_6e74_726f_6c73)
        oracle = ControlsOracle(dayMilliseconds: random.pick([100, 200, 400]), tally: simulation.tally)
        super.init(simulation)
    }

    override var isEnabled: Bool { settings.hasControls }
    override var stepKind: UInt64 { 13 }

    override func begin() { scheduleLifecycleTurn() }

    override func historyBegan() { simulation.checker?.controls = oracle }

    override func timeAdvanced(to now: UInt64) { oracle.now = now }

    override func conclude() { simulation.statistics.controlEvents = oracle.events }

    override func checkHealed() throws(InvariantViolation) {
        try drainLifecycle()
        try simulation.healing.converge()
    }

    /// Nil: the client does something else.
    func drawControlled(on node: SimulatedNode) -> Action? {
        guard settings.hasControls, clients.workload.isSetUp, random.chance(2, in: 3) else { return nil }
        var workload = ControlsWorkload(oracle, locksRarely: settings.hasRestores, random: random.fork())
        let step = random.chance(1, in: 2) ? lateSteps.last : nil
        let payload = step.map { workload.interfere(with: $0) } ?? workload.draw()
        return .controlled(payload.releasing(at: time(on: node)?.earliest ?? 0))
    }

    /// The restoring node searches a linearizable view, for which the reference state stands in.
    func findsLockConflict(with backup: SimulatedBackup, on node: SimulatedNode) throws(InvariantViolation) -> Bool {
        guard settings.hasControls, let live = simulation.checker?.reference.snapshot else { return false }
        let (saved, passed) = (InMemoryStore(checkpoint: backup.checkpoint).makeSnapshot(), time(on: node)?.earliest ?? 0)
        do throws(MetadataReadError) {
            guard try LockConflict.first(replacing: live, with: saved, passed: passed) != nil else { return false }
        } catch { throw InvariantViolation(.noInternalError, "the search for locks fails: \(error)") }
        oracle.count(.refusedRestore)
        return true
    }

    // MARK: Clocks

    private func time(on node: SimulatedNode) -> TimeBounds? {
        node.process?.replica.local.majorityClock?.time(
            clock: node.clock.wallMilliseconds(at: now), at: node.clockReading(at: now))
    }

    /// Only the first node's clock goes wrong, and only where it can never become the majority.
    func setMinorityClock(yearsOff years: Int) {
        guard settings.nodeCount >= 3, !settings.faults.contains(.membership) else { return }
        let error = Int64(years) * 365 * 86_400_000
        simulation.noteFault("the clock of node 1 is off by \(years) years")
        nodes[0].clock.stepWall(byMilliseconds: error - exchange(&errorMilliseconds, with: error))
    }

    // MARK: Workers

    private func scheduleLifecycleTurn() { scheduleStep(after: UInt64(random.next(in: 2_000...30_000))) }

    override func step() throws(InvariantViolation) {
        scheduleLifecycleTurn()
        guard !clients.workload.isStopping || isDraining else { return }
        for node in nodes where node.pausedUntil <= now {
            guard let process = node.process,
                !clients.workload.calls.values.contains(where: { $0.client == Self.workerClient + node.number })
            else { continue }
            if process.replica.local.core.role != .leader {
                // A worker may notice late that its node no longer leads.
                guard !isDraining, random.chance(1, in: 12) else { continue }
            }
            do throws(MetadataReadError) {
                guard let change = try work(node, process) else { continue }
                clients.write(.controlled(.change(change)), Self.workerClient + node.number, node)
            } catch { throw InvariantViolation(.noInternalError, "the lifecycle scan of node \(node.id) fails: \(error)") }
        }
    }

    /// A worker discards its scans unless its step was applied.
    func workerHeard(_ outcome: ProposalOutcome, of call: Workload.Call, _ node: SimulatedNode) {
        if case .committed(_, .change(.success)) = outcome { return }
        if call.client > Self.workerClient { node.process?.scans = [:] }
    }

    private func lateStep() -> MetadataChange? {
        guard !lateSteps.isEmpty, random.chance(1, in: 8) else { return nil }
        return lateSteps.remove(at: random.next(below: lateSteps.count)).change
    }

    /// The check of each node's state at the end of the run weighs every counted quota again.
    func census(on node: SimulatedNode) throws(MetadataReadError) -> CountMetadata? {
        let snapshot = node.reader.reader
        do throws(MetadataStoreFailure) {
            guard var census = try MetadataCensus.all(in: snapshot, counted: false).first else { return nil }
            while !census.isDone { try census.step(snapshot, countMax: 5) }
            return census.result
        } catch { throw .failed(error.metadataError) }
    }

    private func work(_ node: SimulatedNode, _ process: NodeProcess) throws(MetadataReadError) -> MetadataChange? {
        if let step = lateStep() { return step }
        let reader = node.reader
        if random.chance(1, in: 4), let result = try census(on: node) {
            return result.change
        }
        guard let time = time(on: node), let mark = try reader.timeMark() else { return nil }
        let (passed, day) = (time.earliest, LifecycleDay(milliseconds: oracle.dayMilliseconds))
        if let renewed = mark.renewed(passed: passed, latest: time.latest) {
            oracle.count(.renewedMark)
            return MarkTime(renewed).change
        }
        if try reader.lifecycleState().isPaused { return isDraining ? PauseLifecycle(false).change : nil }
        let name = random.pick(ControlledState.names)
        var due = process.scans.removeValue(forKey: name)
        if due == nil { due = try LifecycleScan.due(in: name, reader, passed: passed, day: day) }
        guard var scan = due, passed >= day.start(of: scan.place.startedMilliseconds) else { return nil }
        let found = try scan.step(
            reader, passed: passed, recordCountMax: random.pick([2, 8, 100]), costMax: random.next(in: 1...8))
        if !scan.isDone { process.scans[name] = scan }
        if node.number == 1, errorMilliseconds != 0 { oracle.count(.stepWithWrongClock) }
        let step = scan.request(found, passed: passed)
        if found.isEmpty { return scan.isDone || random.chance(1, in: 4) ? step.change : nil }
        guard !isDraining, random.chance(1, in: 2) else { return step.change }
        lateSteps.append(step)
        return random.chance(1, in: 3) ? step.change : nil
    }

    // MARK: The end

    /// Resumes lifecycle, and waits until all that expires within the next few days is gone.
    private func drainLifecycle() throws(InvariantViolation) {
        // One correct clock cannot outvote a wrong one.
        if simulation.healthyMembers.count(where: { simulation.newestConfiguration?.hasVoter($0.id) == true }) < 3 {
            setMinorityClock(yearsOff: 0)
        }
        isDraining = true
        defer { isDraining = false }
        let (time, deadline) = (oracle.time + 3 * oracle.dayMilliseconds, now + Self.drainMicroseconds)
        while true {
            var left = oracle.state.buckets.compactMap {
                ExpiryModel(bucket: $0, time: time, dayMilliseconds: oracle.dayMilliseconds, entryTimes: oracle.entryTimes)
                    .leftover
            }
            if let mark = oracle.state.mark, mark.distance(to: time).magnitude > TimeMark.periodMilliseconds {
                left.append("the time mark \(mark)")
            }
            guard let first = left.first else { return }
            try tally.ensure(
                .nothingExpiredStays, now < deadline, "\(first) is still there after \(Self.drainMicroseconds / 1_000_000) s")
            try simulation.run(for: 100_000)
        }
    }
}
