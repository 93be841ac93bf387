import MetadataState
import Raft
import ReplicaCore
import Replication

/// What a node that joins by token becomes.
public enum JoinRole: Sendable, Hashable {
    /// It stores everything, and can be given a vote. Until then it is a spare or a standby.
    case member
    /// It stores the metadata, reads large bodies from members, and never votes.
    case reader
}

/// A join token, without its secret.
public struct JoinTokenStatus: Sendable, Hashable {
    public var id: String
    public var role: JoinRole
    /// The only site that it admits nodes to, or `nil` for any.
    public var site: String?
    /// When it expires, in milliseconds since 1970.
    public var expirationMilliseconds: UInt64
    public var nodeCountMax: Int?
    /// The current members that joined with it.
    public var nodeIDs: [UInt64]
}

extension ReplicatedMetadataEngine {
    /// Creates a token for a ``ClusterConfiguration/Invitation``. The cluster stores only its hash.
    ///
    /// - Parameters:
    ///   - role: The role of the nodes that join with it.
    ///   - site: Their site, or `nil` to let each node name its own.
    ///   - lifetime: How long it admits nodes. Nodes that have joined stay when it expires.
    ///   - nodeCountMax: How many of its nodes can be in the cluster at the same time.
    public func createJoinToken(
        role: JoinRole, site: String? = nil, lifetime: Duration = .seconds(86_400), nodeCountMax: Int = 16
    ) async throws(MetadataError) -> (token: String, id: String) {
        let milliseconds = try lifetime.checkedMilliseconds("lifetime")
        guard let cluster = try await currentStatus().cluster else {
            throw MetadataError(.unavailable, "this node has no cluster yet")
        }
        let secret = JoinSecret(of: ClusterID(cluster))
        let token = JoinToken(
            hash: secret.hash, role: role == .reader ? .reader : .member, site: site, nodeCountMax: nodeCountMax)
        try await change(.addToken(token, milliseconds: milliseconds))
        return (secret.text, token.id)
    }

    /// Returns the tokens that have not been revoked, oldest first.
    public func joinTokens() async throws(MetadataError) -> [JoinTokenStatus] {
        try await currentStatus().topology.tokens.filter { !$0.isRevoked }.map {
            JoinTokenStatus(
                id: $0.id, role: $0.role == .reader ? .reader : .member, site: $0.site, expirationMilliseconds: $0.expiresAt,
                nodeCountMax: $0.nodeCountMax, nodeIDs: $0.nodes.map(\.rawValue))
        }
    }

    /// Stops a token from admitting more nodes.
    public func revokeJoinToken(id: String) async throws(MetadataError) { try await change(.revokeToken(id: id.lowercased())) }

    /// Admits the node that sent the request, if its token allows that. Repeating a request gives the same id.
    ///
    /// - Throws: ``MetadataError/Code/membershipRefused`` for a token that is unknown, expired, revoked or used up.
    public func admit(_ request: ClusterConfiguration.Invitation.Request) async throws(MetadataError)
        -> ClusterConfiguration.Invitation.Answer
    {
        guard let secret = JoinSecret(parsing: request.token ?? ""), let incarnation = UInt64(request.incarnation, radix: 16),
            request.clusterId.map({ UInt64($0) != nil }) ?? true
        else {
            throw MetadataError(.invalidArgument, "the request to join is malformed")
        }
        let join = JoinRequest(
            tokenHash: secret.hash, incarnation: Incarnation(incarnation),
            address: try Self.checked(address: request.address), site: request.site, zone: request.zone ?? "",
            version: ClusterVersion(request.supportedVersion), node: request.id.map { NodeID($0) },
            cluster: request.clusterId.flatMap { UInt64($0) }.map { ClusterID($0) })
        guard case .joined(let grant) = try await Self.carryOut(.join(join), replicated, timeout) else {
            throw MetadataError(.outcomeUnknown, "the leader did not name the node's id")
        }
        return .init(
            id: grant.node.rawValue, clusterId: "\(grant.cluster)", role: grant.profile.role.name, site: grant.profile.site,
            members: grant.members.map { .init(id: $0.node.rawValue, address: String(decoding: $0.address, as: UTF8.self)) })
    }
}
