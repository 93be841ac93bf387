import Raft
import ReplicaCore

/// Operators change members, transfer leadership, ask for snapshots, compare states, and replace nodes whose disks are lost.
final class SimulatedOperators: SimulationPart {
    /// Commands without an outcome, and where they were given.
    private var waiting: [UInt64: ProcessReference] = [:]
    /// What is done with their outcomes.
    var sequels: [UInt64: (CommandOutcome) throws -> Void] = [:]

    /// - Parameter isForwarded: the node passes it on to the leader.
    func ask(
        _ command: OperatorCommand, _ node: SimulatedNode, isForwarded: Bool = false,
        then: ((CommandOutcome) throws -> Void)? = nil
    ) {
        guard node.isUp else { return }
        simulation.tokenCount += 1
        waiting[simulation.tokenCount] = node.reference
        sequels[simulation.tokenCount] = then
        let (token, deadline) = (RequestToken(simulation.tokenCount), node.clockReading(at: now).adding(milliseconds: 1_000))
        let event: ReplicaEvent = isForwarded ? .ask(token, command, deadline: deadline) : .command(token, command)
        simulation.schedule(.replica(event), on: node, after: 0)
    }

    func completedCommand(_ token: RequestToken, _ outcome: CommandOutcome) throws(InvariantViolation) {
        let place = waiting.removeValue(forKey: token.rawValue)
        if let then = sequels.removeValue(forKey: token.rawValue) { try simulation.resume { try then(outcome) } }
        guard case .verified(let comparison) = outcome, let place else { return }
        try simulation.checker?.compared(comparison, by: nodes[place.node - 1].id)
        if comparison.rows.allSatisfy({ $0.digest != nil }) { simulation.statistics.comparisonCount += 1 }
    }

    /// Commands that a live process still owes an answer.
    var hasWaitingCommands: Bool {
        waiting.values.contains { nodes[$0.node - 1].life == $0.life && nodes[$0.node - 1].isUp }
    }

    // MARK: Members

    func changeMembers(_ random: inout SeededRandom) {
        guard let leader = simulation.leader(), let configuration = simulation.newestConfiguration else { return }
        let members = configuration.members
        // Nobody takes healthy voters away while others are in danger.
        let isInDanger = configuration.voters.contains { id in
            simulation.node(id).map {
                $0.isDamaged || $0.isWiped || $0.condition != .serves || simulation.bodies.hasDamagedBody($0)
            } ?? true
        }
        guard !isInDanger else { return }
        let spare = nodes.filter { !members.contains($0.id) && $0.condition == .serves && !$0.isWiped && $0.isUp }
        switch random.next(below: 4) {
        case 0 where members.count < 7:
            guard let node = spare.randomElement(using: &random) ?? newNode() else { return }
            ask(.add(node.id, address: []), leader)
        case 1 where configuration.voters.count > 1:
            // Force may lose bodies.
            let member = random.pick(members)
            ask(.remove(member, isForced: random.chance(1, in: 8) && !settings.hasBodies && !settings.hasRestores), leader)
        case 2:
            guard let node = spare.randomElement(using: &random) ?? newNode() else { return }
            ask(.replace(random.pick(members), with: node.id, address: []), leader)
        default:
            // A node that does not exist, or was removed: nobody must wait for it for ever.
            ask(.add(NodeID(UInt64(Network.nodeCountMax)), address: []), leader)
        }
    }

    private func newNode() -> SimulatedNode? {
        guard nodes.count < Network.nodeCountMax - 1 else { return nil }
        let node = simulation.addNode()
        simulation.schedule(.restart(node.number), after: 1_000)
        return node
    }

    /// Replaces members that cannot come back; compares the states of all when there is none.
    func operatorTurn() throws(InvariantViolation) {
        if !isHealing { simulation.schedule(.operatorTurn, after: UInt64(simulation.random.next(in: 100_000...500_000))) }
        guard let leader = simulation.leader(), let configuration = simulation.newestConfiguration else { return }
        let gone = configuration.members.first { id in
            guard let node = simulation.node(id) else { return true }
            return node.condition != .serves || node.isWiped
        }
        guard !hasWaitingCommands else { return }
        guard let gone else { return ask(.verify, leader) }
        // With a plan, this is the autopilot's job.
        guard settings.layout == nil else { return }
        if configuration.voters.count > 1, let node = newNode() {
            ask(.replace(gone, with: node.id, address: []), leader)
        } else {
            if configuration.hasVoter(gone) { simulation.checker?.bodies.isForced = true }
            ask(.remove(gone, isForced: true), leader)
        }
    }
}
