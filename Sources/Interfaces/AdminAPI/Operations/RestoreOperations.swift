import AdminDocuments
import NIOHTTP1

extension AdminRoute {
    static let restore = AdminRoute(
        .GET, "/metadata/restores", action: "restore-progress", audit: .withCredentials, parameters: ["lost_from"]
    ) {
        call throws(AdminError) in
        guard let start = Int(call.query["lost_from"] ?? "0"), start >= 0 else {
            throw .malformed("lost_from must be a non-negative integer.")
        }
        guard let restore = try call.snapshots.detailedRestore(lostFrom: start) else {
            throw AdminError(
                .notFound, "NoRestore", "No restore has been requested since this node started. POST to this path to start one."
            )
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
