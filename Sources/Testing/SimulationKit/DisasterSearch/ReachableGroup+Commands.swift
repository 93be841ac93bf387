import PromotionCore
import Raft
import ReplicaCore

/// The operator's commands. Like the server's code around the decision functions, these only carry out what those return.
extension ReachableGroup {
    /// Repeats `site promote --accept-loss` until it is done, is refused, or makes no progress.
    @discardableResult
    mutating func promote(_ survivors: [NodeID], through caller: NodeID) -> PromotionRefusal? {
        while let node = self[caller] {
            let before = nodes
            let former = node.report.isTentative ? node.disk.view?.topology.predecessors.flatMap(\.members) : nil
            let others = survey(node.report.members + (former ?? []), by: caller)
            do { perform(try Promotion(survivors: survivors, own: report(of: node), others: others)) } catch { return error }
            for id in survivors where self[id]?.isMoving == true {
                change(id) { $0.finishMove() }
                mayBeInterrupted()
            }
            if isSame(as: before) { break }
        }
        return nil
    }

    private func survey(_ members: [Member], by caller: NodeID) -> [MemberReport] {
        nodes.filter { $0.id != caller && $0.answers && members.contains($0.member) }.sorted { $0.id < $1.id }.map(report)
    }

    private mutating func perform(_ promotion: Promotion) {
        let pledge = promotion.pledge
        switch promotion.step {
        case .freeze(let ids):
            if decision != nil { step(ids, pledge) { _, own in .frozen(survivors: pledge, end: own.end) } }
        case .recall(let ids):
            step(ids, pledge) { _, own in
                if case .following(let departure) = own.standing { .returning(departure, survivors: pledge) } else { nil }
            }
        case .follow(let ids, _):
            step(ids, pledge) { group, own in own.reaction(among: group.survey(own.members + pledge, by: own.node), start: 0) }
        case .found: found(promotion)
        case .confirm(let made):
            commit(in: made.successor)
            mayBeInterrupted()
            giveVote(in: made.successor)
            mayBeInterrupted()
        case .wait(let made), .done(let made):
            lead(made.successor)
            mayBeInterrupted()
        }
    }

    private mutating func step(_ ids: [NodeID], _ pledge: [Member], _ next: (Self, MemberReport) -> Standing?) {
        for id in ids {
            guard let own = self[id].map(report), own.mayTakeStep(with: pledge.map(\.node)), let standing = next(self, own)
            else { return }
            change(id) { $0.stance.standing = standing }
            mayBeInterrupted()
        }
    }

    private mutating func found(_ promotion: Promotion) {
        let (own, pledge) = (promotion.founder, promotion.pledge)
        guard let number = decision, let cluster = own.cluster else { return }
        let made = Succession(
            predecessor: cluster, successor: ClusterID(decision: number), fork: own.end, committed: own.applied,
            founder: own.node, survivors: pledge)
        let stance = own.founding(made, among: survey(pledge, by: own.node), at: clock.milliseconds(at: number))
        (decision, effects.overruled) = (nil, pledge.reduce(0) { $0 | (self[$1.node]?.knownDecisions ?? 0) })
        if promotion.keepsAcknowledgedWrites { effects.complete[cluster] = self[own.node]?.disk.state?.writes }
        change(own.node) { ($0.stance.standing, $0.stance.fence) = (stance.standing, stance.fence) }
        mayBeInterrupted()
    }

    /// `reinstate --abandon` on each of the nodes at the same moment. A node that asks for another id is given that one.
    ///
    /// - Returns: false if one of them refuses.
    mutating func reinstate(_ chosen: [SearchedNode], abandoning other: ClusterID) -> Bool {
        guard let number = decision else { return false }
        for node in chosen {
            guard
                let stance = try? node.disk.stance.reinstated(
                    in: node.cluster, abandoning: node.supersededBy ?? other,
                    at: clock.milliseconds(at: number), random: UInt64(randomFor: number))
            else { return false }
            change(node.id) { ($0.stance, $0.choice) = (stance, number) }
        }
        let known = chosen.map { $0.knownDecisions | DecisionHistory.bit(naming: $0.supersededBy ?? other) }
        (decision, effects.overruled) = (nil, known.reduce(.max, &))
        return true
    }

    /// `reinstate` without `--abandon`.
    mutating func thaw(_ node: SearchedNode) {
        let number = decision ?? 0
        guard
            let stance = try? node.disk.stance.reinstated(
                in: node.cluster, abandoning: nil, at: clock.milliseconds(at: number), random: UInt64(randomFor: number))
        else { return }
        change(node.id) { $0.stance = stance }
    }

    /// `rejoin`, after the `remove-node` that it asks for if the node is still a member. - Returns: why it is refused.
    @discardableResult
    mutating func rejoin(_ node: SearchedNode, to leader: SearchedNode) -> String? {
        let (rejoiner, target) = (node.rejoiner, leader.cluster)
        guard let number = decision, let state = leader.disk.state,
            state.topology.mayRejoin(node.disk.identity) || (state.genesis.members + state.members).contains(node.member)
        else { return nil }
        switch rejoiner.decide(
            joining: report(of: leader), at: clock.milliseconds(at: number), random: UInt64(randomFor: number))
        {
        case .refuse(let reason): return reason
        case .follow(let succession, let epoch):
            guard commit(in: target, { $0.set(node.member, votes: false) }) else { return nil }
            (decision, effects.overruled) = (nil, leader.knownDecisions)
            interruptions?.removeAll()
            if let epoch { raise(target, to: epoch) }
            mayBeInterrupted()
            guard let raised = self[leader.id]?.report else { return nil }
            if let old = node.disk.state, !old.isTentative, old.topology.epoch.revision > raised.epoch.revision {
                effects.violation = DisasterViolation(.numbers, "revisions go back for the clients of node \(node.id)")
            }
            change(node.id) {
                $0.stance.fence = rejoiner.fence(joining: raised)
                $0.stance.standing = .following(Standing.Departure(succession, end: nil, start: 0))
                $0.finishMove()
            }
            mayBeInterrupted()
            commit(in: target)
            return nil
        }
    }

    /// The node's disks are wiped, and it joins with a token. Until then, a wiped node is no different from one that is down.
    mutating func rebuild(_ node: SearchedNode, in cluster: ClusterID) {
        let id = node.id.rawValue + SearchedNode.idStep
        let identity = NodeIdentity(NodeID(id), Incarnation(id))
        change(node.id) { $0 = SearchedDisk(identity: identity, cluster: cluster) }
        commit(in: cluster) { $0.set(Member(identity), votes: false) }
    }
}

extension SearchedNode {
    /// One bit for each decision that it knows to have served. The higher bits of its writes stand for no decision.
    fileprivate var knownDecisions: UInt32 {
        (disk.view?.writes ?? 0) & 0xffff | 1 << (disk.stance.fence.served?.epoch.decision ?? supersededBy?.decision ?? 0)
    }
}
