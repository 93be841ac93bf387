import BodyCore
import BodyIdentity
import KeyValueStore
import Maintenance
import MetadataState
import Raft
import ReplicaCore

/// Bodies in outside stores. Any node may act as the mover, on a stale state, while others do the same.
final class SimulatedOutside: SimulatedFeature {
    static let stores = ["near", "far"]

    let oracle: OutsideOracle
    var random: SeededRandom
    /// One request in so many meets each kind of fault.
    let faultInterval: Int
    let keepMilliseconds: UInt64
    let limit: DeletionLimit
    /// What a stale listing of each store shows.
    var earlier: [String: SimulatedBucket] = [:]
    /// It is over its quota, and refuses every put.
    var fullStore: String?
    /// States that were claimed once, and may be claimed again.
    var saved: [SimulatedReader] = []
    /// The names of the claims that operators have tried to take, each with its restore if it has one.
    var claims: [String: RestoreID?] = [:]

    override init(_ simulation: Simulation) {
        random = SeededRandom(seed: simulation.settings.seed ^ 0x4f_7574_7369_6465)
        oracle = OutsideOracle(tally: simulation.tally)
        faultInterval = random.pick([30, 200])
        keepMilliseconds = random.pick([0, 300])
        limit = DeletionLimit(floor: BodyCount(count: random.pick([3, 1000]), bytes: .max))
        super.init(simulation)
    }

    override var isEnabled: Bool { settings.hasOutside }

    override func begin() throws(InvariantViolation) { try simulation.resume(outsideTurn) }

    override func historyBegan() { simulation.checker?.outside = oracle }

    override func conclude() { simulation.statistics.outsideEvents = oracle.events }

    override func report() -> [String] { oracle.lines }

    // MARK: Writing

    private func outsideTurn() throws {
        simulation.after(isHealing ? 40...60 : 5...50) { try self.outsideTurn() }
        if isHealing { return try drainOutside() }
        guard clients.workload.isSetUp, let node = simulation.anyNode(), node.pausedUntil <= now else { return }
        let store = random.pick(SimulatedOutside.stores)
        guard node.process?.machine.outside?[store: store] != nil else {
            let id = OutsideID(high: random.next(), low: 0)
            return log(.register(store: store, id: id, lineage: id), on: node)
        }
        if random.chance(1, in: 8) { fullStore = random.chance(1, in: 4) ? store : nil }
        if random.chance(1, in: 40) { earlier[store] = oracle[store] }
        if random.chance(1, in: 16) { try stamp(store, on: node) }
        switch random.next(below: 16) {
        case 0..<4: writeOutside(to: store, on: node)
        case 4..<6:
            let place: BodyPlace = settings.hasBodies && random.chance(1, in: 2) ? .local : .store(store)
            let bucket = random.pick(Workload.buckets)
            let places: [BodyPlace] = [.local] + SimulatedOutside.stores.map { .store($0) }
            let source: BodyPlace? = random.chance(1, in: 4) ? random.pick(places) : nil
            log(.place(bucket: bucket, place, move: true, from: source), on: node)
        case 6..<12: try moveBodies(countMax: 3, on: node)
        case 12: try claimOrDrop(on: node)
        default: try collect(in: store, on: node)
        }
    }

    private func writeOutside(to store: String, on node: SimulatedNode) {
        simulation.tokenCount += 1
        let id = BodyID(origin: 0, sequence: simulation.tokenCount).bornOutside
        // A body that can move back must be small, because the nodes fetch it in tiny pieces.
        let unit = settings.hasBodies ? BodyTimes.pieceByteCount : OutsideSegments.contentByteCount
        let body = StoredBody(id: id, length: unit * UInt64(random.next(in: 1...3)))
        let object = KeyedHistory.Object(bucket: Workload.plainBucket, key: "outside\(random.next(below: 3))")
        let put = Action.put(object, value: id.sequence, condition: random.chance(1, in: 8) ? .absent : .none)
        let action: Action = random.chance(1, in: 8) ? .putMoving : put
        guard let payload = action.payload(number: id.sequence, body: body) else { return }
        makeCopy(of: body, in: store, forMove: false, on: node) { [self] _ in
            clients.propose(payload, on: node) { [self] result in
                if result == nil { log(.discard(id), on: node) }
                if result == .failure(.lapsedReservation) { oracle.count(.lapsed) }
            }
        }
    }

    private func makeCopy(
        of body: StoredBody, in store: String, forMove: Bool, on node: SimulatedNode, then: @escaping (OutsideCopy) -> Void
    ) {
        guard let lineage = node.process?.machine.outside?.lineage else { return }
        let nonce = random.next()
        func put(_ segment: UInt64, of copy: OutsideCopy) {
            guard segment < OutsideSegments(length: body.length).count else {
                // A writer may give up while its change is on its way, or long after it has taken effect.
                if !isHealing, random.chance(1, in: 4) {
                    simulation.after(random.pick([0...20, 0...1000]), on: node) {
                        self.abort(copy, putCount: segment, on: node)
                    }
                }
                return simulation.soon(on: node) { then(copy) }
            }
            if segment == 2 { log(.renew(copy), on: node) }
            putKey(copy.key(segment: segment), in: store, from: node) { isPut in
                if isPut { put(segment + 1, of: copy) } else { self.abort(copy, putCount: segment + 1, on: node) }
            }
        }
        log(.reserve(body.id, store: store, lineage: lineage, nonce: nonce, forMove: forMove), on: node) { birth in
            if let birth { put(0, of: OutsideCopy(store: store, lineage: lineage, nonce: nonce, body: body.id, birth: birth)) }
        }
    }

