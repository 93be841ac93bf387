import BodyIdentity
import InMemoryStorage
import KeyValueStore
import MetadataState
import Raft
import ReplicaCore

/// Operators keep snapshot files, and restore one now and then through some node.
///
/// ```
///   begin ─► the file goes to members ─► who holds it, and deletes nothing? ─► replace
///     └────────────────────────────────────────────────────────────────────► cancel, as often as it takes ─► discard the file
/// ```
final class SimulatedRestores: SimulatedFeature {
    static let backupCountMax = 4
    static let openCountMax = 2

    private var backups: [SimulatedBackup] = []
    /// By number.
    var open: [UInt64: SimulatedRestore] = [:]
    /// By the token of the proposal.
    var calls: [UInt64: RestoreCall] = [:]
    /// What is in the files of all that were begun.
    var contents: [BodyID: InMemoryStore.Checkpoint] = [:]
    private var backupCount: UInt64 = 0
    private var count: UInt64 = 0
    var random: SeededRandom

    override init(_ simulation: Simulation) {
        random = SeededRandom(seed: simulation.settings.seed ^ 0x5265_7374_6f72_6573)
        super.init(simulation)
    }

    override var isEnabled: Bool { settings.hasRestores }

    override func begin() { scheduleRestoreTurn() }

    /// The log releases a file when every member has its state.
    override func applied(_ effects: ApplyEffects, _ node: SimulatedNode, _ process: NodeProcess) throws(InvariantViolation) {
        try simulation.bodies.delete(effects.releasedBodies, node)
    }

    private func scheduleRestoreTurn() {
        simulation.schedule(.restore(.keepOrRestore), after: UInt64(random.next(in: 100_000...600_000)))
    }

    func perform(_ turn: RestoreTurn) throws(InvariantViolation) {
        switch turn {
        case .keepOrRestore: try keepOrRestore()
        case .spread(let number): try spread(number)
        case .look(let number): look(number)
        case .discard(let file, let number):
            let node = nodes[number - 1]
            if let process = node.process { try discard(file, node, process) }
        case .goOn(let number): goOn(number)
        }
    }

    /// What restores have still to do before the cluster is calm; nil: nothing.
    override func obstacle(leader: SimulatedNode) -> String? {
        // Whose disk is another one, or was removed, has no say any more.
        let members = simulation.healthyMembers.map(\.number)
        let open = open.values.filter { members.contains($0.coordinator.node) }
        if let number = open.map(\.number).min() {
            return "restore \(number) has not ended"
        }
        guard let restore = leader.process?.replica.local.restore else { return nil }
        if let preparation = restore.preparation {
            return "restore \(preparation.restore) is being prepared, and nobody goes on with it"
        }
        return restore.unsettled.first.map { "the restore at \($0.index) is not settled" }
    }

    private func keepOrRestore() throws(InvariantViolation) {
        guard !isHealing else { return }
        scheduleRestoreTurn()
        let candidates = nodes.filter { $0.isUp && $0.cluster != nil && $0.pausedUntil <= now }
        guard clients.workload.isSetUp, simulation.checker != nil, let node = candidates.randomElement(using: &random) else {
            return
        }
        if backups.isEmpty || random.chance(1, in: 3) { return try keepBackup(of: node) }
        // Now and then two at once, of which one is refused.
        let count = open.count
        guard count == 0 || count < SimulatedRestores.openCountMax && random.chance(1, in: 4) else { return }
        begin(random.pick(backups), node)
    }

    // MARK: Snapshot files

    private func keepBackup(of node: SimulatedNode) throws(InvariantViolation) {
        guard let machine = node.process?.machine, machine.state.genesis != nil, node.process?.pipeline.isBlocked == false
        else {
            return
        }
        backupCount += 1
        let name = "backup \(backupCount)"
        do {
            try node.store.createCheckpoint(at: name)
            guard let checkpoint = node.store.checkpoint(at: name), let values = try values(in: node.reader) else { return }
            var backup = SimulatedBackup(
                checkpoint: checkpoint, index: LogIndex(machine.applied.index), digest: machine.digest, values: values)
            if backupCount.isMultiple(of: 2) { try moveAhead(&backup, at: machine.state.version) }
            if backups.count == SimulatedRestores.backupCountMax { backups.removeFirst() }
            backups.append(backup)
            if settings.hasOutside, simulation.outside.random.chance(2, in: 3) {
                try simulation.outside.claim(node.reader, on: node)
            }
        } catch { throw InvariantViolation(.equalStates, "the state of node \(node.id) cannot be kept: \(error)") }
    }

