package import Backup
import Engines
import MetadataState

/// A file that contains the state of an engine.
public struct Snapshot: Sendable, Hashable {
    /// An object that a snapshot or a restore has skipped, because its body cannot be read anywhere.
    public struct SkippedObject: Sendable, Hashable {
        public var bucket: String
        public var key: String
        /// Nil for a part of an unfinished upload.
        public var versionID: VersionID?

        init(_ lost: LostObject) {
            (bucket, key) = (lost.bucket, lost.key.description)
            if case .version(let id) = lost.kind { versionID = VersionID(id) }
        }
    }

    public var path: String
    /// The digest of the file, as 32 hexadecimal digits.
    public var id: String
    public var byteCount: UInt64
    /// The index of the last operation that the snapshot includes.
    public var index: UInt64
    public var bucketCount: UInt64
    public var objectCount: UInt64
    /// Whether the snapshot includes the bodies larger than 128 KiB.
    public var hasBodies: Bool
    /// The claim that keeps the snapshot's bodies in outside stores, if it has any there. Those bodies are never in the file.
    public var claim: String?

    init(_ file: BackupFile) {
        path = file.path
        id = file.end.id
        byteCount = file.header.fileByteCount
        index = file.header.index
        bucketCount = file.header.figures.buckets
        objectCount = file.header.figures.objects
        hasBodies = file.header.hasBodies
        claim = file.header.outside?.claim
    }
}

extension MetadataEngine {
    /// Saves all acknowledged writes to a new file on this machine, at 32 MiB per second. Reads and writes continue meanwhile.
    ///
    /// - Parameters:
    ///   - path: A path that ends in `.snap`. The directory must exist, and the file must not.
    ///   - withBodies: Includes bodies over 128 KiB. Without them, the file can restore only a cluster that still has them.
    /// - Throws: ``MetadataError/Code/busy`` while another snapshot is being written, ``MetadataError/Code/noSpace``, or
    ///   ``MetadataError/Code/invalidArgument`` if the path is unsuitable. If objects cannot be read, it saves the rest and throws
    ///   ``MetadataError/Code/corruption`` with ``MetadataError/skippedObjects``. If an outside store refuses the claim, it saves
    ///   the file without one and throws ``MetadataError/Code/unavailable``. The message names the file in both cases.
    public func createSnapshot(at path: String, withBodies: Bool = true) async throws(MetadataError) -> Snapshot {
        try await writeSnapshot(BackupRequest(path: AbsolutePath.of(path), withData: withBodies))
    }

    /// Like ``createSnapshot(at:withBodies:)``, with bodies. The file is in the engine's directory, and is named by the time.
    /// It must leave three times ``EngineConfiguration/reservedByteCount`` free.
    public func createSnapshot() async throws(MetadataError) -> Snapshot {
        try await writeSnapshot(.inDataDirectory(core.directory, reservedByteCount: core.reservedByteCount, withData: true))
    }

    private func writeSnapshot(_ request: BackupRequest) async throws(MetadataError) -> Snapshot {
        try await administering { () async throws(AdministrationError) in try await administrator.awaitStateForBackup() }
        var request = request
        request.reservedByteCount = UInt64(core.reservedByteCount)
        let file: BackupFile
        do throws(BackupError) { file = try await core.exporter.create(request) } catch { throw MetadataError(error) }
        guard let shortfall = file.shortfall else { return Snapshot(file) }
        var error = MetadataError(file.lost.isEmpty ? .unavailable : .corruption, "\(file.path): \(shortfall)")
        error.skippedObjects = file.lost.map { Snapshot.SkippedObject($0) }
        throw error
    }

    /// Drops the ``Snapshot/claim`` of a snapshot that you no longer need, so that its bodies in outside stores can be deleted.
    ///
    /// - Returns: Whether the claim existed.
    @discardableResult
    public func dropClaim(_ name: String) async throws(MetadataError) -> Bool {
        try await administering { () async throws(AdministrationError) in try await administrator.dropClaim(name) }
    }
}

extension EngineConfiguration {
    /// Creates a new engine's directory from a snapshot. No engine may be open on the directory.
    ///
    /// The result is a single node, even if the snapshot came from a cluster. If you open it as the only node of a ``cluster``,
    /// it bootstraps a new cluster with the restored data. If the snapshot has lifecycle rules, they are paused until you
    /// resume them through the server.
    ///
    /// - Parameter path: A file created by ``MetadataEngine/createSnapshot(at:withBodies:)`` or `rustfs-admin`. It must include
    ///   the large bodies, if there are any, and this configuration must have the outside stores that it uses.
    /// - Throws: ``MetadataError/Code/unusableSnapshot``, or ``MetadataError/Code/invalidArgument`` if the directory is not
    ///   empty. A failed restore leaves nothing behind.
    @discardableResult
    public func restore(fromSnapshot path: String) async throws(MetadataError) -> Snapshot {
        let restoring = try await makeRestore()
        do throws(BackupError) { return Snapshot(try await restoring.run(AbsolutePath.of(path))) } catch {
            throw MetadataError(error)
        }
    }

    /// Like ``restore(fromSnapshot:)``, but skips the objects whose bodies are missing everywhere, and returns them.
    public func restoreSkippingLost(fromSnapshot path: String) async throws(MetadataError) -> [Snapshot.SkippedObject] {
        let restoring = try await makeRestore()
        do throws(BackupError) {
            return try await restoring.run(AbsolutePath.of(path), skipsLost: true).lost.map { Snapshot.SkippedObject($0) }
        } catch { throw MetadataError(error) }
    }

    package func makeRestore() async throws(MetadataError) -> BackupRestore {
        let settings: OutsideSettings
        do { settings = try await EngineOpening.outside(self) } catch { throw MetadataError(opening: error) }
        return BackupRestore(
            to: BackupRestore.Target(
                dataDirectory: directory, keyValuePath: paths.keyValue, objectDataPath: paths.objectData,
                otherPaths: [paths.log, paths.snapshots]), outside: settings, logger: logger)
    }
}
