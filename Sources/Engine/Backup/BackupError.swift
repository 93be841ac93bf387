package import BodyIdentity
package import FileAccess
package import KeyValueStore
package import MetadataState

/// Why a backup was not made, read or restored; each says to the operator what is wrong and what to do about it.
package enum BackupError: Error, Sendable, CustomStringConvertible {
    // The file.

    /// It is no backup file at all.
    case foreign(path: String, reason: String)
    /// It was made by a newer release.
    case unknownVersion(path: String, UInt32)
    /// It was made at a cluster version that this release does not know.
    case newerState(path: String, UInt32)
    /// Its metadata have another schema than this release's.
    case unknownSchema(path: String, UInt32)
    /// It ends too early.
    case cutShort(path: String, byteCount: UInt64, expected: UInt64?)
    /// It is not what was written.
    case damaged(path: String, reason: String)
    /// A differential backup lacks its base or has another one, or a file cannot be a base.
    case wrongBase(reason: String)

    // Making one.

    case badPath(path: String, reason: String)
    /// There is a file of that name, which is never overwritten.
    case exists(path: String)
    /// One is being made on this node.
    case busy(path: String)
    /// A body that the state names is missing or damaged here, and no other node has given it.
    case body(StoredBody, EngineError)
    /// A record of the state is damaged.
    case state(MetadataStoreFailure)

    // Inspecting.

    /// No temporary directory takes the file's store, for these reasons.
    case nowhereToUnpack(path: String, needed: UInt64, reasons: [String])

    // Restoring.

    /// So many bodies are named, and are not in the file.
    case withoutBodies(path: String, bodies: UInt64, bytes: UInt64)
    /// So many bodies are named, and no place has a good copy. `isCollected`: a collector had passed the unclaimed state.
    case absent(path: String, bodies: UInt64, bytes: UInt64, isCollected: Bool)
    case tooManyLost(path: String, countMax: Int)
    /// A key is missing for encrypted objects or for access keys. The reason is that of the first, in whole sentences.
    case keyless(path: String, what: String, reason: String)
    /// The running cluster does not answer, or does not take a body.
    case cluster(EngineError)
    case notEmpty(directory: String, name: String)
    /// A restore into this directory did not come to its end.
    case interrupted(directory: String, marker: String)
    case inUse(DataDirectoryLockError)
    case bodyStore(reason: String)

    // Anywhere.

    /// A sink or a feed has failed.
    case transfer(reason: String)
    /// An outside store is not configured, is a different one, or does not answer.
    case outsideStore(reason: String)
    /// The collector's horizon has passed the state, and no claim has kept its bodies.
    case collected(store: String)
    case spaceMissing(path: String, needed: UInt64, available: UInt64)
    case reserveNeeded(path: String, needed: UInt64, spare: UInt64, available: UInt64)
    case fileSystem(FileSystemError)
    case store(KeyValueStoreError)
    /// The server is stopping.
    case stopped

    /// The file is at fault, and not the disk, the directory or the moment.
    package var isOfFile: Bool {
        switch self {
        case .foreign, .unknownVersion, .newerState, .unknownSchema, .cutShort, .damaged, .withoutBodies, .collected, .absent,
            .tooManyLost, .wrongBase:
            true
        case .badPath, .exists, .busy, .body, .state, .notEmpty, .interrupted, .inUse, .bodyStore, .spaceMissing, .fileSystem,
            .store, .stopped, .nowhereToUnpack, .outsideStore, .keyless, .cluster, .transfer, .reserveNeeded:
            false
        }
    }

    package var description: String {
        switch self {
        case .foreign(let path, let reason):
            return
                "\(path) is not a rustfs-metadata snapshot file: \(reason). Specify a file that was made by `snapshot create`."
        case .unknownVersion(let path, let version):
            return
                "\(path) has format version \(version), but this release supports \(BackupFormat.version). Use the release that made it, or a newer one."
        case .newerState(let path, let version):
            return
                "\(path) was made at cluster version \(version), but this release supports up to \(BackupFormat.stateVersionMax). Use the release that made it, or a newer one."
        case .unknownSchema(let path, let version):
            return
                "\(path) has metadata schema \(version), but this release supports \(KeySchema.schemaVersion) and \(KeySchema.outsideSchemaVersion). Use the release that made it."
        case .cutShort(let path, let byteCount, let expected):
            let whole = expected.map { " instead of \($0)" } ?? ""
            return
                "\(path) is truncated: it has \(byteCount) bytes\(whole). Copy it again from its source, or use another snapshot."
        case .damaged(let path, let reason):
            return "\(path) is damaged: \(reason). Copy it again from its source, or use another snapshot."
        case .badPath(let path, let reason): return "a snapshot cannot be written to \(path): \(reason)."
        case .exists(let path):
            return "\(path) already exists and will not be overwritten. Choose another name, or remove it first."
        case .busy(let path): return "a snapshot is being written to \(path). Wait for it to finish: only one runs at a time."
        case .body(let body, let error):
            return
                "the body \(body.id), which the metadata refers to, cannot be read (\(error)). If a node that is down has it, start that node and try again. If it is permanently lost, add `--skip-lost` to `snapshot create`, which then saves everything else and lists the objects that it leaves out."
        case .state(let failure):
            return
                "the state is damaged or cannot be read: \(failure). In a cluster, use another node. See docs/troubleshooting/damaged-store.md."
        case .nowhereToUnpack(let path, let needed, let reasons):
            return
                "reading \(path) requires a temporary directory with \(needed) bytes free (\(reasons.joined(separator: "; "))). Specify one with --temp-dir."
        case .withoutBodies(let path, let bodies, let bytes):
            return
                "\(path) refers to \(bodies) bodies (\(bytes) bytes) that it does not contain, so their objects would be unreadable. Restore from a snapshot that was made with data, or drop these objects with `rustfs-metadata restore --skip-lost`."
        case .absent(let path, let bodies, let bytes, let isCollected):
            let cause =
                isCollected
                ? "No claim protects its outside bodies, and the collector's horizon has passed it."
                : "Local bodies are only in a snapshot that was made with data, and outside bodies only in their store."
            return
                "\(path) refers to bodies that are missing or damaged everywhere (\(bodies) in all, \(bytes) bytes), so their objects would be unreadable. \(cause) Nothing has changed. Use another snapshot, repair the store, or pass --skip-lost to list those objects and restore the rest."
        case .tooManyLost(let path, let countMax):
            return
                "\(path) refers to more than \(countMax) bodies that are missing. Nothing has changed. Use another snapshot, or restore everything else into an empty directory with `rustfs-metadata restore --skip-lost`."
        case .keyless(let path, let what, let reason):
            return
                "\(path) has \(what). \(reason) Nothing has changed. Provide the key, or pass --skip-lost to restore them without it."
        case .cluster(let error): return "\(error)."
        case .notEmpty(let directory, let name):
            return "\(directory) is not empty (it contains \(name)). Choose an empty directory, or move its contents away."
        case .interrupted(let directory, let marker):
            return
                "a restore into \(directory) was interrupted (\(marker) exists), so its contents are incomplete. Empty the directory and restore again."
        case .inUse(let error): return "\(error). Stop it first, or choose another directory."
        case .bodyStore(let reason), .outsideStore(let reason), .wrongBase(let reason), .transfer(let reason):
            return reason.last == "." ? reason : "\(reason)."
        case .collected(let store):
            return
                "the snapshot's bodies may have been deleted from the outside store \(store): the collector's horizon has passed this state, and no claim protects it. Pass --without-claim: a restore of that file uses the bodies that still exist."
        case .spaceMissing(let path, let needed, let available):
            return "\(path) needs \(needed) bytes, but only \(available) are available. Free space, or choose another path."
        case .reserveNeeded(let path, let needed, let spare, let available):
            return
                "\(path) has \(available) bytes available. The snapshot needs \(needed), and must leave \(spare) for the node (three times storage.reserved_bytes). Move earlier snapshots away, or choose another path."
        case .fileSystem(let error): return Self.advice(on: error)
        case .store(let error):
            let advice = error.code == .noSpace ? " Free some space and try again." : ""
            return "the key-value store: \(error)\(advice)"
        case .stopped: return "it was interrupted, or the server is stopping: no snapshot was made."
        }
    }

    private static func advice(on error: FileSystemError) -> String {
        switch error.code {
        case .noSpace: "\(error): the disk is full. Free some space, or choose another location."
        case .permission, .readOnly: "\(error). Choose a location that this user can access."
        case .notFound: "\(error). Check the path."
        case .exists, .io, .tooManyOpenFiles, .locked, .notDirectory, .isDirectory, .cannotLink, .other: "\(error)."
        }
    }
}

