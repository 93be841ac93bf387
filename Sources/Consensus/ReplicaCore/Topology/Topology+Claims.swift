package import Raft

extension Topology {
    /// Who claims the outside copies of a promoted member: the cluster when it removes that member, or else the promotion itself.
    ///
    /// A site must be able to take over without the stores. Without sites, the usual event is the replacement of a failed machine,
    /// which should hold no space. Both sides must agree without contact, so the other members, which can change, play no part.
    package func claims(whenRemoving node: NodeID) -> Bool {
        !isReader(node) && profile(of: node).site != MemberProfile().site
    }
}
