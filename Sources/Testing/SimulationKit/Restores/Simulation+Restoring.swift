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
extension Simulation {
    func scheduleRestoreTurn() {
        schedule(.restore(.keepOrRestore), after: UInt64(restoreRandom.next(in: 100_000...600_000)))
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
    func restoreObstacle(_ leader: SimulatedNode) -> String? {
        guard settings.hasRestores else { return nil }
        // Whose disk is another one, or was removed, has no say any more.
        let members = healthyMembers.map(\.number)
        let open = restores.open.values.filter { members.contains($0.coordinator.node) }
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
        guard workload.isSetUp, checker != nil, let node = candidates.randomElement(using: &restoreRandom) else { return }
        if restores.backups.isEmpty || restoreRandom.chance(1, in: 3) { return try keepBackup(of: node) }
        // Now and then two at once, of which one is refused.
        let count = restores.open.count
        guard count == 0 || count < SimulatedRestores.openCountMax && restoreRandom.chance(1, in: 4) else { return }
        begin(restoreRandom.pick(restores.backups), node)
    }

    // MARK: Snapshot files

    private func keepBackup(of node: SimulatedNode) throws(InvariantViolation) {
        guard let machine = node.process?.machine, machine.state.genesis != nil, node.process?.pipeline.isBlocked == false
        else {
            return
        }
        restores.backupCount += 1
        let name = "backup \(restores.backupCount)"
        do {
            try node.store.createCheckpoint(at: name)
            guard let checkpoint = node.store.checkpoint(at: name), let values = try values(in: node.reader) else { return }
            let backup = SimulatedBackup(
                checkpoint: checkpoint, index: machine.appliedIndex, digest: machine.digest, values: values)
            if restores.backups.count == SimulatedRestores.backupCountMax { restores.backups.removeFirst() }
            restores.backups.append(backup)
            if settings.hasOutside, outside.random.chance(2, in: 3) { try claim(node.reader, on: node) }
        } catch { throw InvariantViolation(.equalStates, "the state of node \(node.id) cannot be kept: \(error)") }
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
        restores.count += 1
        statistics.restoreCount += 1
        let number = restores.count
        let file = StoredBody(
            id: BodyID(origin: 0x7265_7374_6f72, sequence: number), length: UInt64(restoreRandom.next(in: 1...1_000)))
        restores.open[number] = SimulatedRestore(
            number: number, coordinator: node.reference, backup: backup, file: file,
            attempt: RestoreAttempt(RestoreID(high: restoreRandom.next(), low: number), in: core.configuration))
        restores.contents[file.id] = backup.checkpoint
        checker?.reference.keep(file.id, backup.checkpoint)
        noteFault("restore \(number) of the state at \(backup.index) begins at node \(node.number)")
        goOn(number)
    }

    private func goOn(_ number: UInt64) {
        guard let restore = restores.open[number] else { return }
        switch restore.attempt.step {
        case .propose(.replace(var replacement)):
            // Now and then one that the log must refuse.
            if restoreRandom.chance(1, in: 8) { replacement.holders = [Array(replacement.holders[0].prefix(1))] }
            propose(.replace(replacement), restore)
        case .propose(let step): propose(step, restore)
        case .prepare: schedule(.restore(.spread(number)), after: UInt64(restoreRandom.next(in: 2_000...200_000)))
        case .discard(let ids):
            for (node, id) in reach(of: restore).flatMap({ node in ids.map { (node, $0) } }) {
                // The word may be given to the next process, which has to apply the log again.
                schedule(
                    .restore(.discard(id, node: node.number)),
                    after: UInt64(restoreRandom.next(in: 1_000...restoreRandom.pick([50_000, 1_000_000]))))
            }
            restores.open[number] = nil
        case nil: restores.open[number] = nil
        }
    }

    /// - Precondition: its coordinator is there.
    private func propose(_ step: RestoreStep, _ restore: SimulatedRestore, isInterference: Bool = false) {
        let node = nodes[restore.coordinator.node - 1]
        tokenCount += 1
        restores.calls[tokenCount] = RestoreCall(restore: restore, step: step, invoked: now, isInterference: isInterference)
        let deadline = node.clockReading(at: now).adding(
            milliseconds: UInt64(restoreRandom.pick([300, 2_000, 10_000])))
        let proposal = Proposal(token: RequestToken(tokenCount), kind: .restore, operation: step.encoded(), deadline: deadline)
        schedule(.replica(.propose(proposal)), on: node, after: UInt64(restoreRandom.next(in: 20...200)))
    }

    /// Members that the coordinator can talk to, itself among them.
    private func reach(of restore: SimulatedRestore) -> [SimulatedNode] {
        let node = nodes[restore.coordinator.node - 1]
        return restore.attempt.members.compactMap { self.node($0) }.filter { $0 === node || canTalk(node, $0) }
    }

    private func spread(_ number: UInt64) throws(InvariantViolation) {
        guard let restore = restores.open[number] else { return }
        let node = nodes[restore.coordinator.node - 1]
        if !isHealing, restoreRandom.chance(1, in: 12) {
            return try crash(node, losing: .kill, reason: "killed while it restores")
        }
        if restoreRandom.chance(1, in: 10) { return fail(number) }
        if try findsLockConflict(with: restore.backup, on: node) { return fail(number) }
        guard settings.hasOutside else { return sendFile(number) }
        try resume { try prove(restore, on: node) }
    }

    func sendFile(_ number: UInt64) {
        guard let restore = restores.open[number] else { return }
        var takers = reach(of: restore).shuffled(using: &restoreRandom)
        switch restoreRandom.next(below: 4) {
        case 0: takers = Array(takers.prefix(restoreRandom.next(in: 0...takers.count)))
        case 1, 2: takers = Array(takers.prefix(restore.attempt.members.count / 2 + 1))
        default: break
        }
        restores.open[number]?.attempt.sent = [restore.file.id]
        for taker in takers {
            schedule(.restore(.take(restore.file)), on: taker, after: UInt64(restoreRandom.next(in: 1_000...50_000)))
        }
        schedule(.restore(.look(number)), after: UInt64(restoreRandom.next(in: 60_000...300_000)))
    }

    func fail(_ number: UInt64) {
        restores.open[number]?.attempt.failed()
        goOn(number)
    }

    /// Members say what they have only while they delete nothing.
    private func look(_ number: UInt64) {
        guard var restore = restores.open[number] else { return }
        let answers = reach(of: restore).filter { $0.process?.machine.restore.preparation?.restore == restore.attempt.id }
            .map { (node: $0.id, holds: [$0.bodies[restore.file.id] != nil]) }
        restores.open[number]?.lookCount += 1
        guard restore.attempt.heard(answers, about: [restore.file.id]).isEmpty else {
            guard restore.lookCount < 4 else { return fail(number) }
            return schedule(.restore(.look(number)), after: UInt64(restoreRandom.next(in: 20_000...200_000)))
        }
        restore.attempt.prepared(
            restore.file, snapshot: UInt128(number), index: restore.backup.index, digest: restore.backup.digest)
        restores.open[number] = restore
        // Which of the two comes first in the log is not known.
        if restoreRandom.chance(1, in: 8) { propose(.cancel(restore.attempt.id), restore, isInterference: true) }
        goOn(number)
    }

    // MARK: Outcomes

    func completed(_ call: RestoreCall, _ outcome: ProposalOutcome) throws(InvariantViolation) {
        var replaced: RestoreID?
        if case .replace(let replacement) = call.step { replaced = replacement.restore }
        try checker?.answered(outcome, replacing: replaced, at: now)
        let number = call.restore.number
        guard !call.isInterference, restores.open[number] != nil else { return }
        restores.open[number]?.attempt.proposed(outcome)
        switch (call.step, outcome) {
        case (.replace, .committed(_, .change(.success))):
            statistics.restoredCount += 1
            noteFault("restore \(number) is in effect")
            record(call, isKnown: true)
        case (.replace, .committed): statistics.refusedRestoreCount += 1
        case (.replace, .unknown): record(call, isKnown: false)
        default: break
        }
        guard restores.open[number]?.attempt.step != .propose(call.step) else {
            return schedule(.restore(.goOn(number)), after: UInt64(restoreRandom.next(in: 50_000...200_000)))
        }
        goOn(number)
    }

    /// At the end: of these nobody will ever know.
    func recordOpenRestores() {
        for (_, call) in restores.calls.sorted(by: { $0.key < $1.key }) {
            if case .replace = call.step { record(call, isKnown: false) }
        }
    }

    /// A process is gone, and with it what it restored.
    func loseRestores(on node: SimulatedNode) {
        func isLost(_ restore: SimulatedRestore) -> Bool {
            restore.coordinator.node == node.number && restore.coordinator.life < node.life
        }
        for token in restores.calls.filter({ isLost($0.value.restore) }).keys.sorted() {
            guard let call = restores.calls.removeValue(forKey: token) else { continue }
            if case .replace = call.step { record(call, isKnown: false) }
        }
        restores.open = restores.open.filter { !isLost($0.value) }
    }

    // MARK: The history

    private func record(_ call: RestoreCall, isKnown: Bool) {
        recordRestore(of: call.restore.backup.values, invoked: call.invoked, isKnown: isKnown)
    }

    /// For each key a restore is one write: of the value in the file, or of nothing.
    func recordRestore(of values: [KeyedHistory.Object: UInt64], invoked: UInt64, isKnown: Bool) {
        // No client's.
        let client = -1
        for bucket in Workload.buckets {
            for key in Workload.keys(of: bucket) {
                let object = KeyedHistory.Object(bucket: bucket, key: key)
                let operation = HistoryOperation<RegisterModel>(
                    client: client, call: .restore(values[object]), invoked: invoked, reply: isKnown ? .done : nil, at: now
                )
                workload.objects.add(operation, on: object)
            }
        }
        let small = Workload.keys(of: Workload.smallBucket).sorted().compactMap { key in
            values[KeyedHistory.Object(bucket: Workload.smallBucket, key: key)].map { BucketModel.Object(key: key, value: $0) }
        }
        workload.small.append(
            HistoryOperation(
                client: client, call: .restore(small), invoked: invoked, reply: isKnown ? .done : nil, at: now))
    }
}
