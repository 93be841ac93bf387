package import Backup
import Engines
import FileAccess
import KeyValueStore
import MetadataState
import ObjectDataStore
import Raft
import ReplicaCore

/// Writes the state of a stopped member, or one that was set aside, to a snapshot file (docs/troubleshooting/lost-writes.md).
///
/// It contacts no peer and no outside store. A backup's claim would bring back that of the old cluster, which the operator may have
/// dropped, and until then that one keeps the bodies.
package struct FormerStateExport: Sendable {
    private let node: RaftNodeConfiguration
    private let bodiesPath: String
    private let masterKey: BackupSource.MasterKey

    package init(_ node: RaftNodeConfiguration, bodiesPath: String, masterKey: @escaping BackupSource.MasterKey) {
        (self.node, self.bodiesPath, self.masterKey) = (node, bodiesPath, masterKey)
    }

    /// Blocks its thread as well as suspending: for a program that does nothing else.
    ///
    /// - Parameter shelf: the name of a state that was set aside. The node may then be running.
    /// - Returns: the file, and sentences for the operator.
    package func run(_ request: BackupRequest, shelf: String?, program: String) async throws -> (
        file: BackupFile, notes: [String]
    ) {
        let (directory, fileSystem, shelves) = (node.dataDirectory, node.fileSystem, try Shelf.names(node))
        let choices =
            shelves.isEmpty
            ? "No state was set aside." : "For an earlier state, pass --set-aside with \(shelves.joined(separator: " or "))."
        if let shelf, !shelves.contains(shelf) {
            throw RaftNodeError.promotion("\(node.logDirectory) has no \(shelf). \(choices)")
        }
        var lock: DataDirectoryLock?
        do throws(DataDirectoryLockError) {
            if shelf == nil { lock = try DataDirectoryLock(directory: directory, fileSystem: fileSystem) }
        } catch {
            guard case .inUse = error else { throw error }
            throw RaftNodeError.promotion("\(error). Stop it, or run `rustfs-admin metadata snapshot create`. \(choices)")
        }
        defer { withExtendedLifetime(lock) {} }
        guard let contents = try NodeIdentityFile(dataDirectory: directory, fileSystem: fileSystem).load(), !contents.isMoving
        else {
            throw RaftNodeError.promotion(
                "the node is moving between two clusters. Repeat `rejoin` or start it, and then try again")
        }
        let isAccepted = try node.fileSystem.exists("\(node.logDirectory)/\(NodeDirectories.acceptName)")
        guard let state = try FormerState.open(node, of: contents.identity, shelf: shelf, acceptsDamagedLog: isAccepted) else {
            throw RaftNodeError.promotion(
                shelf.map { "\($0) holds no state: the node had none, or founded the next cluster with it" }
                    ?? "the node has no state of its current cluster yet. \(choices)")
        }
        defer { state.close() }
        let file = try await write(state, request, program: program)

        var notes: [String] = []
        if isAccepted {
            let use = state.log == nil ? "is damaged and was not used" : "was accepted as it is"
            notes.append("The log \(use). Acknowledged writes after entry \(state.machine.appliedIndex) may be missing.")
        }
        if state.committed < state.machine.appliedIndex {
            notes.append("The entries after \(state.committed) may be writes that were never acknowledged.")
        }
        if let index = state.skippedRestore { notes.append("Entry \(index) restores a snapshot. The file ends before it.") }
        if state.machine.outside != nil {
            notes.append("The file has no claim on its outside bodies. Keep its cluster's claim until you have copied them.")
        }
        if shelf == nil, !shelves.isEmpty { notes.append("This is the node's current state. \(choices)") }
        return (file, notes)
    }

    private func write(_ state: FormerState, _ request: BackupRequest, program: String) async throws -> BackupFile {
        let (store, cluster) = (state.store, BackupHeader.Cluster(of: state.machine.state))
        if state.machine.outside != nil, state.committed < state.machine.appliedIndex {
            let (version, committed) = (
                state.machine.state.version, state.machine.restore.shift.stateIndex(of: state.committed)
            )
            try StateAmendment.apply([.branch(.random(), committed: committed, version: version)], to: store)
        }
        let folder = "\(bodiesPath)/\(ObjectDataStore.formerBodiesName)"
        defer { try? node.fileSystem.removeAll(folder) }
        let bodies = try FormerBodies(of: request.withData ? store.makeSnapshot() : nil, from: bodiesPath, in: folder, node)
        var source = BackupSource(
            keyValuePath: state.folder.path, fileSystem: node.fileSystem, bodies: bodies, store: { store },
            cluster: { _ in cluster })
        source.masterKey = masterKey
        return try await BackupExporter(source, program: program).create(request)
    }
}
