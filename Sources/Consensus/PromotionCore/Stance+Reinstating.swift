package import ReplicaCore

extension Stance {
    /// Lets a frozen or superseded node run in its cluster again. Its log and its vote are intact, so to Raft it was merely down.
    ///
    /// Only giving up another cluster takes an epoch. A frozen node cannot know whether its promotion has served, so thawing it
    /// must stop nobody. The same goes for an ordinary node, which may have just been thawed, so it asks what to give up.
    ///
    /// - Parameter other: 0 if the operator does not know the id. No promotion founds that cluster, so only the epoch counts.
    package func reinstated(
        in cluster: ClusterID, abandoning other: ClusterID?, at milliseconds: UInt64, random: UInt64
    ) throws(ReinstateRefusal) -> Stance {
        guard other != cluster else { throw .ownCluster(cluster) }
        var next = self
        switch standing {
        case .superseded(let known) where known != other: throw .mustAbandon(known)
        case .ordinary where other == nil: throw .notStopped(cluster)
        // A node that has arrived keeps this standing until its next start, even as a voter.
        case .following where standing.stopReason(in: cluster) == nil && other != nil: break
        case .founding, .following, .returning: throw .hasLeft
        case .ordinary, .frozen, .superseded: next.standing = .ordinary
        }
        guard let other else { return next }
        next.ignored = Array((ignored.filter { $0 != other } + [other]).suffix(Topology.predecessorCountMax))
        next.fence.decided = Mandate(
            cluster, epoch: Epoch(above: fence.highest, abandoning: other, at: milliseconds, random: random))
        return next
    }
}

/// Each description continues a sentence that begins with the node.
package enum ReinstateRefusal: Error, Hashable, Sendable, CustomStringConvertible {
    case ownCluster(ClusterID)
    case mustAbandon(ClusterID)
    case notStopped(ClusterID)
    case hasLeft

    package var description: String {
        switch self {
        case .ownCluster(let cluster): "belongs to cluster \(cluster) itself"
        case .mustAbandon(let other):
            "was superseded by cluster \(other). To stop that cluster (unless it is unrelated) and go on without its writes, add --abandon \(other)"
        case .notStopped(let cluster):
            "of cluster \(cluster) is neither frozen nor superseded, but it may have missed a promotion, whose nodes would stop it "
                + "whenever they return. To give up such a cluster and its writes, add --abandon with the id that `site promote` "
                + "printed, or with 0 if that id is lost"
        case .hasLeft: "has already left its old cluster. Finish the promotion, or rejoin the node to the cluster that serves"
        }
    }
}
