import Raft
import ReplicaCore

/// A step that involves only some nodes of a group has the same outcome in every group that contains them.
extension ReachableGroup {
    enum Step: Hashable {
        case lead, start
        case read(Mandate)
        case promote([NodeID], caller: NodeID, decision: Int)
        case rejoin(NodeID, leader: NodeID, decision: Int)
    }

    struct Occasion: Hashable {
        var nodes = SearchedNumbers()
        let step: Step
    }

    final class Outcome {
        let nodes: [SearchedNode]
        let effects: Effects
        let result: Any

        init(_ group: ReachableGroup, result: Any) { (nodes, effects, self.result) = (group.nodes, group.effects, result) }
    }

    /// Runs `body` on the nodes that are involved, unless its outcome is known. `step` must name all else that it depends on.
    mutating func remembering<Result>(
        _ step: Step, among isInvolved: (SearchedNode) -> Bool, _ body: (inout Self) -> Result
    ) -> Result {
        guard interruptions == nil, clock == .right else { return body(&self) }
        var occasion = Occasion(step: step)
        for node in nodes where isInvolved(node) { occasion.nodes[node.machine] = node.number }
        let outcome: Outcome
        if let known = table.outcomes[occasion] {
            outcome = known
        } else {
            var part = Self(nodes.filter(isInvolved), table: table, decision: decision)
            let result = body(&part)
            outcome = Outcome(part, result: result)
            table.outcomes[occasion] = outcome
        }
        for node in outcome.nodes { put(node) }
        if let overruled = outcome.effects.overruled { (decision, effects.overruled) = (nil, overruled) }
        if let violation = outcome.effects.violation { effects.violation = violation }
        effects.complete =
            effects.complete.isEmpty ? outcome.effects.complete : effects.complete.merging(outcome.effects.complete) { $1 }
        guard let result = outcome.result as? Result else { preconditionFailure("one step with two kinds of result") }
        return result
    }
}
