package import Raft
package import ReplicaCore

/// Both sides must have a quorum confirm their state first, because a node that lags may have missed a restore or a decision.
extension MemberReport {
    /// Whether this node asks the unrelated cluster that runs in the place of `member` to yield. No cluster both claims and yields.
    package func claims(_ member: NodeIdentity, genesis: Genesis?, restore: RestoreState) -> Bool {
        guard let genesis, isRunning, !isTentative, !looksAccidental(genesis, restore) else { return false }
        return epoch > .zero || members.member(member.node)?.identity == member && !readers.contains(member.node)
    }

    /// Whether this node stops for an unrelated cluster that claims its place.
    package func yields(to claimant: NodeID, genesis: Genesis?, restore: RestoreState) -> Bool {
        guard let genesis, stance == Stance() else { return false }
        // A bootstrap needs all founders empty, so the earlier cluster lives on only in other nodes. If the claimant has a
        // founder's id, this disk may be the earlier one and have come back.
        return looksAccidental(genesis, restore) && genesis.members.member(claimant) == nil
    }

    /// Whether reimaged machines could have made this cluster by themselves. They cannot add a member: that takes a command, a token
    /// of this very cluster, or a longer list of nodes. Only replicated state counts, so that all members agree.
    private func looksAccidental(_ genesis: Genesis, _ restore: RestoreState) -> Bool {
        let beganEmpty = genesis.index == LogIndex(1) && restore == RestoreState()
        let hasGrown = members.contains { genesis.members.member($0.node) == nil && !readers.contains($0.node) }
        return beganEmpty && !hasGrown && epoch == .zero && successions.isEmpty
    }
}
