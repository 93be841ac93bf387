import BodyCore
import BodyIdentity
import BodyReplication
import InMemoryStorage
import KeyValueStore
import MetadataState
import NIOCore
import Raft
import ReplicaCore

/// Large bodies: their files on each node's disk, their way between the nodes, and what goes wrong with them.
final class SimulatedBodies: SimulatedFeature {
    var random: SeededRandom
    let times: BodyTimes
    /// When the newest message arrives, by sender and receiver, so that none overtakes another.
    var arrivals: [Link: UInt64] = [:]

    override init(_ simulation: Simulation) {
        random = SeededRandom(seed: simulation.settings.seed ^ 0x426f_6469_6573)
        times = BodyTimes(&random)
        super.init(simulation)
    }

    override var isEnabled: Bool { settings.hasBodies }
    override var stepKind: UInt64 { 10 }

    override func added(_ node: SimulatedNode) { node.bodyStartCount = random.next() >> 24 }

    override func begin() {
        if settings.faults.contains(.damagedBodies) { scheduleDamage() }
    }

    override func started(_ node: SimulatedNode, _ process: NodeProcess) {
        node.bodyStartCount += 1
        process.bodies = BodyProcess(times, firstNumber: random.next() >> 1)
    }

    override func ticked(_ node: SimulatedNode) throws(InvariantViolation) { try tickExchange(node) }

    /// The log has been applied: after that the ledger hears of it, and files go.
    override func applied(_ effects: ApplyEffects, _ node: SimulatedNode, _ process: NodeProcess) {
        process.bodies?.ledger.referenced(effects.referencedBodies, upTo: process.machine.appliedIndex)
        process.bodies?.ledger.released(effects.releasedBodies)
        guard !effects.releasedBodies.isEmpty else { return }
        simulation.schedule(.body(.delete(effects.releasedBodies)), on: node, after: simulation.diskDelay(node, 20...2_000))
    }

    override func membersChanged() throws(InvariantViolation) { try checkBodiesExist("the members are others") }

    override func heal() { arrivals = [:] }

    // MARK: Files

    /// The file is there, durably.
    func put(_ body: StoredBody, _ node: SimulatedNode) {
        node.bodies[body.id] = BodyFile(length: body.length)
        simulation.checker?.bodies.stored(body.id, on: node.number)
    }

    func delete(_ ids: [BodyID], _ node: SimulatedNode) throws(InvariantViolation) {
        for id in ids where node.bodies[id] != nil {
            if node.process?.machine.outside != nil, (try? node.reader.needsFile(of: id)) ?? true { continue }
            node.bodies[id] = nil
            if settings.hasRestores { tally.count(.restoredFilesStay) }
            try simulation.checker?.bodies.deleted(id, on: node.number)
        }
    }

    /// How long each is that the node's state names; nil for one that it does not name, or that is not local.
    func lengths(of ids: [BodyID], on node: SimulatedNode) throws(InvariantViolation) -> [UInt64?] {
        let snapshot = node.store.makeSnapshot()
        var lengths: [UInt64?] = []
        do throws(MetadataStoreFailure) {
            for id in ids {
                let reference = try StoredRecords.read(
                    snapshot, KeySchema.body(id), in: KeySchema.bodies, BodyReference.decode)
                lengths.append(reference?.isLocal == true ? reference?.length : nil)
            }
        } catch { throw InvariantViolation(.noInternalError, "node \(node.id) cannot read what it names: \(error)") }
        return lengths
    }

    /// All bodies that the node's state names.
    func references(on node: SimulatedNode) throws(InvariantViolation) -> [StoredBody] {
        var ids: [BodyID] = []
        do throws(KeyValueStoreError) {
            var cursor = try node.store.makeSnapshot().makeCursor(in: KeySchema.bodies, from: nil, to: nil, tier: .all)
            try cursor.seekToFirst()
            while cursor.isValid {
                if let id = cursor.withKey({ KeySchema.bodyID(in: $0) }) { ids.append(id) }
                try cursor.next()
            }
        } catch { throw InvariantViolation(.noInternalError, "node \(node.id) cannot read what it names: \(error)") }
        return zip(ids, try lengths(of: ids, on: node)).compactMap { id, length in length.map { StoredBody(id: id, length: $0) }
        }
    }