    /// Makes it the backup of a sibling that has gone on in a lineage of its own, far beyond this cluster's log.
    private func moveAhead(_ backup: inout SimulatedBackup, at version: ClusterVersion) throws {
        let store = InMemoryStore(checkpoint: backup.checkpoint)
        let lineage = OutsideID(high: 0x7369_626c_696e_67, low: backupCount)
        try StateAmendment.apply([.branch(lineage, committed: backup.index.rawValue, version: version)], to: store)
        var machine = try MetadataStateMachine(loading: store.makeSnapshot())
        let transaction = store.makeTransaction()
        machine.skip(to: machine.appliedIndex + backupCount << 20)
        machine.finishBatch(in: transaction)
        try store.commit(transaction, durability: .synced)
        try store.createCheckpoint(at: "ahead")
        guard let checkpoint = store.checkpoint(at: "ahead") else { preconditionFailure("a checkpoint has vanished") }
        (backup.checkpoint, backup.index, backup.digest) = (checkpoint, LogIndex(machine.appliedIndex), machine.digest)
    }

    /// What clients would read; nil: not all is there yet that they count on.
    func values(in reader: SimulatedReader) throws -> [KeyedHistory.Object: UInt64]? {
        var values: [KeyedHistory.Object: UInt64] = [:]
        for name in Workload.buckets {
            guard let bucket = try reader.bucket(named: name),
                name != Workload.versionedBucket || bucket.versioning == .enabled
            else { return nil }
            for key in Workload.keys(of: name) {
                guard let record = try reader.newest(of: Action.key(key), in: bucket)?.record,
                    !record.flags.contains(.isDeleteMarker)
                else { continue }
                values[KeyedHistory.Object(bucket: name, key: key)] = Action.value(record.etag)
            }
        }
        return values
    }

    // MARK: Steps

    private func begin(_ backup: SimulatedBackup, _ node: SimulatedNode) {
        guard let core = node.process?.replica.local.core else { return }
        count += 1
        simulation.statistics.restoreCount += 1
        let number = count
        let file = StoredBody(
            id: BodyID(origin: 0x7265_7374_6f72, sequence: number), length: UInt64(random.next(in: 1...1_000)))
        open[number] = SimulatedRestore(
            number: number, coordinator: node.reference, backup: backup, file: file,
            attempt: RestoreAttempt(RestoreID(high: random.next(), low: number), in: core.configuration))
        contents[file.id] = backup.checkpoint
        simulation.checker?.reference.keep(file.id, backup.checkpoint)
        simulation.noteFault("restore \(number) of the state at \(backup.index) begins at node \(node.number)")
        goOn(number)
    }

    private func goOn(_ number: UInt64) {
        guard let restore = open[number] else { return }
        switch restore.attempt.step {
        case .propose(.replace(var replacement)):
            // Now and then one that the log must refuse.
            if random.chance(1, in: 8) { replacement.holders = [Array(replacement.holders[0].prefix(1))] }
            propose(.replace(replacement), restore)
        case .propose(let step): propose(step, restore)
        case .prepare: simulation.schedule(.restore(.spread(number)), after: UInt64(random.next(in: 2_000...200_000)))
        case .discard(let ids):
            for (node, id) in reach(of: restore).flatMap({ node in ids.map { (node, $0) } }) {
                // The word may be given to the next process, which has to apply the log again.
                simulation.schedule(
                    .restore(.discard(id, node: node.number)),
                    after: UInt64(random.next(in: 1_000...random.pick([50_000, 1_000_000]))))
            }
            open[number] = nil
        case nil: open[number] = nil
        }
    }

    /// - Precondition: its coordinator is there.
    private func propose(_ step: RestoreStep, _ restore: SimulatedRestore, isInterference: Bool = false) {
        let node = nodes[restore.coordinator.node - 1]
        simulation.tokenCount += 1
        calls[simulation.tokenCount] = RestoreCall(restore: restore, step: step, invoked: now, isInterference: isInterference)
        let deadline = node.clockReading(at: now).adding(
            milliseconds: UInt64(random.pick([300, 2_000, 10_000])))
        let proposal = Proposal(
            token: RequestToken(simulation.tokenCount), kind: .restore, operation: step.encoded(), deadline: deadline)
        simulation.schedule(.replica(.propose(proposal)), on: node, after: UInt64(random.next(in: 20...200)))
    }

    /// Members that the coordinator can talk to, itself among them.
    private func reach(of restore: SimulatedRestore) -> [SimulatedNode] {
        let node = nodes[restore.coordinator.node - 1]
        return restore.attempt.members.compactMap { simulation.node($0) }.filter { $0 === node || simulation.canTalk(node, $0) }
    }

