/// Decides whether a load balancer should send requests to a node (docs/reference/balance.md).
///
/// A node that works, but badly, leaves only if others can take its clients. Otherwise a heavy load would remove all nodes at once.
package struct Readiness: Sendable {
    /// Why the replica cannot serve writes and linearizable reads; nil: it can.
    package var fault: String?
    /// It has a state that it may show, however old.
    package var hasState = true
    package var isDraining = false
    package var isMarkedSlow = false
    package var lagMilliseconds: UInt64 = 0
    package var lagMillisecondsMax: UInt64
    /// The other members that are ready and not draining.
    package var readyPeerCount = 0
    /// A site may have its own load balancer, which knows no other nodes.
    package var hasReadyPeerInSite = false
    package var fitness = Fitness.fit
    /// A worse fitness hides this.
    package var isBodyDiskFailing = false
    /// Those of the ready members that are fitter.
    package var fitterPeerCount = 0
    package var hasFitterPeerInSite = false

    package init(lagMillisecondsMax: UInt64) { self.lagMillisecondsMax = lagMillisecondsMax }

    /// Why the node is not ready; nil: it is.
    package func obstacle(forEventualReads: Bool = false) -> String? {
        guard hasState else { return fault ?? "the node has no state yet" }
        if isDraining { return "the node is draining" }
        if isBodyDiskFailing, fitterPeerCount > 0 { return "the disk of mx_path is failing" }
        if forEventualReads { return nil }
        if let fault { return fault }
        if lagMilliseconds > lagMillisecondsMax, readyPeerCount > 0 { return "the node is \(lagMilliseconds) ms behind" }
        if fitness == .stalled, fitterPeerCount > 0 { return "a disk of the node has stalled" }
        // Replicas fill up together, and the last one with room should not get all the clients.
        if fitness != .fit, fitterPeerCount >= 2, hasFitterPeerInSite { return "a disk of the node is full" }
        if isMarkedSlow, readyPeerCount >= 2, hasReadyPeerInSite { return "the node is marked as slow" }
        return nil
    }
}
