import KeyValueStore
import MetadataState
import Raft
import ReplicaCore

/// Leases, locks, external bodies, request ids and sessions.
final class SimulatedCoordination: SimulatedFeature {
    private static let drainMicroseconds: UInt64 = 30_000_000

    let oracle: CoordinationOracle
    /// The attempt that the client of each open request waits for.
    private var attempts: [IdempotencyToken: UInt64] = [:]
    /// The slots of a session that have no open call.
    private var freeSlots: [UInt64] = []
    private var ticket: UInt64 = 0

    override init(_ simulation: Simulation) {
        oracle = CoordinationOracle(tally: simulation.tally)
        super.init(simulation)
    }

    override var isEnabled: Bool { settings.hasCoordination }
    override var replacesCalm: Bool { true }

    override func begin() { step() }

    override func started(_ node: SimulatedNode, _ process: NodeProcess) { awaitCharge(node) }

    override func historyBegan() { simulation.checker?.coordination = oracle }

    override func timeAdvanced(to now: UInt64) { oracle.now = now }

    override func conclude() { simulation.statistics.coordinationEvents = oracle.events }

    // MARK: Clients

    override func step() {
        guard !isHealing else { return }
        simulation.after(5...50) { self.step() }
        guard clients.workload.isSetUp else { return }
        switch simulation.taskRandom.next(below: 12) {
        case 0: beginHolder()
        case 1: collectReleased()
        default:
            var workload = CoordinationWorkload(oracle.state, now: now, random: simulation.taskRandom.fork())
            submit(workload.draw())
        }
    }

    private func collectReleased() {
        guard let node = simulation.anyNode() else { return }
        let name = simulation.taskRandom.pick(CoordinatedState.names)
        clients.awaitRead(on: node) { [self] reader in
            let account = CoordinatedState.owner.canonicalID
            let bodies = try reader.releasedBodies(of: name, account: account, after: 0, countMax: isHealing ? 100 : 4).bodies
            // Some answers are lost, and some bodies are left for later.
            let handled = bodies.filter { _ in isHealing || simulation.taskRandom.chance(2, in: 3) }
            if handled.isEmpty { return }
            for body in handled { oracle.delivered(body) }
            let request = AcknowledgeReleased(bucket: Action.reference(name), ids: handled.map(\.id))
            simulation.soon(on: node) { self.clients.propose(.change(request.change), on: node) { _ in } }
        }
    }

    // MARK: Requests with ids or in sessions

    /// Makes a write as an impatient client does, at one node after another. - Parameter then: called if it learns of success.
    func submit(_ payload: MetadataOperation.Payload, then: @escaping (MetadataReply) throws -> Void = { _ in }) {
        simulation.tokenCount += 1
        let number = simulation.tokenCount
        // The ticket is seldom renewed, so that some calls after a restore have an old one.
        if number.isMultiple(of: 16) || ticket == 0, let node = simulation.anyNode(), node.version >= .safeDefaults {
            ticket = (try? node.reader.sessionTicket()) ?? 0
        }
        let isInSession = ticket != 0 && !number.isMultiple(of: 3)
        let name = isInSession ? freeSlots.popLast() ?? number : number
        let token = IdempotencyToken(high: 0, low: name, parameters: number)
        oracle.sent(token)
        attempt(token, number: 0, ticket: isInSession ? ticket : 0, payload, then)
    }

    private func attempt(
        _ token: IdempotencyToken, number: UInt64, ticket: UInt64, _ payload: MetadataOperation.Payload,
        _ then: @escaping (MetadataReply) throws -> Void
    ) {
        // A client that gives up uses the slot again, although its attempts may still be on their way.
        func end() {
            attempts[token] = nil
            if ticket != 0 { freeSlots.append(token.low) }
        }
        guard !isHealing, number < 4, let node = simulation.anyNode() else { return end() }
        attempts[token] = number
        simulation.after(simulation.taskRandom.chance(1, in: 6) ? 0...5 : 50...400) { [self] in
            if attempts[token] != nil { attempt(token, number: number + 1, ticket: ticket, payload, then) }
        }
        if ticket != 0, node.version < .safeDefaults { return }
        let request = RequestAttempt(
            token, number: number, account: CoordinatedState.owner.canonicalID, user: "user \(token.low % 3)", ticket: ticket)
        serve(request, payload, on: node) { [self] reply in
            guard attempts[token] == number else { return }
            end()
            if let reply { try then(reply) } else { try oracle.settle(token, "is refused") }
        }
    }

    /// - Parameter answer: gets nil for a refusal, and is not called if the outcome is unknown.
    private func serve(
        _ request: RequestAttempt, _ payload: MetadataOperation.Payload, on node: SimulatedNode,
        _ answer: @escaping (MetadataReply?) throws -> Void
    ) {
        func write() {
            clients.propose(payload, request, on: node) { result in
                switch result {
                case .success(let reply): try answer(reply)
                case .failure(let error) where error.code != .repeatedRequest: try answer(nil)
                default: break
                }
            }
        }
        guard request.number > 0 else {
            // A proxy may send an attempt twice. That is safe for a write that cannot be refused.
            if payload.changes[0].opType == .grantLease { simulation.soon(on: node, write) }
            return simulation.soon(on: node, write)
        }
        clients.propose(.change(FenceRequest(attempt: request).change), on: node) { [self] result in
            guard case .success = result else { return }
            clients.awaitRead(on: node) { [self] reader in
                let record = try reader.request(request.token)
                guard record?.parameters == request.token.parameters, let reply = record?.replies.first else {
                    // A node may also refuse a write without the log, for example because a permission was withdrawn.
                    return simulation.taskRandom.chance(1, in: 4) ? try answer(nil) : simulation.soon(on: node, write)
                }
                oracle.count(request.isInSession ? .replayedInSession : .replayed)
                try oracle.replayed(reply, to: request.token)
                try answer(reply)
            }
        }
    }

    // MARK: The end

    /// All holders are dead. Their leases must end although no leader stays for as long as the shortest one lasts.
    override func checkHealed() throws(InvariantViolation) {
        let deadline = now + Self.drainMicroseconds
        while let lease = oracle.state.leases.first {
            try tally.ensure(.deadLeasesEnd, now < deadline, "lease \(lease) outlives its holder by 30 s")
            try simulation.resume(simulation.tenants.deleteUsers)
            if let leader = simulation.leader() {
                let others = simulation.healthyMembers.filter {
                    $0 !== leader && simulation.newestConfiguration?.hasVoter($0.id) == true
                }
                if let next = others.randomElement(using: &simulation.taskRandom) {
                    simulation.operators.ask(.transferLeadership(to: next.id), leader)
                }
            }
            try simulation.run(for: 400_000)
        }
        while let size = oracle.undelivered.keys.min() {
            try tally.ensure(.releasedBodiesArrive, now < deadline, "body \(size) has no reference, and is never delivered")
            collectReleased()
            try simulation.run(for: 20_000)
        }
    }
}
