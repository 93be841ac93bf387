package import MetadataState
package import Raft

extension LocalNode {
    /// The newest cluster version that the node knows; nil: it has not said.
    package func supportedVersion(of peer: NodeID) -> ClusterVersion? {
        peer == id ? settings.version : peers[peer]?.status?.version
    }

    /// The newest cluster version that all members know; nil: one of them has not said which it knows. If it is above the cluster's,
    /// the leader is about to raise that, or has proposed to.
    var commonVersion: ClusterVersion? {
        var common = settings.version
        for member in awaitedMembers where member != id {
            guard let status = peers[member]?.status else { return nil }
            common = min(common, status.version)
        }
        return common
    }

    /// What the build of a new member must know.
    var neededVersion: ClusterVersion { max(version, commonVersion ?? .oldestServed, .oldestServed) }

    // MARK: Below the oldest version that is served

    static let notUpgradedReason =
        "the cluster has not reached version \(ClusterVersion.oldestServed) yet; this node's readiness says why"

    /// Until this is true, writes, commands and reads that need the leader wait, and a leader only raises the version. No other
    /// code has to ask whether the cluster knows something from `ClusterVersion.oldestServed` or before.
    package var isServing: Bool { version >= .oldestServed }

    /// The node runs a release before 1.0.0, or `cluster_version_max` holds it below that release's version.
    func isOutdated(_ node: NodeID) -> Bool { supportedVersion(of: node).map { $0 < .oldestServed } ?? false }

    /// An outdated peer gets no vote and gives none, so one upgraded node cannot raise the version and stop an old majority. Only
    /// its status is heard, which shows when it has been upgraded.
    @inline(never)
    mutating func ignoresOutdated(_ envelope: PeerEnvelope) -> Bool {
        guard case .status(let status) = envelope.message else { return isOutdated(envelope.from.node) }
        if status.version < .oldestServed { effects.append(.note(.outdatedPeer(envelope.from.node, status.version))) }
        return false
    }

    /// Why this node is not serving yet. Nil: it is, or it first needs a state or a leader.
    package var upgradeObstacle: String? {
        guard !isServing, genesis != nil else { return nil }
        let needed = "this release serves only from cluster version \(ClusterVersion.oldestServed)"
        if let node = core.configuration.members.first(where: isOutdated), let supported = supportedVersion(of: node) {
            return "\(needed), but node \(node) supports only \(supported): upgrade it, or raise its cluster_version_max"
        }
        return core.leader.map { "\(needed), and is waiting for the leader, node \($0), to raise it from \(version)" }
    }
}
