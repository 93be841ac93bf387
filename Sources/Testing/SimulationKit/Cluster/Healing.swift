import FileAccessTestKit
import InMemoryStorage
import KeyValueStore
import MetadataState
import Raft
import ReplicaCore

/// The end of a run: all faults are over, and what a healthy cluster owes is asked of it (invariants 23 to 25), then of its clients.
final class Healing: SimulationPart {
    /// Virtual time that a healed cluster has to converge, and to take up new members.
    static let convergenceMicroseconds: UInt64 = 60_000_000
    /// How long a calm cluster is watched.
    private static let calmMicroseconds: UInt64 = 1_000_000

    private var nextOperatorTurn: UInt64 = 0

    func heal() throws(InvariantViolation) {
        simulation.isHealing = true
        simulation.network = Network()
        for node in nodes {
            node.fileSystem.disarm()
            node.fileSystem.setAvailableByteCount(1 << 40)
            simulation.faults.set(nil, on: node)
            node.syncDelay = 0
            node.pausedUntil = 0
            simulation.faults.restoreClock(node)
            if node.isUp {
                simulation.schedule(.retryLog, on: node, after: 1_000)
            } else if node.condition == .serves {
                simulation.schedule(.restart(node.number), after: 1_000)
            }
        }
        simulation.reconnectAll()
        clients.workload.isStopping = true
        // Who has seen two disks under one id founds nothing before an operator starts it again.
        for node in nodes where simulation.checker == nil && node.isUp {
            try simulation.stop(node, losing: .kill, reason: "an operator starts it again")
            simulation.schedule(.restart(node.number), after: 5_000)
        }
        for feature in simulation.features { try feature.heal() }
        try converge()
        if !simulation.features.contains(where: { $0.replacesCalm }) { try checkCalm() }
        guard hasHealthyQuorum else { return }
        try SicknessDrill(simulation).run()
        for feature in simulation.features { try feature.checkHealed() }
    }

    // MARK: Convergence

    func converge() throws(InvariantViolation) {
        guard hasHealthyQuorum else { return }
        let deadline = now + Self.convergenceMicroseconds
        var nextLook = now
        while true {
            guard try simulation.runNext() else { break }
            guard now >= nextLook else { continue }
            nextLook = now + 20_000
            markReplacedDisks()
            // A disk may turn out to be lost only now.
            guard hasHealthyQuorum else { return try checkChanges() }
            guard let obstacle = obstacle else {
                tally.count(.convergesWhenHealed)
                if settings.hasBodies, simulation.checker?.bodies.named.isEmpty == false { tally.count(.bodiesAreAsReferenced) }
                return try checkChanges()
            }
            if now > nextOperatorTurn {
                nextOperatorTurn = now + 500_000
                try simulation.operators.operatorTurn()
                simulation.reconnectAll()
            }
            guard now < deadline else {
                try ensure(.onlyNamedKeysStay, simulation.outside.oracle.obstacle != obstacle, obstacle)
                throw InvariantViolation(
                    simulation.bodies.fileObstacle == obstacle ? .bodiesAreAsReferenced : .convergesWhenHealed,
                    "\(Self.convergenceMicroseconds / 1_000_000) s after healing: \(obstacle)")
            }
        }
    }

    /// Compares the whole change feed of every node, and looks at the pair of objects and at the one that moves.
    private func checkChanges() throws(InvariantViolation) {
        guard let reference = simulation.checker?.reference else { return }
        for node in simulation.healthyMembers {
            if let process = node.process { try simulation.checkFeed(node, process) }
        }
        let reader = MetadataReader(reference.snapshot, tier: .all)
        let problem: String?
        do throws(MetadataReadError) { problem = try tornTransaction(reader) } catch { problem = "\(error)" }
        if let problem { throw InvariantViolation(.transactionsAreWhole, problem) }
    }

    /// What shows that a transaction was made in part; nil: nothing does.
    private func tornTransaction(
        _ reader: MetadataReader<InMemorySnapshot>
    ) throws(MetadataReadError) -> String? {
        if let bucket = try reader.bucket(named: Workload.plainBucket) {
            let pair = [
                try reader.newest(of: Action.key(Workload.pair[0]), in: bucket)?.record.etag,
                try reader.newest(of: Action.key(Workload.pair[1]), in: bucket)?.record.etag,
            ]
            if pair != [nil, nil] { tally.count(.transactionsAreWhole) }
            if pair[0] != pair[1] { return "the objects of a pair are of different transactions" }
        }
        guard let bucket = try reader.bucket(named: Workload.versionedBucket) else { return nil }
        var moving: [VersionRecord] = []
        for key in Workload.moving {
            if let newest = try reader.newest(of: Action.key(key), in: bucket) { moving.append(newest.record) }
        }
        guard !moving.isEmpty, moving.allSatisfy({ $0.flags.contains(.isDeleteMarker) }) else { return nil }
        // A restore leaves a marker with a nonzero tag for a version that it gives up. Invariant 50 checks that its body was lost.
        let hasGivenUp = simulation.outside.oracle.events[.givenUp] != nil
        if hasGivenUp, moving.contains(where: { $0.etag != EntityTag(high: 0, low: 0) }) { return nil }
        return "an object that is only renamed is gone"
    }

