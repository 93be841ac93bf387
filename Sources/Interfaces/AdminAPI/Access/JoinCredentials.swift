import AdminDocuments
import HTTP1Server
import NIOHTTP1
import ReplicaCore
import Replication

/// Who may call `POST /join`. Only the hash of a token goes any further than this.
enum JoinCredentials {
    /// Keeps strangers from giving the leader commands. Whether a known token allows the join is the leader's decision.
    static func check(_ request: HTTPRequest, in cluster: (any ClusterAdministration)?) async throws(AdminError) -> AdminCaller
    {
        guard let cluster else { throw .notInCluster }
        let fields = request.headers["Authorization"]
        guard fields.count == 1, let text = AdminCredentials.bearer(fields[0]) else {
            throw AdminError(
                .unauthorized, "Unauthorized", "This request requires a join token (Authorization: Bearer …).",
                headers: ["WWW-Authenticate": "Bearer realm=\"rustfs-metadata\""])
        }
        guard let secret = JoinSecret(parsing: String(decoding: text, as: UTF8.self)) else {
            throw AdminError(.forbidden, "InvalidJoinToken", "This is not a join token, or it is incomplete.")
        }
        let given = secret.hash
        func caller() async -> AdminCaller? {
            await cluster.topology().tokens.first { $0.hash == given }.map { .joinToken(id: $0.id, hash: given) }
        }
        if let known = await caller() { return known }
        let status = await cluster.clusterStatus()
        let isOwn = status.clusterId == "\(secret.cluster)"
        // This node may not have applied the token yet. Those from before a promotion come with its first state.
        if isOwn || status.appliedIndex == 0 { try await cluster.catchUp() }
        if let known = await caller() { return known }
        throw AdminError(
            .forbidden, "InvalidJoinToken",
            isOwn
                ? "This cluster does not know the join token. Create one with `rustfs-admin autopilot token`."
                : "The join token was made by another cluster (\(secret.cluster)).")
    }
}

extension HTTPRequest {
    /// Without the query, and without a join token that was mistaken for its id.
    var loggedPath: Substring {
        let (path, tokens) = (target.prefix { $0 != "?" && $0 != "#" }.prefix(128), "/autopilot/tokens/")
        return path.hasPrefix(tokens) && !JoinTokenDocument.isID(path.dropFirst(tokens.count)) ? tokens[...] : path
    }
}
