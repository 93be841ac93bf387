import KeyValueStore
import MetadataState
import Raft
import ReplicaCore

/// What a run with leases, locks, external bodies and request ids keeps.
struct SimulatedCoordination {
    let oracle: CoordinationOracle
    var random: SeededRandom
    /// The attempt that the client of each open request waits for.
    var attempts: [IdempotencyToken: UInt64] = [:]

    init(seed: UInt64, tally: InvariantTally) {
        random = SeededRandom(seed: seed ^ 0x4c65_6173_6573)
        oracle = CoordinationOracle(tally: tally)
    }
}

/// The work of these runs is written as chains of closures, one for each suspension of a task in the server or a client.
extension Simulation {
    private static let drainMicroseconds: UInt64 = 30_000_000

    // MARK: Tasks

    /// - Parameter node: the work waits while its process is paused, and is lost with it.
    func after(_ milliseconds: ClosedRange<Int>, on node: SimulatedNode? = nil, _ work: @escaping () throws -> Void) {
        let delay = coordination.random.next(in: milliseconds.lowerBound * 1000...milliseconds.upperBound * 1000)
        schedule(.task(node?.reference, work), after: UInt64(delay))
    }

    /// Usually at once, but a task may also stall for longer than an election or a lease takes.
    func soon(on node: SimulatedNode, _ work: @escaping () throws -> Void) {
        after(!isHealing && coordination.random.chance(1, in: 16) ? 0...1200 : 0...1, on: node, work)
    }

    func resume(_ work: () throws -> Void) throws(InvariantViolation) {
        do { try work() } catch {
            throw error as? InvariantViolation ?? InvariantViolation(.noInternalError, "a task cannot read the state: \(error)")
        }
    }

    func anyNode() -> SimulatedNode? {
        nodes.filter { $0.isUp && $0.cluster != nil }.randomElement(using: &coordination.random)
    }

    // MARK: Clients

    func coordinationTurn() {
        guard !isHealing else { return }
        after(5...50) { self.coordinationTurn() }
        guard workload.isSetUp else { return }
        switch coordination.random.next(below: 12) {
        case 0: beginHolder()
        case 1: collectReleased()
        default:
            var workload = CoordinationWorkload(coordination.oracle.state, now: now, random: coordination.random.fork())
            submit(workload.draw())
        }
    }

    private func collectReleased() {
        guard let node = anyNode() else { return }
        let name = coordination.random.pick(CoordinatedState.names)
        awaitRead(on: node) { [self] reader in
            let account = CoordinatedState.owner.canonicalID
            let bodies = try reader.releasedBodies(of: name, account: account, after: 0, countMax: isHealing ? 100 : 4).bodies
            // Some answers are lost, and some bodies are left for later.
            let handled = bodies.filter { _ in isHealing || coordination.random.chance(2, in: 3) }
            if handled.isEmpty { return }
            for body in handled { coordination.oracle.delivered(body) }
            let request = AcknowledgeReleased(bucket: Action.reference(name), ids: handled.map(\.id))
            soon(on: node) { self.propose(.change(request.change), on: node) { _ in } }
        }
    }

    // MARK: Requests with ids

    /// Makes a write as an impatient client does, at one node after another. - Parameter then: called if it learns of success.
    func submit(_ payload: MetadataOperation.Payload, then: @escaping (MetadataReply) throws -> Void = { _ in }) {
        tokenCount += 1
        attempt(RequestAttempt(IdempotencyToken(high: now, low: tokenCount, parameters: 0), number: 0), payload, then)
    }

    private func attempt(
        _ request: RequestAttempt, _ payload: MetadataOperation.Payload, _ then: @escaping (MetadataReply) throws -> Void
    ) {
        guard !isHealing, request.number < 4, let node = anyNode() else { return }
        guard node.version >= .coordination else {
            if request.number == 0 { propose(payload, on: node) { _ in } }
            return
        }
        let token = request.token
        coordination.attempts[token] = request.number
        after(coordination.random.chance(1, in: 6) ? 0...5 : 50...400) { [self] in
            if coordination.attempts[token] != nil { attempt(RequestAttempt(token, number: request.number + 1), payload, then) }
        }
        let user = "user \(token.low % 3)"
        let charged =
            node.version < .tenants
            ? request : RequestAttempt(token, number: request.number, account: CoordinatedState.owner.canonicalID, user: user)
        serve(charged, payload, on: node) { [self] reply in
            guard coordination.attempts[token] == request.number else { return }
            coordination.attempts[token] = nil
            if let reply { try then(reply) } else { try coordination.oracle.settle(token, "is refused") }
        }
    }

    /// - Parameter answer: gets nil for a refusal, and is not called if the outcome is unknown.
    private func serve(
        _ request: RequestAttempt, _ payload: MetadataOperation.Payload, on node: SimulatedNode,
        _ answer: @escaping (MetadataReply?) throws -> Void
    ) {
        func write() {
            propose(payload, request, on: node) { result in
                switch result {
                case .success(let reply): try answer(reply)
                case .failure(let error) where error.code != .repeatedRequest: try answer(nil)
                default: break
                }
            }
        }
        guard request.number > 0 else {
            // A proxy may send an attempt twice. That is safe for a write that cannot be refused.
            if payload.changes[0].opType == .grantLease { soon(on: node, write) }
            return soon(on: node, write)
        }
        propose(.change(FenceRequest(attempt: request).change), on: node) { [self] result in
            guard case .success = result else { return }
            awaitRead(on: node) { [self] reader in
                guard let reply = try reader.request(request.token)?.replies.first else {
                    // A node may also refuse a write without the log, for example because a permission was withdrawn.
                    return coordination.random.chance(1, in: 4) ? try answer(nil) : soon(on: node, write)
                }
                coordination.oracle.count(.replayed)
                try answer(reply)
            }
        }
    }

    // MARK: The end

    /// All holders are dead. Their leases must end although no leader stays for as long as the shortest one lasts.
    func drainCoordination() throws(InvariantViolation) {
        let (oracle, deadline) = (coordination.oracle, now + Self.drainMicroseconds)
        while let lease = oracle.state.leases.first {
            try tally.ensure(.deadLeasesEnd, now < deadline, "lease \(lease) outlives its holder by 30 s")
            try resume(deleteUsers)
            if let leader = leader() {
                let others = healthyMembers.filter { $0 !== leader && newestConfiguration?.hasVoter($0.id) == true }
                if let next = others.randomElement(using: &coordination.random) {
                    ask(.transferLeadership(to: next.id), leader)
                }
            }
            try run(for: 400_000)
        }
        while let size = oracle.undelivered.keys.min() {
            try tally.ensure(.releasedBodiesArrive, now < deadline, "body \(size) has no reference, and is never delivered")
            collectReleased()
            try run(for: 20_000)
        }
    }
}
