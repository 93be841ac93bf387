/// The members that have announced an endpoint for clients, as one node knows them.
package struct MemberDirectory: Sendable {
    /// Nil: the node belongs to none yet.
    package let cluster: UInt64?
    package let node: UInt64
    /// Sorted by node.
    package var members: [(node: UInt64, endpoint: String, usesTLS: Bool, isVoter: Bool)] = []

    package init(cluster: UInt64?, node: UInt64) { (self.cluster, self.node) = (cluster, node) }
}