    /// A disk may have been wiped between the moment when its node was looked at and the entry that added it: the member is the old one.
    private func markReplacedDisks() {
        for member in simulation.checker?.reference.state.members ?? [] {
            guard let node = simulation.node(member.node), node.incarnation != member.identity.incarnation else { continue }
            node.isWiped = true
        }
    }

    /// Enough voters of the newest configuration are there to decide. (If not, giving up is legitimate.)
    private var hasHealthyQuorum: Bool {
        guard let configuration = simulation.newestConfiguration else { return settings.nodeCount > 0 }
        for half in [configuration.voters, configuration.outgoingVoters] where !half.isEmpty {
            let healthy = half.count { id in
                guard let node = simulation.node(id) else { return false }
                return node.condition == .serves && !node.isWiped
            }
            if healthy <= half.count / 2 { return false }
        }
        return true
    }

    /// What is still missing; nil: the cluster has converged.
    private var obstacle: String? {
        guard let checker = simulation.checker else { return "nothing is founded" }
        guard let leader = simulation.leader(), let core = leader.process?.replica.local.core else {
            let newest = simulation.newestConfiguration ?? Configuration()
            return "nobody leads; voters \(newest.voters) and \(newest.outgoingVoters), learners \(newest.learners)"
        }
        if let obstacle = simulation.outside.oracle.obstacle { return obstacle }
        let members = simulation.newestConfiguration?.members ?? []
        // The keeper of a removed node asks on for as long as the node cannot learn that it was removed.
        let calls = clients.workload.calls.filter {
            $0.value.client < SimulatedClients.keeperClient || members.contains(nodes[$0.value.node.node - 1].id)
        }
        if let call = calls.min(by: { $0.key < $1.key })?.value {
            return "a call of client \(call.client) on node \(call.node.node) has no outcome"
        }
        if simulation.operators.hasWaitingCommands { return "a command of an operator has no outcome" }
        for feature in simulation.features {
            if let obstacle = feature.obstacle(leader: leader) { return obstacle }
        }
        guard core.commit == core.lastIndex else { return "node \(leader.number) has not committed all" }
        guard checker.committed.last == core.commit else {
            return "node \(leader.number) has not committed all that was committed"
        }
        for node in simulation.healthyMembers {
            guard let process = node.process else { return "node \(node.number) is down" }
            guard process.replica.local.core.commit == core.commit else {
                return
                    "node \(node.number) has committed \(process.replica.local.core.commit) of \(core.commit), and the leader "
                    + Self.text(core.progress(of: node.id), core)
            }
            guard process.replica.local.core.applied == core.commit, process.machine.appliedIndex == core.commit else {
                return "node \(node.number) has applied \(process.machine.appliedIndex) of \(core.commit)"
            }
            guard process.replica.local.core.leader == leader.id else { return "node \(node.number) follows another leader" }
            if process.replica.local.store.isWithheld { return "node \(node.number) has not rebuilt its store" }
        }
        return simulation.bodies.fileObstacle
    }

    private static func text(_ progress: Progress?, _ core: RaftCore) -> String {
        guard let progress else { return "does not know it" }
        return
            "has it in \(progress.state), match \(progress.match), next \(progress.next), log from \(core.baseIndex.next) on, snapshot "
            + (core.snapshot.map { "\($0.index)" } ?? "none")
    }

    // MARK: Calm

    private func checkCalm() throws(InvariantViolation) {
        guard hasHealthyQuorum, let leader = simulation.leader(),
            simulation.healthyMembers.count == simulation.newestConfiguration?.members.count
        else {
            return
        }
        clients.resumeClients()
        simulation.operators.ask(.verify, leader)
        // Damage that no check has found yet may be found now, and a damaged leader rightly hands over.
        guard !leader.hasDamagedStore else {
            try simulation.run(for: Self.calmMicroseconds)
            return try stopClients()
        }
        try watch(leader, "nothing is wrong")
        guard simulation.healthyMembers.count >= 3 else { return try stopClients() }
        switch simulation.random.next(below: 3) {
        case _ where leader.process?.replica.local.settings.applyStallMilliseconds != nil: try stallApplier(of: leader)
        case 0: try disturbMinority(leader)
        case 1: try slowFollower(leader)
        default: try stallLeader(leader)
        }
        try stopClients()
    }

    func stopClients() throws(InvariantViolation) {
        clients.workload.isStopping = true
        try converge()
    }

    /// The leader stays, and its clients get on, unless all of them have asked the node that is cut off.
    private func watch(
        _ leader: SimulatedNode, _ circumstance: String, cutOff: SimulatedNode? = nil
    ) throws(InvariantViolation) {
        let term = leader.process?.replica.local.core.term
        let committedBefore = simulation.checker?.committed.last
        try simulation.run(for: Self.calmMicroseconds)
        tally.count(.leaderStaysInOffice)
        guard let core = leader.process?.replica.local.core, core.role == .leader, core.term == term else {
            throw InvariantViolation(
                .leaderStaysInOffice, "node \(leader.number) led term \(term ?? .zero) and lost it while \(circumstance)")
        }
        // Its clients have waited for part of the time, and have been refused since.
        if cutOff?.process?.replica.local.isCutOff == true { return }
        if let cutOff, !clients.workload.calls.isEmpty,
            clients.workload.calls.values.allSatisfy({ $0.node.node == cutOff.number })
        {
            return
        }
        try ensure(
            .convergesWhenHealed, settings.clientCount == 0 || simulation.checker?.committed.last != committedBefore,
            "no client got on for a second while \(circumstance): \(clients.workload.clients)")
    }

