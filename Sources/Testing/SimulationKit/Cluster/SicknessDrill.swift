import MetadataState
import Raft
import ReplicaCore

/// One lasting fault in a healed cluster: a sick disk on the leader, narrow links, or slow syncs everywhere. The healthy
/// majority must go on serving (invariant 67).
final class SicknessDrill: SimulationPart {
    private static let handOverMicroseconds: UInt64 = 2_500_000
    private static let leaseMilliseconds: UInt64 = 2500

    private var isRenewing = false

    func run() throws(InvariantViolation) {
        guard settings.layout == nil, let leader = simulation.leader(), let configuration = simulation.newestConfiguration,
            configuration.voters.count >= 3, !configuration.isJoint,
            simulation.healthyMembers.count == configuration.members.count, !nodes.contains(where: \.hasDamagedStore),
            let follower = simulation.healthyMembers.first(where: { $0 !== leader && configuration.hasVoter($0.id) })
        else { return }
        defer { clients.patienceMilliseconds = nil }
        clients.patienceMilliseconds = 1500
        // The workers of these runs would fill a narrow link by themselves, or lose leases to slow syncs.
        let hasWorkers = settings.hasControls || settings.hasCoordination || settings.hasOutside
        switch simulation.random.next(below: hasWorkers ? 3 : 5) {
        case _ where leader.process?.replica.local.settings.applyStallMilliseconds != nil:
            try sicken(leader, with: .hangingStore, beside: follower)
        case 0: try sicken(leader, with: .fullStore, beside: follower)
        case 1: try sicken(leader, with: .failingBodies, beside: follower)
        case 2: try sicken(leader, with: .hangingLog, beside: follower)
        case 3: try narrowLinks(from: follower)
        default: try slowSyncs(killing: leader, beside: follower)
        }
        try simulation.healing.converge()
    }

    // MARK: Drills

    private func sicken(_ leader: SimulatedNode, with sickness: Sickness, beside follower: SimulatedNode)
        throws(InvariantViolation)
    {
        let leases = settings.hasCoordination ? (living: try grant(follower), dead: try grant(follower)) : nil
        isRenewing = true
        defer { isRenewing = false }
        if let leases { renew(leases.living) }
        simulation.faults.set(sickness, on: leader)
        // A disk that is not used shows no fault.
        clients.propose(Self.write, on: follower) { _ in }
        try simulation.run(for: Self.handOverMicroseconds)
        let circumstance = "node \(leader.number) has \(sickness)"
        try tally.ensure(.majorityMakesProgress, simulation.leader() !== leader, "\(circumstance), and still leads")
        try requireAnswers(from: simulation.healthyMembers.filter { $0 !== leader }, circumstance)
        if let leases {
            try simulation.run(for: 2000 * Self.leaseMilliseconds)
            let left = simulation.coordination.oracle.state.leases
            try ensure(.majorityMakesProgress, left.contains(leases.living), "a renewed lease has ended while \(circumstance)")
            try ensure(.majorityMakesProgress, !left.contains(leases.dead), "a dead holder's lease stays while \(circumstance)")
        }
        simulation.faults.set(nil, on: leader)
        // What a hanging disk was told to do would take as long as it was going to.
        try simulation.stop(leader, losing: .power, reason: "its disk is repaired")
        simulation.schedule(.restart(leader.number), after: 10_000)
    }

    private func narrowLinks(from follower: SimulatedNode) throws(InvariantViolation) {
        // Each write takes about as long as the longest wait for an answer.
        simulation.network.weather.bytesPerSecond = 500
        simulation.network.forwarded = []
        defer { (simulation.network.weather.bytesPerSecond, simulation.network.forwarded) = (nil, nil) }
        clients.patienceMilliseconds = 30_000
        let count = min(6, follower.process?.settings.proposalCountMax ?? 0)
        try requireAnswers(from: [follower], writeCount: count, "the links are narrow")
        let sent = simulation.network.forwarded?.filter { $0.session.node == follower.id }.map(\.sequenceNumber) ?? []
        try ensure(
            .majorityMakesProgress, sent.count == Set(sent).count,
            "node \(follower.number) has sent \(Set(sent).count) writes \(sent.count) times over links that lose nothing")
    }

    /// Each sync outlasts an election timeout, and counts as a stall.
    private func slowSyncs(killing leader: SimulatedNode, beside follower: SimulatedNode) throws(InvariantViolation) {
        for node in nodes { node.syncDelay = 400_000 }
        try simulation.stop(leader, losing: .kill, reason: "killed while all disks are slow")
        try simulation.run(for: 50_000)
        clients.patienceMilliseconds = 10_000
        try requireAnswers(from: [follower], "all disks are slow")
        for node in nodes { node.syncDelay = 0 }
        simulation.schedule(.restart(leader.number), after: 10_000)
    }

    // MARK: Requests

    private static var write: MetadataOperation.Payload {
        guard let payload = Action.putEventually(key: "burst0").payload(number: 0, body: nil) else {
            preconditionFailure("a put is an operation")
        }
        return payload
    }

    /// Writes and a linearizable read through each of the nodes.
    private func requireAnswers(from asked: [SimulatedNode], writeCount: Int = 1, _ circumstance: String)
        throws(InvariantViolation)
    {
        var missing = asked.flatMap { repeatElement($0.number, count: writeCount + 1) }
        func answered(_ node: SimulatedNode) { missing.remove(at: missing.firstIndex(of: node.number) ?? 0) }
        for node in asked {
            for _ in 0..<writeCount { clients.propose(Self.write, on: node) { if $0 != nil { answered(node) } } }
            clients.awaitRead(on: node) { _ in answered(node) }
        }
        try wait { missing.isEmpty }
        try tally.ensure(.majorityMakesProgress, missing.isEmpty, "requests at nodes \(missing) fail while \(circumstance)")
    }

    private func wait(until isDone: () -> Bool) throws(InvariantViolation) {
        let deadline = now + 1000 * (clients.patienceMilliseconds ?? 0)
        while !isDone(), now < deadline { try simulation.run(for: 20_000) }
    }

    private func grant(_ node: SimulatedNode) throws(InvariantViolation) -> UInt64 {
        var lease: UInt64?
        let request = GrantLease(
            account: CoordinatedState.owner.canonicalID, holder: "holder", ttlMilliseconds: Self.leaseMilliseconds)
        clients.propose(.change(request.change), on: node) { if case .success(.number(let id)) = $0 { lease = id } }
        try wait { lease != nil }
        guard let lease else { throw InvariantViolation(.majorityMakesProgress, "a healthy cluster grants no lease") }
        return lease
    }

    private func renew(_ lease: UInt64) {
        guard isRenewing else { return }
        simulation.coordination.keepAlive(lease) { _ in }
        simulation.after(100...200) { self.renew(lease) }
    }
}
