import MetadataState
import Raft

/// How a leader decides on a join.
extension JoinRequest {
    /// - Returns: nil if the node has already joined with this address.
    func draft(at time: UInt64, _ local: LocalNode) throws(CommandRefusal) -> TopologyCommands.Draft? {
        guard let token = local.topology.tokens.first(where: { $0.hash == tokenHash }) else {
            throw .because(.denied, "the token is unknown: another cluster made it, or it is incomplete")
        }
        guard node == nil || token.role == .member else { throw .because(.denied, "rejoining needs a member token") }
        let known = member(local)
        if let node { try checkReturn(of: node, isMember: known != nil, local) }
        let isRepeated = known.map { token.nodes.contains($0.node) } ?? false
        // The first answer may have been lost just before the token ended.
        if isRepeated, known?.address == address { return nil }
        guard !token.isRevoked else { throw .because(.denied, "the token was revoked") }
        guard time < token.expiresAt else {
            throw .because(.denied, "the token expired \(Phrase.duration(time - token.expiresAt)) ago")
        }
        guard let known else { return try admission(with: token, local) }
        if known.address == address || cluster == local.cluster { return nil }
        guard isRepeated, !local.core.configuration.hasVoter(known.node) else {
            throw .because(.conflict, "node \(known.node) is already a member at another address; use change-address")
        }
        return TopologyCommands.Draft(
            steps: [MembershipStep(.update, known.node)], members: [Member(known.identity, address: address)])
    }

    /// A node from another cluster drops its log and its vote but keeps its identity, so this one must not count on either.
    private func checkReturn(of node: NodeID, isMember: Bool, _ local: LocalNode) throws(CommandRefusal) {
        if cluster == local.cluster {
            guard !isMember else { return }
            throw .because(
                .conflict,
                "node \(node) was removed from this cluster; join as a new node in another directory, and keep this mx_path while `site lost` lists objects (docs/troubleshooting/lost-bodies.md says how to copy their bodies back)"
            )
        }
        guard isMember else { return }
        let acknowledged = local.core.progress(of: node)?.match ?? .zero
        guard !local.core.configuration.hasVoter(node), acknowledged == .zero else {
            throw .because(
                .conflict,
                "this cluster still counts on the log of node \(node); remove it with remove-node, and then rejoin it")
        }
    }

    private func admission(with token: JoinToken, _ local: LocalNode) throws(CommandRefusal) -> TopologyCommands.Draft {
        if let allowed = token.site, let site, site != allowed {
            throw .because(.denied, "the token is for site \(allowed), but the node is in site \(site)")
        }
        if let limit = token.nodeCountMax, token.nodes.count >= limit {
            throw .because(.denied, "the token has reached its limit of \(Phrase.count(limit, "node"))")
        }
        guard version >= local.neededVersion else {
            throw .because(
                .conflict, "the node's build is too old: it supports cluster version \(version), not \(local.neededVersion)")
        }
        guard local.hasRoomForMember else { throw .tooManyMembers }
        // A new reader often inherits the address of one that died a moment ago.
        for other in local.fullMembers where !address.isEmpty && local.members.member(other)?.address == address {
            if local.isHeard(other) { throw .because(.conflict, "node \(other) is already running at this address") }
        }
        let id = try chooseID(local)
        let profile = MemberProfile(site: site ?? token.site ?? MemberProfile.defaultSite, zone: zone, role: token.role)
        // A member in a site of its own would be no spare for any voter. A reader works anywhere, and an autoscaler must be
        // able to add one with a token that is older than the sites' names.
        if site == nil, token.site == nil, node == nil, token.role == .member, !local.sites.contains(profile.site) {
            let sites = local.sites.joined(separator: ", ")
            throw .because(.conflict, "neither the node nor its token names a site (--site); the members are in \(sites)")
        }
        return TopologyCommands.Draft(
            changes: [.admit(id, profile, tokenHash: tokenHash, isAssigned: node == nil)],
            steps: [MembershipStep(.addLearner, id)], members: [Member(NodeIdentity(id, incarnation), address: address)])
    }

    private func chooseID(_ local: LocalNode) throws(CommandRefusal) -> NodeID {
        let former = local.topology.predecessors.flatMap(\.members)
        if let node {
            let identity = NodeIdentity(node, incarnation)
            // It may have left in a promotion that never served, and then been removed here.
            let wasMember = cluster != nil && local.members.member(node)?.identity == identity
            guard wasMember || local.topology.mayRejoin(identity) else {
                throw .because(
                    .conflict,
                    "this cluster was not promoted from the cluster of node \(node); move its directories away, and join as a new node"
                )
            }
            if let owner = local.members.member(node)?.identity, owner != identity {
                throw .identityTaken(node, owner.incarnation)
            }
            return node
        }
        var greatest = max(local.topology.assigned.last?.upperBound ?? 0, local.newcomer?.node.rawValue ?? 0)
        for member in local.members + former { greatest = max(greatest, member.node.rawValue) }
        for other in local.configured { greatest = max(greatest, other.node.rawValue) }
        guard greatest < Int64.max else { throw .because(.conflict, "no id is left after that of node \(greatest)") }
        return NodeID(greatest + 1)
    }

    /// The current member that this node is.
    private func member(_ local: LocalNode) -> Member? {
        local.members.first { member in
            guard member.identity.incarnation == incarnation, !local.wasRemoved(member.node) else { return false }
            return node.map { $0 == member.node } ?? local.topology.wasAssigned(member.node)
        }
    }

    func grant(_ local: LocalNode) -> JoinGrant? {
        guard let id = member(local)?.node, let cluster = local.cluster else { return nil }
        let current = local.core.configuration.members
        return JoinGrant(
            node: id, cluster: cluster, profile: local.topology.profile(of: id),
            members: local.members.filter { current.hasSorted($0.node) })
    }
}
