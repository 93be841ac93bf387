import AdminDocuments
import MetadataState
import NIOHTTP1
import Raft
import ReplicaCore
import Replication
import TextFormats

extension AdminRoute {
    /// Not among `all`: a join token allows this and nothing else, and no other credentials allow it.
    package static let join = AdminRoute(
        .POST, "/join", action: "join", audit: .always, hasBody: true, bodyByteCountMax: 4 << 10,
        event: { _, answer in
            guard let answer, let node = try? AdminJSON.decode(JoinDocument.self, answer) else { return nil }
            return AuditEvent(action: "join", target: "node=\(node.id) role=\(node.role) site=\(node.site)")
        }
    ) { call throws(AdminError) in
        guard case .joinToken(_, let hash) = call.caller,
            case .joined(let grant) = try await call.outcome(of: .join(try call.joinRequest(tokenHash: hash)))
        else { throw AdminError(.internalServerError, "InternalError", "The join returned an unexpected result.") }
        let members = grant.members.map { member in
            NewNodeRequest(id: member.identity.node.rawValue, address: String(decoding: member.address, as: UTF8.self))
        }
        return AdminJSON.encode(
            JoinDocument(
                id: grant.node.rawValue, clusterId: "\(grant.cluster)", role: grant.profile.role.name, site: grant.profile.site,
                members: members))
    }

    static let createToken = AdminRoute(
        .POST, "/autopilot/tokens", action: "create-token", audit: .always, hasBody: true,
        event: { _, answer in
            guard let answer, let token = try? AdminJSON.decode(JoinTokenDocument.self, answer) else { return nil }
            return AuditEvent(action: "create-token", target: "id=\(token.id) role=\(token.role)")
        }
    ) { call throws(AdminError) in
        let fields = try RequestFields(call.body, known: ["role", "site", "expires_ms", "max_nodes"])
        guard let role = MemberRole(name: try fields.text("role")) else {
            throw .malformed("The field 'role' must be member or reader.")
        }
        let cluster = try call.cluster
        guard let name = await cluster.clusterStatus().clusterId, let id = UInt64(name) else {
            throw AdminError(CommandRefusal.notLeader(nil))
        }
        let (secret, lifetime) = (JoinSecret(of: ClusterID(id)), try fields.milliseconds("expires_ms") ?? 86_400_000)
        var token = JoinToken(
            hash: secret.hash, role: role, site: try fields.placeName("site"),
            nodeCountMax: Int(try fields.number("max_nodes", in: 1...UInt64(UInt32.max)) ?? 16))
        let time = cluster.clusterTime
        _ = try await call.applied(.changeTopology(.addToken(token, milliseconds: lifetime)))
        let stored = await cluster.topology().tokens.first { $0.hash == token.hash }
        token.expiresAt = stored?.expiresAt ?? (time + lifetime)
        var document = JoinTokenDocument(token, at: time)
        document.token = secret.text
        return AdminJSON.encode(document)
    }

    static let listTokens = AdminRoute(.GET, "/autopilot/tokens", action: "list-tokens", audit: .withCredentials) {
        call throws(AdminError) in
        let cluster = try call.cluster
        let tokens = await cluster.topology().tokens.filter { !$0.isRevoked }
        return AdminJSON.encode(JoinTokenListDocument(tokens: tokens.map { JoinTokenDocument($0, at: cluster.clusterTime) }))
    }

    static let revokeToken = AdminRoute(.DELETE, "/autopilot/tokens/{id}", action: "revoke-token", audit: .always) {
        call throws(AdminError) in
        guard JoinTokenDocument.isID(call.pathID) else { throw .malformed(JoinTokenDocument.idHint) }
        return try await call.applied(.changeTopology(.revokeToken(id: call.pathID.lowercased())))
    }
}

extension AdminCall {
    fileprivate func joinRequest(tokenHash: [UInt8]) throws(AdminError) -> JoinRequest {
        let fields = try RequestFields(
            body, known: ["address", "incarnation", "supported_version", "site", "zone", "id", "cluster_id"])
        let digits = try fields.text("incarnation")
        guard digits.utf8.count == 16, digits.allSatisfy(\.isHexDigit), let number = UInt64(digits, radix: 16), number > 0
        else {
            throw .malformed("The field 'incarnation' must have 16 hexadecimal digits, which are not all 0.")
        }
        guard let version = try fields.number("supported_version", in: 1...UInt64(UInt32.max)) else {
            throw .malformed("The field 'supported_version' is missing.")
        }
        var current: ClusterID?
        if let text = try fields.textIfAny("cluster_id") {
            guard let id = UInt64(text) else { throw .malformed("The field 'cluster_id' must be a string of decimal digits.") }
            current = ClusterID(id)
        }
        return JoinRequest(
            tokenHash: tokenHash, incarnation: Incarnation(number), address: Array(try fields.address().utf8),
            site: try fields.placeName("site"), zone: try fields.placeName("zone") ?? "",
            version: ClusterVersion(UInt32(version)),
            node: try fields.number("id", in: 1...UInt64(Int64.max)).map { NodeID($0) }, cluster: current)
    }
}

extension JoinTokenDocument {
    fileprivate init(_ token: JoinToken, at time: UInt64) {
        self.init(
            id: token.id, role: token.role.name, site: token.site, expires: ISODate.text(milliseconds: token.expiresAt),
            expired: time >= token.expiresAt, maxNodes: UInt64(token.nodeCountMax ?? Int(UInt32.max)), nodes: token.nodes.count)
    }
}
