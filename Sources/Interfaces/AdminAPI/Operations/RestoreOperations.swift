import AdminDocuments
import MetadataState
import NIOHTTP1
import Replication

extension AdminRoute {
    static let restore = AdminRoute(
        .GET, "/metadata/restores", action: "restore-progress", audit: .withCredentials,
        parameters: ["lost_from", "revoked_from"]
    ) {
        call throws(AdminError) in
        guard let start = Int(call.query["lost_from"] ?? "0"), start >= 0 else {
            throw .malformed("lost_from must be a non-negative integer.")
        }
        guard let first = Int(call.query["revoked_from"] ?? "0"), first >= 0 else {
            throw .malformed("revoked_from must be a non-negative integer.")
        }
        guard var restore = try call.snapshots.detailedRestore(lostFrom: start) else {
            throw AdminError(
                .notFound, "NoRestore", "No restore has been requested since this node started. POST to this path to start one."
            )
        }
        if restore.state == .done, let all = (try? call.node)?.restorer.progress?.revocations, !all.isEmpty {
            restore.revokedCount = all.count
            restore.revoked = all.dropFirst(first).prefix(RevocationDocument.pageCountMax).map {
                RevocationDocument(kind: $0.kind, account: $0.account, name: $0.name, outcome: $0.outcome.rawValue)
            }
        }
        return AdminJSON.encode(restore)
    }

    /// Begins; how far it is `GET` tells.
    static let restoreSnapshot = AdminRoute(
        .POST, "/metadata/restores", action: "restore-snapshot", audit: .always, hasBody: true,
        event: { call, _ in
            let path = try? RequestFields(call.body, known: ["path", "base", "skip_lost"]).text("path")
            return path.map { AuditEvent(action: "restore-snapshot", target: "file=\($0.prefix(256))") }
        }
    ) { call throws(AdminError) in
        let fields = try RequestFields(call.body, known: ["path", "base", "skip_lost"])
        var request = RestoreRequest(path: try fields.text("path"))
        request.base = try fields.textIfAny("base")
        request.skipLost = try fields.flag("skip_lost")
        return AdminJSON.encode(try await call.snapshots.begin(request))
    }
}