    /// One without whom there is still a quorum.
    private func follower(of leader: SimulatedNode) -> SimulatedNode? {
        guard let configuration = simulation.newestConfiguration else { return nil }
        let candidates = simulation.healthyMembers.filter { node in
            node !== leader
                && [configuration.voters, configuration.outgoingVoters].allSatisfy { half in
                    half.isEmpty || half.count { $0 != node.id } > half.count / 2
                }
        }
        return candidates.randomElement(using: &simulation.random)
    }

    /// One follower is cut off, in one direction or both, comes back, crashes and comes back.
    private func disturbMinority(_ leader: SimulatedNode) throws(InvariantViolation) {
        guard let node = follower(of: leader) else { return }
        // Each time it may campaign at once, and those that hear the leader must not help it.
        for _ in 0..<8 {
            simulation.resetConnection(leader, node)
            try simulation.run(for: 100_000)
        }
        try watch(leader, "the connection to node \(node.number) broke")
        let others = nodes.map(\.number).filter { $0 != node.number }
        for links in [
            others.map { Link(from: $0, to: node.number) }, others.map { Link(from: node.number, to: $0) },
            Link.between([node.number], others),
        ] {
            simulation.network.cut(links)
            try watch(leader, "node \(node.number) was cut off", cutOff: node)
            simulation.network.mend(links)
            simulation.reconnectAll()
            try watch(leader, "node \(node.number) came back")
        }
        try simulation.stop(node, losing: .kill, reason: "killed in the calm")
        simulation.schedule(.restart(node.number), after: 300_000)
        try watch(leader, "node \(node.number) started again")
    }

    private func slowFollower(_ leader: SimulatedNode) throws(InvariantViolation) {
        guard let node = follower(of: leader) else { return }
        node.diskSlowness = 500
        try watch(leader, "the disk of node \(node.number) was slow")
        node.diskSlowness = 1
    }

    /// A leader that cannot write must make way, if the others are a quorum.
    private func stallLeader(_ leader: SimulatedNode) throws(InvariantViolation) {
        let term = leader.process?.replica.local.core.term
        leader.diskSlowness = 1_000_000
        // All others may wait for that disk to take their bodies; it notices when its log does not get on.
        if settings.hasBodies { clients.burst(on: leader, count: 2) }
        try simulation.run(for: 4 * Self.calmMicroseconds)
        tally.count(.stallsHarmNobody)
        if let core = leader.process?.replica.local.core, core.role == .leader, core.term == term,
            core.configuration.voters.count > 2
        {
            throw InvariantViolation(
                .stallsHarmNobody, "node \(leader.number) still leads term \(core.term) with a disk that stands still"
            )
        }
        leader.diskSlowness = 1
        // What the disk was told to do takes as long as it does: the machine is started again.
        try simulation.stop(leader, losing: .power, reason: "its disk stood still")
        simulation.schedule(.restart(leader.number), after: 10_000)
    }

    /// A leader that cannot apply must make way for one that can: nobody could renew a lease.
    private func stallApplier(of leader: SimulatedNode) throws(InvariantViolation) {
        leader.applierSlowness = 1_000_000
        try simulation.run(for: Self.calmMicroseconds)
        let hasWork = leader.process?.replica.local.core.isApplying == true
        try simulation.run(for: 3 * Self.calmMicroseconds)
        if hasWork, let local = leader.process?.replica.local, local.restore.preparation == nil, !local.successors.isEmpty {
            try ensure(
                .stallsHarmNobody, local.core.role != .leader && local.isCutOff,
                "node \(leader.number) still leads or serves with an applier that stands still")
        }
        leader.applierSlowness = 1
        try simulation.stop(leader, losing: .power, reason: "its applier stood still")
        simulation.schedule(.restart(leader.number), after: 10_000)
    }

    // MARK: The last checks

    func checkEnd() throws(InvariantViolation) {
        simulation.statistics.committedCount = simulation.checker.map { $0.committed.last - $0.committed.image.base } ?? 0
        for node in nodes where node.isUp && node.cluster != nil {
            let report: StateChecker<InMemorySnapshot>.Report
            do throws(MetadataStoreFailure) {
                report = try StateChecker.check(node.store.makeSnapshot())
            } catch { throw InvariantViolation(.equalStates, "the state of node \(node.id) cannot be read: \(error)") }
            try ensure(
                .equalStates, report.isConsistent,
                "the state of node \(node.id) contradicts itself: \(report.problems.first ?? "")")
        }
        for feature in simulation.features { try feature.checkEnd() }
        try clients.checkHistory()
    }
}
