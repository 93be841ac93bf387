import PromotionCore
import Raft
import ReplicaCore

package struct DisasterViolation: Hashable, Sendable {
    package enum Property: String, CaseIterable, Sendable {
        case oneWriter = "at most one writable cluster"
        case noBootstrap = "no empty cluster beside a writable one"
        case choice = "the operator's choice stands"
        case writes = "no acknowledged write is erased"
        case numbers = "numbers are not shared and do not go back"
        case recovery = "service can be restored"
        case advice = "advice is safe"
    }

    package let property: Property
    package let detail: String

    init(_ property: Property, _ detail: String) { (self.property, self.detail) = (property, detail) }
}

/// What must hold once a group has stayed together until nothing more happens by itself.
extension ReachableGroup {
    /// A `reinstate`, a promotion, and both again after the news of a later decision.
    private static let commandCountMax = 6

    /// Nil if the group has not settled. The search also reaches each state in which it has.
    ///
    /// - Parameter number: that of the next decision, whatever the bound.
    func violation(voterCount: Int, nextDecision number: Int) -> DisasterViolation? {
        guard isSettled else { return nil }
        let writers = writers
        var names: String { nodes.map(\.id).listed }
        guard let leader = writers.first else {
            let candidates = nodes.filter { $0.disk.state != nil || $0.disk.shelf != nil }.sorted { $0.choice > $1.choice }
            if candidates.isEmpty || candidates.contains(where: { restoresService(through: $0.id, from: number) }) {
                return nil
            }
            return DisasterViolation(.recovery, "the advised commands do not make \(names) serve")
        }
        guard writers.count == 1 else {
            if areStrangers(writers), settledThroughStore.writers.count <= 1 { return nil }
            return DisasterViolation(.oneWriter, "\(names) reach each other, and \(writers.map(\.id).listed) all take writes")
        }
        // The first voters may have been wiped, and come back with their old configuration files.
        if nodes.allSatisfy({ $0.machine >= voterCount }), !(0..<voterCount).contains(where: leader.barsBootstrap) {
            return DisasterViolation(.noBootstrap, "wiped voters would bootstrap within reach of node \(leader.id)")
        }
        return nodes.lazy.compactMap { violation(ofAdviceOn: $0, beside: leader, number) }.first
    }

    /// Whether none of these leaders has the address of a node that runs with another, so that no call can connect them.
    private func areStrangers(_ leaders: [SearchedNode]) -> Bool {
        leaders.allSatisfy { leader in
            guard let state = leader.disk.state else { return false }
            let known = state.members + state.topology.predecessors.flatMap(\.members) + state.topology.returnable
            return !nodes.contains { node in
                node.isRunning && known.contains(node.member) && node.cluster != leader.cluster
                    && report(of: node).leader != nil
            }
        }
    }

    private var settledThroughStore: Self {
        var next = self
        for node in nodes { next.hear(nodes.map { News(Fence(served: $0.disk.stance.fence.served)) }, on: node.id) }
        next.settle()
        return next
    }

    /// A stopped node's advice must work, and leave the cluster that serves alone.
    private func violation(ofAdviceOn node: SearchedNode, beside leader: SearchedNode, _ number: Int) -> DisasterViolation? {
        var next = self
        next.decision = number
        if node.isFrozen {
            next.thaw(node)
        } else if node.supersededBy != nil, node.cluster != leader.cluster {
            let step = Step.rejoin(node.id, leader: leader.id, decision: number)
            let reason = next.remembering(step, among: { $0 === node || $0.cluster == leader.cluster }) {
                $0.rejoin(node, to: leader)
            }
            if let reason, node.supersededBy == leader.cluster {
                return DisasterViolation(.advice, "node \(node.id) advises a rejoin that is refused: \(reason)")
            }
        } else {
            return nil
        }
        next.settle()
        if next.writers.map(\.cluster) == [leader.cluster] { return next.effects.violation }
        // The operator has reinstated this node's cluster since, and it was only waiting for a quorum.
        if node.isFrozen, next.writers.count == 1, let writer = next.writers.first, writer.report.epoch > leader.report.epoch,
            writer.choice < number
        {
            return nil
        }
        return DisasterViolation(.advice, "following the advice of node \(node.id) stops or rivals node \(leader.id)")
    }

    /// An operator who turns to this node, and then does what the messages say.
    private func restoresService(through id: NodeID, from first: Int) -> Bool {
        var group = self
        var advised: [NodeID]?
        for number in first..<first + Self.commandCountMax {
            guard let node = group[id] else { break }
            group.decision = number
            var fellows: [SearchedNode] { group.nodes.filter { $0.cluster == group[id]?.cluster } }
            if let winner = node.supersededBy {
                guard group.reinstate(fellows.filter { $0.supersededBy != nil }, abandoning: winner) else { return false }
            } else {
                let named = advised ?? fellows.filter { node.report.members.contains($0.member) }.map(\.id)
                let survivors = named.filter { group[$0]?.answers == true }
                let wasAdvised = advised.take() != nil
                let refusal = group.remembering(.promote(survivors, caller: id, decision: number), among: \.answers) {
                    $0.promote(survivors, through: id)
                }
                switch refusal {
                case .otherSurvivors(let ids)? where !wasAdvised: advised = ids
                case .superseded(let winner)?: guard group.reinstate(fellows, abandoning: winner) else { return false }
                case .abandoned(id)?: for other in node.report.members where other.node != id { group.stop(other.node) }
                case .abandoned(let founder)?: group.stop(founder)
                case .leaderReturned(let leader)? where group[leader]?.cluster != group[id]?.cluster: group.stop(leader)
                // A frozen node advises `reinstate` if its promotion cannot be finished.
                case _?: for frozen in fellows where frozen.isFrozen { group.thaw(frozen) }
                case nil: break
                }
            }
            group.settle()
            if !group.writers.isEmpty { return true }
        }
        return false
    }
}
