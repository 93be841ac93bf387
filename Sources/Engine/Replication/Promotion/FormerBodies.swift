import BodyIdentity
import Engines
import FileAccess
import KeyValueStore
import MetadataState
import NIOPosix
import ObjectDataStore

/// The local bodies of a `FormerState`, for reading. Each gets another name first, because the node may be running in its new
/// cluster, which deletes them when it likes.
final class FormerBodies: BodyStore {
    private static let readOnly = EngineError(.unavailable, "a former state takes no writes")

    let lifetimes = BodyLifetimes { _ in }
    private let files: ObjectDataStore

    /// Blocks. The caller removes `folder` afterwards.
    ///
    /// - Parameter state: nil leaves the store empty.
    init(of state: RocksDBSnapshot?, from root: String, in folder: String, _ node: RaftNodeConfiguration) throws {
        let fileSystem = node.fileSystem
        try fileSystem.removeAll(folder)
        // Fails if `root` is missing, which must not pass for the loss of all bodies.
        try fileSystem.makeDirectory(folder)
        files = try ObjectDataStore(root: folder, fileSystem: fileSystem, node: 0, threads: .singleton, logger: node.logger)
        guard let state else { return }
        var next: BodyID?
        repeat {
            let page = try MetadataReader(state, tier: .all).localBodies(after: next, recordCountMax: 1000)
            for (directory, ids) in Dictionary(grouping: page.bodies.map(\.id), by: { ObjectDataStore.Directory(of: $0) }) {
                try fileSystem.makeDirectories("\(folder)/\(directory)")
                for id in ids { try Self.link(id, in: root, as: "\(folder)/\(directory)/\(id)", fileSystem) }
            }
            next = page.next
        } while next != nil
    }

    /// A missing body shows when it is read.
    private static func link(_ id: BodyID, in root: String, as target: String, _ fileSystem: any FileSystem) throws {
        for path in ObjectDataStore.formerPaths(of: id, in: root) {
            do throws(FileSystemError) { return try fileSystem.duplicate(path, as: target, mayLink: true) } catch {
                guard error.code == .notFound else { throw error }
            }
        }
    }

    func makeReader(for purpose: BodyReadPurpose) -> any StoredBodyReader { FileBodyReader(files, fallback: nil, for: purpose) }

    var heldCount: Int { 0 }
    func makeBodyID() -> BodyID { files.makeID() }
    func makeWriter() async throws(EngineError) -> any ObjectBodyWriter { throw Self.readOnly }
    func makeWriter(returning id: BodyID) async throws(EngineError) -> any ObjectBodyWriter { throw Self.readOnly }
    func discard(_ ids: [BodyID]) async {}
    func findKeepers(of ids: [BodyID], asOf index: UInt64) async -> [[UInt64]?] { ids.map { _ in nil } }
    func abandonReturn(of ids: [BodyID]) {}
}
