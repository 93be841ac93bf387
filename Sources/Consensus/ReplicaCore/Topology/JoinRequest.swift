package import MetadataState
package import Raft

/// An empty node asks to become a learner. Asking again for the same incarnation gives the same id.
package struct JoinRequest: Hashable, Sendable {
    package var tokenHash: [UInt8]
    package var incarnation: Incarnation
    /// Where its peers reach it.
    package var address: [UInt8]
    /// Nil: the token's site, or else the default one.
    package var site: String?
    package var zone: String
    /// The newest rules that its build knows.
    package var version: ClusterVersion
    /// Nil: the leader assigns one.
    package var node: NodeID?
    /// With `node`: the cluster whose state the node has, if any.
    package var cluster: ClusterID?

    package init(
        tokenHash: [UInt8], incarnation: Incarnation, address: [UInt8], site: String? = nil,
        zone: String = "", version: ClusterVersion = .newest, node: NodeID? = nil, cluster: ClusterID? = nil
    ) {
        self.tokenHash = tokenHash
        self.incarnation = incarnation
        self.address = address
        self.site = site
        self.zone = zone
        self.version = version
        self.node = node
        self.cluster = cluster
    }

    var defect: String? {
        guard tokenHash.count == JoinToken.hashByteCount else { return "the token is malformed" }
        guard address.count <= Member.addressByteCountMax else { return "the node's address is too long" }
        guard incarnation.rawValue != 0 else { return "a node's incarnation cannot be 0" }
        guard node?.rawValue != 0 else { return "a node's id cannot be 0" }
        let profile = MemberProfile(site: site ?? MemberProfile.defaultSite, zone: zone)
        return profile.isValid ? nil : "the name of a site or zone must have \(MemberProfile.nameRule)"
    }
}

/// The node is a learner. The leader will connect to it and send it the state.
package struct JoinGrant: Hashable, Sendable {
    package var node: NodeID
    package var cluster: ClusterID
    package var profile: MemberProfile
    /// The current members, the new one included, sorted by node.
    package var members: [Member]

    package init(node: NodeID, cluster: ClusterID, profile: MemberProfile, members: [Member]) {
        self.node = node
        self.cluster = cluster
        self.profile = profile
        self.members = members
    }
}