    func hasMovedOut(_ id: BodyID, on node: SimulatedNode) -> Bool { (try? node.reader.bodyReference(id))?.isLocal == false }

    func isLost(_ id: BodyID, on node: SimulatedNode) -> Bool { (try? node.reader.isLost(id)) == true }

    /// A client reads a body: what is not here is asked for at once.
    func readBody(_ body: StoredBody, _ node: SimulatedNode) {
        guard node.bodies[body.id]?.isDamaged ?? true, !hasMovedOut(body.id, on: node), !isLost(body.id, on: node) else {
            return
        }
        node.process?.bodies?.ledger.suspectLoss(of: body, isUrgent: true)
    }

    // MARK: Receptions

    func take(_ batch: BodyBatch, _ key: BodyReceiver.Key, _ node: SimulatedNode, _ process: NodeProcess) {
        let count = batch.bytes.readableBytes
        let clock = node.clockReading(at: now)
        let verdict = process.bodies?.receiver.take(
            byteCount: count, at: batch.offset, isLast: batch.isLast, of: batch.id, key, now: clock)
        carryOut(verdict, key, node, process)
        guard verdict == .taken || verdict == .opened(batch.id) else { return }
        process.bodies?.receptions[key]?.batches.append((UInt64(count), batch.isLast))
        startWriting(key, node, process)
    }

    func carryOut(_ verdict: BodyReceiver.Verdict?, _ key: BodyReceiver.Key, _ node: SimulatedNode, _ process: NodeProcess) {
        switch verdict {
        case .opened(let id):
            process.bodies?.receptions[key] = SimulatedReception()
            process.bodies?.ledger.receptionBegan(id)
        case .broken:
            process.bodies?.receptions[key]?.isCancelled = true
            startWriting(key, node, process)
        case .refused(let failure): _ = send(.failed(key.stream, failure), to: key.sender, from: node)
        case .taken, .ignored, nil: break
        }
    }

    private func startWriting(_ key: BodyReceiver.Key, _ node: SimulatedNode, _ process: NodeProcess) {
        guard let reception = process.bodies?.receptions[key], !reception.isWriting,
            reception.isCancelled || !reception.batches.isEmpty
        else { return }
        process.bodies?.receptions[key]?.isWriting = true
        simulation.schedule(.body(.receive(key)), on: node, after: simulation.diskDelay(node, 20...600))
    }

    func receiveNext(_ key: BodyReceiver.Key, _ node: SimulatedNode, _ process: NodeProcess) {
        guard var reception = process.bodies?.receptions[key] else { return }
        if node.isDiskFull { return endReception(key, .noSpace, node, process) }
        // A job that is publishing the body is not stopped by a cancellation.
        if reception.isCancelled, reception.batches.first?.isLast != true || random.chance(1, in: 2) {
            return endReception(key, .storage, node, process)
        }
        let (byteCount, isLast) = reception.batches.removeFirst()
        (reception.written, reception.isWriting) = (reception.written + byteCount, false)
        process.bodies?.receptions[key] = reception
        if isLast { return endReception(key, nil, node, process) }
        if process.bodies?.receiver.wrote(reception.written, key) == true {
            _ = send(.accepted(key.stream, byteCount: reception.written), to: key.sender, from: node)
        }
        startWriting(key, node, process)
    }

    private func endReception(_ key: BodyReceiver.Key, _ failure: BodyFailure?, _ node: SimulatedNode, _ process: NodeProcess) {
        guard let reception = process.bodies?.receptions.removeValue(forKey: key),
            let (id, failure) = process.bodies?.receiver.ended(key, failure)
        else { return }
        if failure == nil { put(StoredBody(id: id, length: reception.written), node) }
        process.bodies?.ledger.receptionEnded(id, isStored: failure == nil)
        _ = send(failure.map { .failed(key.stream, $0) } ?? .durable(key.stream), to: key.sender, from: node)
    }

    // MARK: Reads of peers

