import PromotionCore
import Raft
import ReplicaCore

/// What has really happened on the way to a state. No node knows it, and the properties of single steps are judged by it.
struct DecisionHistory: Hashable {
    /// Among the overruled decisions: a founding that is known only by its cluster's id, which is not passed on.
    static func bit(naming cluster: ClusterID) -> UInt32 { 1 << (16 + cluster.decision) }

    /// For each decision, one bit for each earlier one that its nodes knew, directly or not. Decision 0 is the first cluster.
    private var overruled: [UInt32] = [0]
    private var wereClocksRight = true
    /// The acknowledged writes of the cluster that each decision has founded, if it has.
    private var writes: [UInt32?] = [1]

    var nextDecision: Int { overruled.count }
    var founded: [ClusterID] { writes.indices.filter { writes[$0] != nil }.map { ClusterID(decision: $0) } }

    /// - Parameter before: all nodes, by machine.
    mutating func record(_ move: SearchedMove, after before: [SearchedNode], mayClocksFail: Bool) -> DisasterViolation? {
        var violation = move.effects.violation
        if let known = move.effects.overruled {
            overruled.append(
                overruled.indices.reduce(known & ~0xffff) { known >> $1 & 1 == 1 ? $0 | 1 << $1 | overruled[$1] & 0xffff : $0 })
            writes.append(nil)
            if move.clock != .right { wereClocksRight = false }
        }
        // It can no longer matter, and would keep equal states apart.
        if wereClocksRight, !mayClocksFail, overruled.contains(where: { $0 != 0 }) { overruled = overruled.map { _ in 0 } }
        for (cluster, held) in move.effects.complete where writes(of: cluster) & ~held != 0 {
            violation = DisasterViolation(.writes, "a write that \(cluster.letter) has acknowledged is missing")
        }
        for node in move.nodes where node !== before[node.machine] {
            let old = before[node.machine]
            let cluster = node.cluster
            if let held = node.disk.state?.writes, writes(of: cluster) & held != held {
                writes[cluster.decision] = writes(of: cluster) | held
            }
            if node.cluster != old.cluster { violation = violation ?? Self.violation(ofIDsOf: node, among: before) }
            if old.supersededBy == nil { violation = violation ?? self.violation(ofStopping: node) }
        }
        return violation
    }

    private func writes(of cluster: ClusterID) -> UInt32 { writes[cluster.decision] ?? 0 }

    private func violation(ofStopping node: SearchedNode) -> DisasterViolation? {
        guard let winner = node.supersededBy else { return nil }
        let served = node.disk.stance.fence.served
        let decision = served.flatMap { $0.cluster == winner ? $0.epoch.decision : nil } ?? winner.decision
        if writes(of: winner) >> decision & 1 == 0 {
            return DisasterViolation(.choice, "node \(node.id) is stopped by decision \(decision), which has never served")
        }
        // Only their clocks can order two decisions that know nothing of each other.
        let wasNamed = overruled[node.choice] & Self.bit(naming: winner) != 0 || node.report.ignored.contains(winner)
        let wasKnown = overruled[node.choice] >> decision & 1 == 1 || wasNamed && decision == winner.decision
        guard decision < node.choice, wereClocksRight || wasKnown else { return nil }
        return DisasterViolation(.choice, "decision \(node.choice) chose node \(node.id), and decision \(decision) stops it")
    }

    /// Version ids and upload ids count from a cluster's first index.
    private static func violation(ofIDsOf node: SearchedNode, among others: [SearchedNode]) -> DisasterViolation? {
        guard let own = node.disk.state?.genesis else { return nil }
        for other in others.compactMap(\.disk.state?.genesis) where other.cluster != own.cluster {
            guard max(own.index, other.index).rawValue - min(own.index, other.index).rawValue < 1 << 32 else { continue }
            return DisasterViolation(
                .numbers, "\(own.cluster.letter) and \(other.cluster.letter) give out the same version ids")
        }
        return nil
    }
}
