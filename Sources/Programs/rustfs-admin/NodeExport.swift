import AdminDocuments
import NIOHTTP1

/// Asks a node about one of its exports, whatever others it has begun since.
struct NodeExport {
    let node: AdminClient
    /// Nil for a node of release 1.0.0, which reports only its latest export.
    let id: String?
    /// Where the snapshot goes.
    let location: String
    /// Tells this export from a later one if there is no `id`.
    var matches: (SnapshotExportDocument) -> Bool = { _ in true }

    var target: String { "/metadata/snapshots\(id.map { "?export_id=\($0)" } ?? "")" }

    func progress(lostFrom start: Int = 0, seconds: Int = 60) async throws(AdminFailure) -> SnapshotExportDocument {
        let page = start == 0 ? "" : "\(id == nil ? "?" : "&")lost_from=\(start)"
        do throws(AdminFailure) {
            let bytes = try await node.ask(.GET, target + page, seconds: seconds)
            let export = try AdminClient.decode(SnapshotExportDocument.self, bytes)
            if export.exportId == id, id != nil || matches(export) { return export }
        } catch { if error.document.code != "NoSnapshot" { throw error } }
        throw .unknown("The node has restarted or begun other snapshots, and no longer reports on \(location).")
    }

    /// Adds the remaining pages of the lost objects.
    func withAllLost(_ export: SnapshotExportDocument) async throws(AdminFailure) -> SnapshotExportDocument {
        guard let count = export.lostCount else { return export }
        var lost = export.lost ?? []
        while lost.count < count {
            guard let more = try await progress(lostFrom: lost.count).lost, !more.isEmpty else {
                throw .badAnswer("The node lists fewer lost objects than it has counted.")
            }
            lost += more
        }
        var whole = export
        whole.lost = lost
        return whole
    }
}
