import BodyIdentity
import InMemoryStorage
import KeyValueStore
import MetadataState
import Raft
import ReplicaCore

/// The applier at an entry that replaces the state, as the server's: it gets the file, however long that takes, makes a store of it, and lets
/// that one take the place of its own. Entries that come meanwhile wait.
extension SimulatedRestores {
    func perform(_ work: RestoreWork, _ node: SimulatedNode, _ process: NodeProcess) throws(InvariantViolation) {
        switch work {
        case .take(let file):
            guard !node.isDiskFull else { return }
            simulation.bodies.put(file, node)
        case .fetch: try fetchFile(node, process)
        case .replaceState: try replaceMetadata(node, process)
        }
    }

    // MARK: The applier

    func reach(
        _ replacement: StateReplacement, _ entry: Entry, _ node: SimulatedNode, _ process: NodeProcess
    ) throws(InvariantViolation) {
        process.isApplying = true
        if node.bodies[replacement.file.id] == nil { return try waitForFile(replacement, entry, node) }
        makeStore(node)
    }

    private func makeStore(_ node: SimulatedNode) {
        let delay = UInt64(random.next(in: 500...20_000)) * node.applierSlowness
        simulation.schedule(.restore(.replaceState), on: node, after: delay)
    }

    private func waitForFile(
        _ replacement: StateReplacement, _ entry: Entry, _ node: SimulatedNode
    ) throws(InvariantViolation) {
        try checkFileExists(replacement, entry, node)
        simulation.schedule(.restore(.fetch), on: node, after: UInt64(random.pick([1_000, 20_000, 100_000])))
    }

    /// Once it is gone everywhere it never comes again.
    private func checkFileExists(
        _ replacement: StateReplacement, _ entry: Entry, _ node: SimulatedNode
    ) throws(InvariantViolation) {
        guard let checker = simulation.checker, !checker.bodies.isForced, !node.isWiped,
            let members = simulation.newestConfiguration?.members, members.contains(node.id)
        else { return }
        tally.count(.restoredFilesStay)
        guard !nodes.contains(where: { $0.condition == .serves && $0.bodies[replacement.file.id] != nil }) else { return }
        throw InvariantViolation(
            .restoredFilesStay,
            "node \(node.id) needs file \(replacement.file.id) to apply \(entry.index), and no disk has it any more")
    }

    private func fetchFile(_ node: SimulatedNode, _ process: NodeProcess) throws(InvariantViolation) {
        guard process.isApplying, case .replacement(let replacement, let entry)? = try simulation.nextStep(node, process) else {
            return
        }
        let members = process.replica.local.core.configuration.members
        let isFound = nodes.contains { other in
            other.bodies[replacement.file.id] != nil
                && (other === node || members.contains(other.id) && simulation.canTalk(node, other))
        }
        guard isFound else { return try waitForFile(replacement, entry, node) }
        // It is no copy that others could count on: it goes as soon as the store is made.
        makeStore(node)
    }

    private func replaceMetadata(_ node: SimulatedNode, _ process: NodeProcess) throws(InvariantViolation) {
        guard process.isApplying, case .replacement(let replacement, let entry)? = try simulation.nextStep(node, process),
            let checkpoint = contents[replacement.file.id]
        else { preconditionFailure("a store was made of a file that nobody asked for") }
        let store = InMemoryStore(checkpoint: checkpoint)
        var machine = process.machine
        let report: ApplyReport
        do {
            report = try machine.replaceMetadata(
                with: store, keeping: node.store.makeSnapshot(), at: entry, tombstoneCountMax: 1)
        } catch { throw InvariantViolation(.noInternalError, "node \(node.id) cannot restore at \(entry.index): \(error)") }
        let dice = isHealing ? 2 : random.next(below: 24)
        let reason = "the machine stops while its state is replaced"
        // Before the pointer is written the state is the old one, and the entry will be applied again.
        if dice == 0 { return try simulation.crash(node, losing: .power, reason: reason) }
        node.store = store
        process.machine = machine
        process.isApplying = false
        process.applyQueue.removeFirst()
        simulation.statistics.replacementCount += 1
        if dice == 1 { return try simulation.crash(node, losing: .power, reason: reason) }
        try simulation.checker?.applied(machine.appliedIndex, digest: machine.digest, on: node.id)
        try simulation.checkFeed(node, process)
        simulation.scheduleApply(node, process)
        process.pipeline.applied(upTo: report.index)
        try simulation.feed(.applied(report), to: node)
    }

    // MARK: Files

    /// As the server's keeper does it: while a restore is prepared nothing is deleted, and nothing that one needs.
    func discard(
        _ file: BodyID, _ node: SimulatedNode, _ process: NodeProcess
    ) throws(InvariantViolation) {
        let restore = process.machine.restore
        guard restore.preparation == nil, !restore.unsettled.contains(where: { $0.file.id == file }) else { return }
        try simulation.bodies.delete([file], node)
    }
}
