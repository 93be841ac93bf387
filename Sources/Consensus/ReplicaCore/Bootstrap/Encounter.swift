import MetadataState
package import Raft

/// What a node concludes when it meets another one, and one of the two expected a different disk behind that id and address.
///
/// An encounter alone stops no cluster. Either may be production: the newer one may have been bootstrapped by accident, or restored
/// from a backup on purpose. `MemberReport.yields` decides when the evidence is enough.
package enum Encounter: Hashable, Sendable {
    case nothing
    /// A cluster had a member here, so this empty node must never bootstrap another.
    case barsBootstrap
    /// Unless one of them yields, the operator must choose between that cluster and this node's.
    case rival(ClusterID)

    /// - Parameters:
    ///   - other: nil if the other node has not named its cluster.
    ///   - predecessors: of this node's cluster. Fencing deals with their nodes.
    package init(own: ClusterID?, hasData: Bool, other: ClusterID?, predecessors: [ClusterID]) {
        if own == nil {
            self = hasData ? .nothing : .barsBootstrap
        } else if let other, other != own, !predecessors.contains(other) {
            self = .rival(other)
        } else {
            self = .nothing
        }
    }
}

/// Both sides must have a quorum confirm their state first, because a node that lags may have missed a restore or a decision.
extension MemberReport {
    /// Whether the operator has chosen this node's cluster, so that it may ask a rival to yield.
    package var mayClaim: Bool { isRunning && !isTentative && epoch > .zero }

    /// Whether this node stops for an unrelated cluster that claims its place: only if its own looks exactly like what reimaged
    /// machines bootstrap by themselves.
    package func yields(to claimant: NodeID, genesis: Genesis?, restore: RestoreState) -> Bool {
        guard let genesis, version >= .epochs else { return false }
        let beganEmpty = genesis.index == LogIndex(1) && restore == RestoreState()
        let isUndecided = stance == Stance() && epoch == .zero && successions.isEmpty
        // A bootstrap needs all founders empty, so the earlier cluster lives on only in nodes that joined later. If this cluster
        // has such nodes, or the claimant is none, this disk may be the earlier one and have come back.
        let hasGrown = members.contains { genesis.members.member($0.node) == nil && !readers.contains($0.node) }
        return beganEmpty && isUndecided && !hasGrown && genesis.members.member(claimant) == nil
    }
}

extension LocalNode {
    package func encounter(with other: ClusterID?) -> Encounter {
        Encounter(own: cluster, hasData: applied > .zero, other: other, predecessors: topology.predecessors.map(\.cluster))
    }
}
