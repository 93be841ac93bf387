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
    var neededVersion: ClusterVersion { max(version, commonVersion ?? .first) }
}