    /// Follows `OutsideWriter.abort`.
    private func abort(_ copy: OutsideCopy, putCount: UInt64, on node: SimulatedNode) {
        let keys = (0..<putCount).map { copy.key(segment: $0) }
        let deletion = OutsideSteps<Bool>.read { state throws(MetadataReadError) in
            let record = try state.copies(of: copy.body).first { $0.copy == copy }
            guard try state.outsideState()?.lineage == copy.lineage, let record, record.phase == .released, !record.isWhole
            else { return .done(false) }
            return .delete(keys) { _ in .done(true) }
        }
        log(.release([copy]), on: node) { [self] _ in
            try drive(deletion, in: copy.store, on: node) { if $0 == true { self.oracle.count(.aborted) } }
        }
    }

    // MARK: Moving

    func moveBodies(countMax: Int, on node: SimulatedNode) throws {
        let reader = node.reader
        for placement in try reader.placements() where placement.job != nil {
            log(.advanceJob(bucket: placement.bucket), on: node)
        }
        for move in try reader.moves(after: nil, countMax: .max).shuffled(using: &random).prefix(countMax) {
            let isWhole = try reader.bodyReference(move.body.id)?.copy.map {
                oracle.isWhole($0, length: move.body.length)
            }
            if isWhole ?? (node.bodies[move.body.id]?.isDamaged == false) { advance(MoveAttempt(move), on: node) }
        }
    }

    private func advance(_ attempt: MoveAttempt, on node: SimulatedNode) {
        func next(_ change: (inout MoveAttempt) -> Void) {
            var attempt = attempt
            change(&attempt)
            simulation.soon(on: node) { [attempt] in self.advance(attempt, on: node) }
        }
        let body = attempt.move.body
        switch attempt.step {
        case .copy where attempt.move.user != nil:
            simulation.tokenCount += 1
            let id = BodyID(origin: 0, sequence: simulation.tokenCount)
            if let store = attempt.move.target.store {
                let new = StoredBody(id: id.bornOutside, length: body.length)
                return makeCopy(of: new, in: store, forMove: false, on: node) { made in
                    next { $0.copied(to: made, as: BodyReceipt(new)) }
                }
            }
            let new = StoredBody(id: id, length: body.length)
            uploadFiles(of: new, from: node)
            simulation.after(4...30, on: node) { [self] in
                let holders: [UInt64] = reachableMembers(from: node).filter { $0.bodies[id] != nil }.map(\.id.rawValue)
                next { $0.copied(to: nil, as: BodyReceipt(new, holders: holders)) }
            }
        case .replace(let request):
            clients.propose(.change(request.change), on: node) { [self] result in
                if result == nil, request.new.id.isBornOutside { log(.discard(request.new.id), on: node) }
            }
        case .copy:
            if let store = attempt.move.target.store {
                return makeCopy(of: body, in: store, forMove: true, on: node) { made in next { $0.copied(to: made) } }
            }
            uploadFiles(of: body, from: node)
            next { $0.copied(to: nil) }
        case .readBack(let copy): if oracle.isWhole(copy, length: body.length) { next { $0.verified() } }
        case .propose(let change): log(change, on: node) { reply in if let reply { next { $0.applied(reply: reply) } } }
        case .confirm(let index):
            simulation.after(1...30, on: node) { [self] in
                let keepers = reachableMembers(from: node).filter {
                    $0.bodies[body.id] != nil && $0.process?.machine.applied.index ?? 0 >= index
                }
                oracle.keepers[index] = keepers.map(\.number)
                // They may be too few, which the log must notice.
                next { $0.confirmed(by: keepers.map(\.id.rawValue)) }
            }
        case .done, .overtaken: break
        }
    }

    private func reachableMembers(from node: SimulatedNode) -> [SimulatedNode] {
        let members = node.process?.replica.local.core.configuration.members ?? []
        return members.compactMap { simulation.node($0) }.filter {
            !$0.isWiped && ($0 === node || simulation.canTalk(node, $0))
        }
    }

    /// The upload may reach any of the members, or none. Only the confirmation counts.
    private func uploadFiles(of body: StoredBody, from node: SimulatedNode) {
        for member in reachableMembers(from: node) where !member.isDiskFull && (isHealing || random.chance(3, in: 4)) {
            member.process?.bodies?.ledger.receptionBegan(body.id)
            simulation.after(0...3, on: member) {
                self.simulation.bodies.put(body, member)
                member.process?.bodies?.ledger.receptionEnded(body.id, isStored: true)
            }
        }
    }
}
