import Backup
import Engines
import MetadataState
import NIOHTTP1
import Synchronization

/// The snapshots that this node has sent in full. One counts as a backup only when its client confirms that it is stored.
final class FinishedDownloads: Sendable {
    private struct State {
        /// The backup is nil if the snapshot cannot restore everything.
        var recent: [(id: String, backup: LastBackup?)] = []
        /// Nil if the download that began last is not whole.
        var latestID: String?
    }

    /// A client confirms right after its download, so few others come between.
    private static let countMax = 16

    private let state = Mutex(State())

    func forgetLatest() { state.withLock { $0.latestID = nil } }

    func add(_ file: BackupFile, mayLag: Bool) {
        state.withLock { state in
            if state.recent.count == Self.countMax { state.recent.removeFirst() }
            state.recent.append((file.end.id, mayLag ? nil : LastBackup(file)))
            state.latestID = file.end.id
        }
    }

    /// - Returns: the snapshot's id.
    func confirm(_ id: String?, on node: AdministeredNode) async throws(AdminError) -> String {
        let known = state.withLock { $0 }
        guard let found = known.recent.last(where: { $0.id == id ?? known.latestID }) else {
            throw AdminError(
                .notFound, "NoSnapshot",
                "This node knows of no such complete download. It broke off, came from another node, or preceded a restart.")
        }
        guard let backup = found.backup else {
            throw AdminError(
                .conflict, "IncompleteBackup",
                "The snapshot does not count as a good backup: it lacks bodies or a claim, or may lack the latest writes.")
        }
        try await node.administering { () async throws(AdministrationError) in try await node.administrator.noteBackup(backup) }
        return found.id
    }
}
