import Raft
package import ReplicaCore

extension NodeIdentityFile {
    /// Lets a frozen or superseded node run in its cluster again. Its log and its vote are intact, so to Raft it was merely down.
    ///
    /// - Parameter successor: a promoted cluster whose notices it ignores from now on. A superseded node requires it.
    /// - Throws: `RaftNodeError.promotion`, `NodeIdentityError`.
    package func reinstate(ignoring successor: ClusterID?) throws {
        guard let contents = try load(), let cluster = contents.cluster, !contents.isRemoved else {
            throw RaftNodeError.promotion("this node is not a member of a cluster")
        }
        let node = contents.identity.node
        guard successor != cluster else { throw RaftNodeError.promotion("node \(node) belongs to cluster \(cluster) itself") }
        let ignored = successor.map { new in contents.ignored.filter { $0 != new } + [new] }
        switch contents.standing {
        case .superseded(let known) where known != successor:
            throw RaftNodeError.promotion(
                "node \(node) was superseded by cluster \(known). To give up that cluster and all its writes, add --abandon \(known)"
            )
        case .ordinary where successor == nil:
            throw RaftNodeError.promotion("node \(node) of cluster \(cluster) is neither frozen nor superseded")
        // A node that has arrived keeps this standing until its next start, even as a voter.
        case .following where !contents.isMoving && successor != nil:
            try record(contents.standing, ignored: ignored)
        case .founding, .following, .returning:
            throw RaftNodeError.promotion(
                "node \(node) has already left its old cluster. Finish the promotion, or replace the node")
        case .ordinary, .frozen, .superseded:
            try record(.ordinary, ignored: ignored)
        }
    }
}
