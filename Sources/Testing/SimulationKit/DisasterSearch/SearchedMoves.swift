import PromotionCore
import Raft
import ReplicaCore

/// One step from a state of the search to another.
struct SearchedMove {
    var nodes: [SearchedNode]
    var effects: ReachableGroup.Effects
    var faultCount: Int
    var clock: SearchedClock
    /// Empty unless a trace is being written.
    var text: String
}

/// Lists the steps that involve exactly the nodes of one group.
final class SearchedMoves {
    /// The bits below this one are for the writes that follow decisions.
    private static let firstExtraWrite = 16

    private let group: ReachableGroup
    private let faultsLeft: Int
    private let isTraced: Bool
    private(set) var all: [SearchedMove] = []

    /// - Parameter founded: the clusters so far, oldest first.
    init(of group: ReachableGroup, founded: [ClusterID], faultsLeft: Int, isTraced: Bool) {
        (self.group, self.faultsLeft, self.isTraced) = (group, faultsLeft, isTraced)
        addReactions()
        addPromotions()
        addReturns(founded)
        if faultsLeft > 0 { addFaults() }
    }

    private var nodes: [SearchedNode] { group.nodes }
    private var names: String { nodes.map(\.id).listed }

    /// The cluster in which all nodes of the group run, if there is one.
    private var common: ClusterID? {
        nodes.allSatisfy { $0.isRunning && $0.cluster == nodes[0].cluster } ? nodes[0].cluster : nil
    }

    /// One bit for each node of the group that matches.
    private func places(where matches: (SearchedNode) -> Bool) -> Int {
        nodes.indices.reduce(0) { matches(nodes[$1]) ? $0 | 1 << $1 : $0 }
    }

    private func addReactions() {
        if let common { add("cluster \(common.letter) replicates among \(names)") { $0.lead(common) } }
        if nodes.count == 1, let node = nodes.first, node.isMoving {
            add("node \(node.id) starts") { $0.start(node.id) }
            if case .founding(let made) = node.standing, made.hasLapsed(at: .max) {
                add("node \(node.id) starts much later") {
                    $0.change(node.id) { $0.stance.standing = .frozen(survivors: made.survivors, end: made.fork) }
                }
            }
        }
        guard nodes.count == 2 else { return }
        for (node, other) in [(nodes[0], nodes[1]), (nodes[1], nodes[0])] {
            add("node \(node.id) hears from node \(other.id)") { $0.put($0.hearing(node, from: other).node) }
            guard node.report.hasState, let served = other.disk.stance.fence.served else { continue }
            add("node \(node.id) reads what node \(other.id) has left in an outside store") {
                $0.remembering(.read(served), among: { $0 === node }) { $0.hear([News(Fence(served: served))], on: node.id) }
            }
        }
    }

    private func addPromotions() {
        // A node that does not answer might as well be outside the group.
        guard nodes.allSatisfy(\.answers) else { return }
        // Without a decision, the command can only continue a promotion. Starts and replication are steps of their own.
        let needed = places { group.decision != nil || $0.isRunning && (!$0.report.hasState || $0.report.isTentative) }
        guard needed != 0 else { return }
        // A caller refuses survivors that are not its members.
        let members = nodes.map { caller in places { caller.report.members.contains($0.member) } }
        for mask in 1..<1 << nodes.count where mask & needed != 0 {
            let chosen = nodes.indices.filter { mask >> $0 & 1 == 1 }
            let survivors = chosen.map { nodes[$0].id }
            for (place, caller) in zip(chosen, survivors) where mask & ~members[place] == 0 {
                add("site promote --survivors \(survivors.listed) on node \(caller), which reaches \(names)") {
                    $0.promote(survivors, through: caller)
                }
            }
        }
    }

    private func addReturns(_ founded: [ClusterID]) {
        let first = nodes[0]
        if nodes.count == 1, first.isFrozen { add("reinstate on node \(first.id)") { $0.thaw(first) } }
        // Running nodes take the decision from each other, so one of them is enough.
        if group.decision != nil, nodes.count == 1 || nodes.allSatisfy({ $0.cluster == first.cluster && !$0.isRunning }),
            let other = nodes.compactMap(\.supersededBy).first ?? founded.last(where: { $0 != first.cluster })
        {
            add("reinstate --abandon \(other.letter) on \(names)") { [group] in
                if !$0.reinstate(group.nodes, abandoning: other) { $0 = group }
            }
        }
        guard group.decision != nil || faultsLeft > 0 else { return }
        for leader in group.writers {
            let others = nodes.filter { $0.cluster != leader.cluster || !$0.isRunning }
            let target = leader.cluster
            guard others.count == 1, let node = others.first else { continue }
            add("node \(node.id) is wiped, and joins \(target.letter) among \(names)", faultCount: 1) {
                $0.rebuild(node, in: target)
            }
            if node.cluster != target, !node.isMoving {
                add("rejoin of node \(node.id) to \(target.letter) among \(names)") { $0.rejoin(node, to: leader) }
            }
        }
    }

    private func addFaults() {
        guard let common, let leader = group.writers.first else { return }
        let absent = leader.report.members.filter { group[$0.node] == nil }
        guard !absent.isEmpty else { return }
        // Only a later decision could lose the write.
        if group.decision != nil {
            add("cluster \(common.letter) acknowledges a write that reaches only \(names)", faultCount: 1) { [faultsLeft] in
                $0.commit(in: common) { $0.writes |= 1 << (Self.firstExtraWrite + faultsLeft) }
            }
        }
        add("cluster \(common.letter) removes all members but \(names)", faultCount: 1) {
            $0.commit(in: common) { for member in absent { $0.set(member, votes: nil) } }
        }
    }

    /// Adds the step, and as far as faults are left, the same with each wrong clock and each interruption.
    private func add(_ text: @autoclosure () -> String, faultCount: Int = 0, _ step: (inout ReachableGroup) -> Void) {
        for clock in SearchedClock.allCases {
            let count = faultCount + (clock == .right ? 0 : 1)
            guard count <= faultsLeft else { return }
            // The first decision is the earliest by any clock that is not ahead.
            if clock == .behind, group.decision == 1 { continue }
            var next = group
            (next.clock, next.interruptions) = (clock, count < faultsLeft ? [] : nil)
            step(&next)
            if next.isSame(as: nodes), next.interruptions?.isEmpty ?? true { return }
            for (place, end) in ([(next.nodes, next.effects)] + (next.interruptions ?? [])).enumerated() {
                var move = SearchedMove(nodes: end.0, effects: end.1, faultCount: count + min(place, 1), clock: clock, text: "")
                let isKnown = all.contains {
                    $0.nodes.elementsEqual(move.nodes, by: ===) && $0.faultCount <= move.faultCount
                        && $0.effects == move.effects
                }
                guard !isKnown, !group.isSame(as: move.nodes) else { continue }
                if isTraced {
                    move.text =
                        text() + (clock == .right ? "" : ", with a clock years \(clock)") + (place > 0 ? ", interrupted" : "")
                }
                all.append(move)
            }
            if next.effects.overruled == nil { return }
        }
    }
}