    func serve(_ message: BodyMessage, to peer: NodeID, _ node: SimulatedNode, _ process: NodeProcess) {
        guard case .read(let request, let id, let offset, let byteCount) = message else { return }
        guard let file = node.bodies[id], offset < file.length else {
            _ = send(.readFailed(request: request, .missing), to: peer, from: node)
            return
        }
        guard !file.isDamaged else {
            process.bodies?.ledger.suspect(id)
            _ = send(.readFailed(request: request, .damaged), to: peer, from: node)
            return
        }
        let count = min(UInt64(byteCount), file.length - offset)
        _ = send(
            .bytes(
                BodyBytes(
                    request: request, length: file.length, tableChecksum: 0, offset: offset, blockChecksums: [],
                    bytes: BodyMessage.content(byteCount: count))),
            to: peer, from: node)
    }

    // MARK: Checks

    /// A fault or a change of members has taken copies away.
    func checkBodiesExist(_ circumstance: String) throws(InvariantViolation) {
        guard settings.hasBodies, let checker = simulation.checker, !checker.bodies.isForced else { return }
        let members = simulation.newestConfiguration?.members ?? []
        let disks = members.compactMap { simulation.node($0) }.filter { $0.condition == .serves }
        for id in checker.bodies.named.keys.sorted() where !checker.bodies.lost.contains(id) {
            try ensure(
                .referencedBodiesStay, disks.contains(where: { $0.bodies[id].map { !$0.isDamaged } ?? false }),
                "\(circumstance), and no member has body \(id) any more")
        }
    }

    /// What a healed cluster has still to do about bodies; nil: nothing.
    var fileObstacle: String? {
        guard settings.hasBodies, let named = simulation.checker?.bodies.named else { return nil }
        for node in simulation.healthyMembers where node.profile.role == .member {
            guard let process = node.process else { return "node \(node.number) is down" }
            for case .uploads(let process, let stream) in clients.workload.clients where process == node.reference {
                return "upload \(stream) on node \(node.number) has no outcome"
            }
            if let lack = named.keys.filter({ node.bodies[$0] == nil && !isLost($0, on: node) }).min() {
                return "node \(node.number) lacks body \(lack)"
            }
            if let damaged = node.bodies.keys.filter({ node.bodies[$0]?.isDamaged == true && named[$0] != nil }).min() {
                return "body \(damaged) on node \(node.number) is damaged"
            }
            if let leak = node.bodies.keys.filter({ named[$0] == nil }).min() {
                return "node \(node.number) keeps body \(leak), which nothing names"
            }
            if let bodies = process.bodies, bodies.sender.outstandingByteCount + bodies.receiver.heldByteCount > 0 {
                return "node \(node.number) has not got all its credit back"
            }
            guard process.replica.local.bodies.isWhole else {
                return "node \(node.number) does not know that it has all bodies: \(process.replica.local.bodies)"
            }
        }
        return nil
    }

    // MARK: Damage

    private func scheduleDamage() { scheduleStep(after: UInt64(random.next(in: 100_000...1_500_000))) }

    /// Rot in one body, where the others can do without it: so many whole copies stay that a minority of them may be lost besides.
    override func step() {
        guard !isHealing else { return }
        scheduleDamage()
        guard let node = nodes.filter({ $0.condition == .serves }).randomElement(using: &random),
            simulation.faults.canLose(node),
            let id = node.bodies.keys.sorted().randomElement(using: &random),
            let voters = simulation.newestConfiguration?.voters
        else { return }
        let whole = voters.count { voter in
            guard let other = simulation.node(voter), other !== node, other.condition == .serves, !other.isWiped else {
                return false
            }
            return other.bodies[id].map { !$0.isDamaged } ?? false
        }
        guard whole > voters.count / 2, settings.happens(fault: simulation.faults.faultCount) else { return }
        node.bodies[id]?.isDamaged = true
        simulation.statistics.faultCount += 1
        simulation.noteFault("body \(id) rots on node \(node.number)")
    }

    /// Nobody knows of it yet, or it is not mended.
    func hasDamagedBody(_ node: SimulatedNode) -> Bool { node.bodies.values.contains { $0.isDamaged } }
}
