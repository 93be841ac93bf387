import Raft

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

extension LocalNode {
    package func encounter(with other: ClusterID?) -> Encounter {
        Encounter(own: cluster, hasData: applied > .zero, other: other, predecessors: topology.predecessors.map(\.cluster))
    }
}
