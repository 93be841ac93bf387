package import AdminDocuments

/// Has a node write its state to a file, a backup, and the cluster take the state of one.
package protocol SnapshotAdministration: Sendable {
    /// How far the file is that was asked for last; nil: none was.
    var export: SnapshotExportDocument? { get }

    /// An export with one page of its lost objects, for administrators only. Nil if the node does not know it.
    /// - Parameter id: nil for the latest export.
    func detailedExport(_ id: String?, lostFrom start: Int) -> SnapshotExportDocument?

    /// Begins to write. - Throws: why not.
    func begin(_ request: SnapshotFileRequest) async throws(AdminError) -> SnapshotExportDocument

    /// How far the restore is that was asked for last; nil: none was.
    var restore: RestoreDocument? { get }

    /// The same for administrators only, because it names objects: in its error, and in one page of the lost ones.
    func detailedRestore(lostFrom start: Int) -> RestoreDocument?

    /// Begins to replace the state of the cluster. - Throws: why not.
    func begin(_ request: RestoreRequest) async throws(AdminError) -> RestoreDocument
}

extension SnapshotAdministration {
    package func detailedRestore(lostFrom start: Int) -> RestoreDocument? { restore }
}