    private func spread(_ number: UInt64) throws(InvariantViolation) {
        guard let restore = open[number] else { return }
        let node = nodes[restore.coordinator.node - 1]
        if !isHealing, random.chance(1, in: 12) {
            return try simulation.crash(node, losing: .kill, reason: "killed while it restores")
        }
        if random.chance(1, in: 10) { return fail(number) }
        if try simulation.controls.findsLockConflict(with: restore.backup, on: node) { return fail(number) }
        guard settings.hasOutside else { return sendFile(number) }
        try simulation.resume { try prove(restore, on: node) }
    }

    func sendFile(_ number: UInt64) {
        guard let restore = open[number] else { return }
        var takers = reach(of: restore).shuffled(using: &random)
        switch random.next(below: 4) {
        case 0: takers = Array(takers.prefix(random.next(in: 0...takers.count)))
        case 1, 2: takers = Array(takers.prefix(restore.attempt.members.count / 2 + 1))
        default: break
        }
        open[number]?.attempt.sent = [restore.file.id]
        for taker in takers {
            simulation.schedule(.restore(.take(restore.file)), on: taker, after: UInt64(random.next(in: 1_000...50_000)))
        }
        simulation.schedule(.restore(.look(number)), after: UInt64(random.next(in: 60_000...300_000)))
    }

    func fail(_ number: UInt64) {
        open[number]?.attempt.failed()
        goOn(number)
    }

    /// Members say what they have only while they delete nothing.
    private func look(_ number: UInt64) {
        guard var restore = open[number] else { return }
        let answers = reach(of: restore).filter { $0.process?.machine.restore.preparation?.restore == restore.attempt.id }
            .map { (node: $0.id, holds: [$0.bodies[restore.file.id] != nil]) }
        open[number]?.lookCount += 1
        guard restore.attempt.heard(answers, about: [restore.file.id]).isEmpty else {
            guard restore.lookCount < 4 else { return fail(number) }
            return simulation.schedule(.restore(.look(number)), after: UInt64(random.next(in: 20_000...200_000)))
        }
        restore.attempt.prepared(
            restore.file, snapshot: UInt128(number), index: restore.backup.index, digest: restore.backup.digest)
        open[number] = restore
        // Which of the two comes first in the log is not known.
        if random.chance(1, in: 8) { propose(.cancel(restore.attempt.id), restore, isInterference: true) }
        goOn(number)
    }

    // MARK: Outcomes

    func completed(_ call: RestoreCall, _ outcome: ProposalOutcome) throws(InvariantViolation) {
        var replaced: RestoreID?
        if case .replace(let replacement) = call.step { replaced = replacement.restore }
        try simulation.checker?.answered(outcome, replacing: replaced, at: now)
        let number = call.restore.number
        guard !call.isInterference, open[number] != nil else { return }
        open[number]?.attempt.proposed(outcome)
        switch (call.step, outcome) {
        case (.replace, .committed(_, .change(.success))):
            simulation.statistics.restoredCount += 1
            if case .committed(let index, _) = outcome, simulation.checker?.reference.shift.start == index {
                simulation.statistics.shiftCount += 1
            }
            simulation.noteFault("restore \(number) is in effect")
            record(call, isKnown: true)
        case (.replace, .committed): simulation.statistics.refusedRestoreCount += 1
        case (.replace, .unknown): record(call, isKnown: false)
        default: break
        }
        guard open[number]?.attempt.step != .propose(call.step) else {
            return simulation.schedule(.restore(.goOn(number)), after: UInt64(random.next(in: 50_000...200_000)))
        }
        goOn(number)
    }

    /// At the end: of these nobody will ever know.
    override func checkEnd() {
        for (_, call) in calls.sorted(by: { $0.key < $1.key }) {
            if case .replace = call.step { record(call, isKnown: false) }
        }
    }

    /// A process is gone, and with it what it restored.
    override func stopped(_ node: SimulatedNode) {
        func isLost(_ restore: SimulatedRestore) -> Bool {
            restore.coordinator.node == node.number && restore.coordinator.life < node.life
        }
        for token in calls.filter({ isLost($0.value.restore) }).keys.sorted() {
            guard let call = calls.removeValue(forKey: token) else { continue }
            if case .replace = call.step { record(call, isKnown: false) }
        }
        open = open.filter { !isLost($0.value) }
    }

    // MARK: The history

    private func record(_ call: RestoreCall, isKnown: Bool) {
        clients.recordRestore(of: call.restore.backup.values, invoked: call.invoked, isKnown: isKnown)
    }
}
