import BodyIdentity
import InMemoryStorage
import KeyValueStore
import MetadataState
import PromotionCore
import Raft
import RaftStorage
import ReplicaCore

/// The founder's start, and what it must keep and report: invariants 55 and 56.
extension PromotionDrill {
    private static var objects: [KeyedHistory.Object] {
        Workload.buckets.flatMap { bucket in Workload.keys(of: bucket).map { KeyedHistory.Object(bucket: bucket, key: $0) } }
    }

    func refound(_ node: SimulatedNode, _ succession: Succession) throws {
        var state = try applyTail(node, through: succession.fork.index)
        let tags = try ReferenceFeed.tags(of: Self.objects, in: node.store.makeSnapshot())
        let named = try old.bodies.references(on: node)
        let lacking = named.map(\.id).filter { node.bodies[$0] == nil }
        let gone = Set(lacking + named.map(\.id).filter { old.bodies.isLost($0, on: node) })
        let transaction = node.store.makeTransaction()
        try state.refound(succession, at: node.clock.wallMilliseconds(at: old.now), lacking: lacking, in: transaction)
        try node.store.commit(transaction, durability: .synced)
        guard let genesis = state.state.genesis, genesis.index > (old.checker?.views.map(\.memory.last).max() ?? .zero) else {
            throw InvariantViolation(
                .promotionsKeepWrites, "the new cluster repeats indexes of the old one, and so its version ids")
        }
        try checkLosses(on: node, gone.sorted())

        let successor = makeSuccessor(holding: tags)
        try successor.beginHistory(genesis, from: node.store.durableState())
        successor.checker?.bodies.inherit(named, lost: gone)
        successor.nodes[node.number - 1].store = InMemoryStore(checkpoint: node.store.durableState())
        move(node, to: successor, as: .ordinary)
        old.sites.note(.promoted)
    }

    /// A cluster whose machines have yet to arrive, and whose clients expect the objects as they were at the fork.
    private func makeSuccessor(holding tags: ReferenceFeed.Tags) -> Simulation {
        var settings = old.settings
        (settings.seed, settings.nodeCount, settings.faults) = (random.next(), 0, [])
        let successor = Simulation(settings)
        (successor.now, successor.isHealing) = (old.now, true)
        for node in old.nodes {
            let next = successor.addNode()
            (next.incarnation, next.profile, next.condition) = (node.incarnation, node.profile, .removed)
        }
        successor.clients.workload.setUpCount = Workload.setUpActionCount
        successor.clients.workload.operationCount = old.clients.workload.operationCount
        var values: [KeyedHistory.Object: UInt64] = [:]
        for (object, etag) in tags { values[object] = etag.map { Action.value($0) } }
        successor.clients.recordRestore(of: values, invoked: 0, isKnown: true)
        successor.clients.resumeClients()
        first.sites.successors.append(successor)
        return successor
    }

    // MARK: Entries

    /// The last entry that must not be lost, from the checker's record and the definition of a quorum.
    private func owedIndex(_ checker: InvariantChecker) -> LogIndex {
        let known = survivors.map { checker.view($0).highestCommit }.max() ?? .zero
        let others = old.sites.voters.count { !survivors.contains($0.id) }
        let isLossless = wasCalledLossless || others <= old.sites.voters.count / 2
        return isLossless ? max(known, checker.clients.acknowledgedIndex) : known
    }

    private func applyTail(_ node: SimulatedNode, through last: LogIndex) throws -> ReplicatedStateMachine {
        guard let checker = old.checker else { preconditionFailure("only a cluster is promoted") }
        let owed = owedIndex(checker)
        let log = try old.openLog(node).log
        var state = try old.loadMachine(node, ReplicaSettings())
        var kept = state.appliedIndex == owed ? state.digest : nil
        while state.appliedIndex < last {
            let (next, transaction) = (state.appliedIndex.next, node.store.makeTransaction())
            _ = try state.apply(try log.entries(from: next, through: next, byteCountMax: 1 << 20), in: transaction)
            try node.store.commit(transaction, durability: .buffered)
            if next == owed { kept = state.digest }
        }
        try old.tally.ensure(
            .promotionsKeepWrites, kept == checker.reference.digest(at: owed),
            "node \(node.id) founds a cluster from its log up to \(last), which lacks the committed entry \(owed)")
        if checker.clients.acknowledgedIndex > last { old.sites.note(.lostWrites) }
        return state
    }

    /// `rejoin` lists the changes after the last shared entry, so everything up to that one must have been kept.
    func checkLostChanges(of node: SimulatedNode, _ succession: Succession) throws(InvariantViolation) {
        guard let checker = old.checker else { return }
        try old.resume {
            let applied = try old.loadMachine(node, ReplicaSettings()).appliedIndex
            let shared = succession.lastSharedIndex(with: try old.openLog(node).recovered.stored(applied: applied))
            let digests = [node.id, succession.founder].map {
                checker.view($0).durable.digest(at: shared) ?? checker.committed.digest(at: shared)
            }
            try old.tally.ensure(
                .promotionsKeepWrites, shared <= succession.fork.index && digests[0] == digests[1],
                "node \(node.id) takes its entry \(shared) as kept, and the new cluster does not have it")
        }
    }

    // MARK: Bodies

    /// The product goes from the marks to the objects. This goes from the objects to the files.
    private func checkLosses(on node: SimulatedNode, _ lacking: [BodyID]) throws {
        let reader = node.reader
        let marked = Set(try reader.lostBodies(after: nil, countMax: .max).map(\.id))
        try ensure(
            .lossesAreReported, marked == Set(lacking), "\(lacking.count) bodies are gone, and \(marked.count) are marked")
        for id in lacking {
            let owners = try reader.objects(needing: [id])
            try old.tally.ensure(.lossesAreReported, !owners.isEmpty, "no object is reported for the lost body \(id)")
        }
        let reported = try reader.objects(needing: marked)
        for object in Self.objects {
            let key = Action.key(object.key)
            guard let bucket = try reader.bucket(named: object.bucket),
                let id = try reader.newest(of: key, in: bucket)?.record.bodyID
            else { continue }
            let isReported = reported.contains { $0.bucket == object.bucket && $0.key == key }
            try old.tally.ensure(
                .lossesAreReported, node.bodies[id] != nil || isReported, "\(object) has lost its body, and is not reported")
        }
        if !lacking.isEmpty { old.sites.note(.lostBodies) }
    }
}
