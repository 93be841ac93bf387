package import ReplicaCore

/// What one node knows of the operator's decisions. It is durable, and outlasts the node's moves between clusters.
package struct Fence: Hashable, Sendable {
    /// The highest mandate that is known to have served. It stops the nodes of every cluster that ranks below it.
    package var served: Mandate?
    /// A mandate that may never serve. It protects the nodes of its own cluster, and stops nobody.
    package var decided: Mandate?

    package init(served: Mandate? = nil, decided: Mandate? = nil) { (self.served, self.decided) = (served, decided) }

    package var highest: Epoch { max(served?.epoch ?? .zero, decided?.epoch ?? .zero) }

    package func rank(of cluster: ClusterID?) -> Epoch {
        [served, decided].compactMap { $0?.cluster == cluster ? $0?.epoch : nil }.max() ?? .zero
    }

    /// Adds what another node knows, for a node of `cluster`.
    package mutating func merge(_ other: Fence, in cluster: ClusterID?) {
        if let mandate = other.served, served.map({ $0 < mandate }) ?? true { served = mandate }
        if let mandate = other.decided, mandate.cluster == cluster, mandate.epoch > rank(of: cluster) { decided = mandate }
    }
}

/// What a node tells the nodes that it calls, and those that call it.
package struct News: Hashable, Sendable {
    package var fence: Fence
    /// The epoch under which the sender's own cluster has served, or zero.
    package var epoch: Epoch
    /// They name the survivors, so that a frozen one can follow.
    package var successions: [Succession]

    package init(_ fence: Fence = Fence(), epoch: Epoch = .zero, successions: [Succession] = []) {
        (self.fence, self.epoch, self.successions) = (fence, epoch, successions)
    }
}

/// What a node makes durable before it acts on it: first the fence, and then the rest.
package struct Stance: Hashable, Sendable {
    package var standing: Standing
    package var fence: Fence
    /// The clusters that `reinstate` has given up. They decide where an epoch is missing, and against those clusters' foundings.
    package var ignored: [ClusterID]

    package init(_ standing: Standing = .ordinary, fence: Fence = Fence(), ignored: [ClusterID] = []) {
        (self.standing, self.fence, self.ignored) = (standing, fence, ignored)
    }
}