extension BackupError {
    /// Runs a body that touches files only.
    package static func files<Result>(_ body: () throws(FileSystemError) -> Result) throws(BackupError) -> Result {
        do throws(FileSystemError) { return try body() } catch { throw .fileSystem(error) }
    }

    /// Throws `.spaceMissing` unless the file system has that many bytes available. Blocks.
    package static func requireSpace(_ needed: UInt64, at path: String, _ fileSystem: any FileSystem) throws(BackupError) {
        let available = try files { () throws(FileSystemError) in try fileSystem.knownAvailableByteCount(at: path) }
        if let available, needed > available { throw .spaceMissing(path: path, needed: needed, available: available) }
    }

    /// Like `requireSpace`, but `spare` bytes must remain.
    static func requireSpace(
        _ needed: UInt64, sparing spare: UInt64, at path: String, _ fileSystem: any FileSystem
    ) throws(BackupError) {
        guard spare > 0 else { return try requireSpace(needed, at: path, fileSystem) }
        let available = try files { () throws(FileSystemError) in try fileSystem.availableByteCount(at: path) }
        if needed + spare > available { throw .reserveNeeded(path: path, needed: needed, spare: spare, available: available) }
    }

    /// Runs a body that touches a store only.
    static func store<Result>(_ body: () throws(KeyValueStoreError) -> Result) throws(BackupError) -> Result {
        do throws(KeyValueStoreError) { return try body() } catch { throw .store(error) }
    }

    /// Runs a body that reads records.
    package static func records<Result>(_ body: () throws(MetadataStoreFailure) -> Result) throws(BackupError) -> Result {
        do throws(MetadataStoreFailure) { return try body() } catch { throw .state(error) }
    }
}
