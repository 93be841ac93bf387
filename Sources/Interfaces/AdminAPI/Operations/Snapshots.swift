import AdminDocuments
import NIOHTTP1

extension AdminRoute {
    static let snapshot = AdminRoute(
        .GET, "/metadata/snapshots", action: "snapshot-progress", audit: .withCredentials,
        parameters: ["export_id", "lost_from"]
    ) { call throws(AdminError) in
        guard let start = Int(call.query["lost_from"] ?? "0"), start >= 0 else {
            throw .malformed("lost_from must be a non-negative integer.")
        }
        let id = call.query["export_id"]
        guard let export = try call.snapshots.detailedExport(id, lostFrom: start) else {
            throw AdminError(
                .notFound, "NoSnapshot",
                id == nil
                    ? "No snapshot has been requested since this node started. POST to this path to create one."
                    : "This node has no export with this export_id. It keeps only its latest exports, and none across a restart."
            )
        }
        return AdminJSON.encode(export)
    }

    /// Begins; how far it is `GET` tells.
    static let createSnapshot = AdminRoute(
        .POST, "/metadata/snapshots", action: "create-snapshot", audit: .always, hasBody: true
    ) { call throws(AdminError) in
        let fields = try RequestFields(
            call.body,
            known: [
                "path", "with_data", "rate_mib", "consistency", "skip_lost", "without_claim", "without_copy", "self_contained",
            ])
        var request = SnapshotFileRequest(
            path: try fields.textIfAny("path"), withData: try fields.flag("with_data"),
            rateMib: try fields.number("rate_mib", in: 1...100_000), consistency: try fields.choice("consistency"),
            skipLost: try fields.flag("skip_lost"))
        request.withoutClaim = try fields.flag("without_claim")
        request.withoutCopy = try fields.flag("without_copy")
        request.selfContained = try fields.flag("self_contained")
        if request.selfContained == true { request.withData = true }
        if request.skipLost == true, request.withData == false {
            throw .malformed("skip_lost needs with_data, because no bodies are read without it.")
        }
        return AdminJSON.encode(try await call.snapshots.begin(request))
    }
}
