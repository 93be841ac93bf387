import BodyIdentity
package import Engines
package import FileAccess
import KeyValueStore
package import Logging
package import MetadataState
import NIOCore
import NIOPosix
import ObjectDataStore

/// Makes the data directory of a new node out of a backup file, while no server runs on it.
///
/// The node is alone: sessions, members and cluster of the state are dropped, whatever it was taken of, and a server with
/// `engine_type: replicated` founds a new cluster with it. Everything is compared with its checksums twice: before the first byte is
/// written, and as it is. A feed can be read only once, so its damage is found on the way.
///
/// ```
///   verify ─► marker ─► store: unpack, open, check ─► proof ─► bodies ─► leave the cluster ─► remove the marker
/// ```
///
/// As long as the marker is there no server starts on the directory (`refuseInterrupted`): a crash leaves nothing that looks whole.
package struct BackupRestore: Sendable {
    /// Where a server will look.
    package struct Target: Sendable {
        package var dataDirectory: String
        package var keyValuePath: String
        package var objectDataPath: String
        /// What else must be empty: the Raft log and snapshots of an earlier life would contradict the state.
        package var otherPaths: [String]

        package init(dataDirectory: String, keyValuePath: String, objectDataPath: String, otherPaths: [String] = []) {
            self.dataDirectory = dataDirectory
            self.keyValuePath = keyValuePath
            self.objectDataPath = objectDataPath
            self.otherPaths = otherPaths
        }

        var marker: String { "\(dataDirectory)/\(BackupRestore.markerName)" }
    }

    package static let markerName = "RESTORING"
    /// Holds the master keys that no configuration has, one on each line.
    package static let masterKeyName = "master.key"
    /// What file systems put into a directory.
    private static let foreignName = "lost+found"
    /// What an empty directory may have in it besides empty ones.
    private static let harmlessNames: Set<String> = ["LOCK", foreignName]

    private let target: Target
    private let outside: OutsideSettings
    private let fileSystem: any FileSystem
    private let logger: Logger

    package init(
        to target: Target, outside: OutsideSettings = OutsideSettings(), fileSystem: any FileSystem = POSIXFileSystem(),
        logger: Logger
    ) {
        self.outside = outside
        self.target = target
        self.fileSystem = fileSystem
        self.logger = logger
    }

    /// For a server that starts. - Throws: `.interrupted`, `.fileSystem`.
    package static func refuseInterrupted(_ dataDirectory: String, fileSystem: any FileSystem) throws(BackupError) {
        let marker = "\(dataDirectory)/\(markerName)"
        let isThere = try BackupError.files { () throws(FileSystemError) in try fileSystem.exists(marker) }
        if isThere { throw .interrupted(directory: dataDirectory, marker: marker) }
    }

    package func run(
        _ path: String, skipsLost: Bool = false, keys: (any KeyProbe)? = nil
    ) async throws(BackupError) -> BackupFile {
        try await run(OpenedBackup(opening: path, fileSystem: fileSystem), skipsLost: skipsLost, keys: keys)
    }

    /// Blocks its thread as well as suspending: for a program that does nothing else.
    ///
    /// - Parameters:
    ///   - base: the full backup, if the file is differential.
    ///   - skipsLost: objects whose bodies are neither intact in the file nor in an outside store are given up, and those whose keys
    ///     are missing are listed. Otherwise the file is refused.
    ///   - keys: nil leaves the keys untried.
    /// - Returns: what was restored, and what was given up.
    /// - Throws: `BackupError`; nothing is left then but empty directories, or, where not even that is possible, the marker.
    package func run(
        _ file: OpenedBackup, base: OpenedBackup? = nil, skipsLost: Bool = false, keys: (any KeyProbe)? = nil
    ) async throws(BackupError) -> BackupFile {
        try file.requirePair(with: base)
        let figures = file.header.figures
        if figures.bodies > 0, !file.header.hasBodies, !skipsLost, outside.stores.isEmpty {
            throw .withoutBodies(path: file.path, bodies: figures.bodies, bytes: figures.bodyBytes)
        }
        for store in file.header.outside?.stores ?? [] where !file.header.isSelfContained {
            _ = try outside.client(neededBySnapshot: store.name)
        }
        var damaged: Set<BodyID> = []
        for case let part? in [file, base] where !part.isFeed { damaged.formUnion(try part.verify(skipsDamage: skipsLost)) }
        try Self.refuseInterrupted(target.dataDirectory, fileSystem: fileSystem)
        for directory in [target.dataDirectory, target.keyValuePath, target.objectDataPath] + target.otherPaths {
            let name = try BackupError.files { () throws(FileSystemError) in try firstFile(in: directory) }
            if let name { throw .notEmpty(directory: directory, name: name) }
        }
        try BackupError.files { () throws(FileSystemError) in try fileSystem.makeDirectories(target.dataDirectory) }
        let lock: DataDirectoryLock
        do throws(DataDirectoryLockError) {
            lock = try DataDirectoryLock(directory: target.dataDirectory, fileSystem: fileSystem)
        } catch { throw .inUse(error) }
        let restored: BackupFile
        do throws(BackupError) {
            try BackupError.files { () throws(FileSystemError) in try prepare() }
            try BackupError.requireSpace(file.header.storeByteCount, at: target.keyValuePath, fileSystem)
            let bodyByteCount = max(figures.framedBodyByteCount, file.header.savedBodies.bytes)
            try BackupError.requireSpace(bodyByteCount, at: target.objectDataPath, fileSystem)
            restored = try await write(file, base, damaged: damaged, skipsLost: skipsLost, keys)
        } catch {
            withExtendedLifetime(lock) { tidyUp() }
            throw error
        }
        // It is whole. If this fails, the marker is there or not; nothing is taken back without it.
        try BackupError.files { () throws(FileSystemError) in
            try fileSystem.unlink(target.marker)
            try fileSystem.synchronizeDirectory(target.dataDirectory)
        }
        withExtendedLifetime(lock) {}
        return restored
    }

    /// - Returns: its path from there; nil: there is nothing but directories.
    private func firstFile(in directory: String) throws(FileSystemError) -> String? {
        var rest = [directory]
        while let path = rest.popLast() {
            let names: [String]
            do throws(FileSystemError) { names = try fileSystem.list(path) } catch {
                if error.code == .notFound { continue }
                throw error
            }
            for name in names.sorted() where !Self.harmlessNames.contains(name) {
                let child = "\(path)/\(name)"
                guard try fileSystem.status(child).isDirectory else { return String(child.dropFirst(directory.count + 1)) }
                rest.append(child)
            }
        }
        return nil
    }

    /// The marker is durable before anything else is written.
    private func prepare() throws(FileSystemError) {
        let text = "A restore is in progress or was interrupted. This directory is incomplete.\n"
        let marker = try fileSystem.open(target.marker, .createNew)
        try marker.write(Array(text.utf8))
        try marker.synchronize()
        try fileSystem.synchronizeDirectory(target.dataDirectory)
        for path in [target.keyValuePath, target.objectDataPath] { try fileSystem.makeDirectories(path) }
    }

    /// The marker goes last, and stays where anything else does.
    private func tidyUp() {
        do throws(FileSystemError) {
            for directory in [target.keyValuePath, target.objectDataPath] { try removeContent(of: directory) }
            try fileSystem.removeAll("\(target.dataDirectory)/\(Self.masterKeyName)")
            try fileSystem.removeAll(target.marker)
            try fileSystem.synchronizeDirectory(target.dataDirectory)
        } catch {
            logger.error("Failed to remove the partially restored files", metadata: ["error": "\(error)"])
        }
    }

    /// The directory itself may be where a disk is mounted.
    private func removeContent(of directory: String) throws(FileSystemError) {
        do throws(FileSystemError) {
            for name in try fileSystem.list(directory) where name != Self.foreignName {
                try fileSystem.removeAll("\(directory)/\(name)")
            }
            try fileSystem.synchronizeDirectory(directory)
        } catch {
            if error.code != .notFound { throw error }
        }
    }

    // MARK: Writing

    private func write(
        _ file: OpenedBackup, _ base: OpenedBackup?, damaged: Set<BodyID>, skipsLost: Bool, _ keys: (any KeyProbe)?
    ) async throws(BackupError) -> BackupFile {
        let threads = NIOThreadPool(numberOfThreads: 1)
        threads.start()
        let reader = BackupReader(file, damaged: damaged, threads: threads)
        let store: RestoredStore
        do throws(BackupError) {
            try await reader.unpackStore(into: target.keyValuePath, fileSystem)
            try BackupError.files { () throws(FileSystemError) in try fileSystem.synchronizeDirectory(target.keyValuePath) }
            store = try RestoredStore(at: target.keyValuePath, expecting: file)
        } catch {
            try? await threads.shutdownGracefully()
            throw error
        }
        let lineage = OutsideID.random()
        var begun: RestoreProof?
        do throws(BackupError) {
            var proof = try await RestoreProof(
                of: file, in: store.store, as: lineage, replacing: nil, skipsLost: skipsLost, outside, threads: threads,
                logger: logger)
            begun = proof
            try await proof.claim()
            try await proof.run(damaged: damaged, keys: { keys })
            if proof.findings.rescuedCount > 0 {
                // The header does not count the outside bodies that now come from the base.
                let needed = try BackupFigures(of: store.store.makeSnapshot()).framedBodyByteCount
                try BackupError.requireSpace(needed, at: target.objectDataPath, fileSystem)
            }
            let baseReader = base.map { BackupReader($0, damaged: damaged, threads: threads) }
            try await writeBodies(of: file, reader, baseReader, movedCount: proof.movedCount, store, threads)
            var restored = file.summary
            (restored.lost, restored.findings) = (proof.lost, proof.findings)
            restored.hasPausedLifecycle = try store.finish(as: lineage)
            try keep(proof.recoveredSecrets)
            restored.restoredClaim = await proof.finder.stores.claimName
            try? await threads.shutdownGracefully()
            return restored
        } catch {
            try? await threads.shutdownGracefully()
            store.close()
            await begun?.abandon()
            throw error
        }
    }

    private func keep(_ secrets: [String]) throws(BackupError) {
        if secrets.isEmpty { return }
        let (directory, text) = (target.dataDirectory, secrets.map { "\($0)\n" }.joined())
        try BackupError.files { () throws(FileSystemError) in
            try fileSystem.replaceFile("\(directory)/\(Self.masterKeyName)", in: directory, with: Array(text.utf8))
        }
    }

    /// Reads both files to their ends.
    private func writeBodies(
        of file: OpenedBackup, _ reader: BackupReader, _ base: BackupReader?, movedCount: UInt64, _ store: RestoredStore,
        _ threads: NIOThreadPool
    ) async throws(BackupError) {
        var bodies: ObjectDataStore?
        let expectedCount = file.header.savedBodies.count &+ movedCount
        if expectedCount > 0 {
            bodies = try await writing { () throws(ObjectDataStoreError) in
                try ObjectDataStore(
                    root: target.objectDataPath, fileSystem: fileSystem, node: 0, threads: threads, logger: logger)
            }
        }
        while let body = try await reader.nextBody() {
            try store.expect(body)
            if let bodies, try store.needsFile(of: body) { try await write(body, from: reader, to: bodies) }
        }
        guard let base else { return }
        var (inBase, count) = (BodyInventory.Cursor(file.header.base?.inventory), file.header.bodyCount)
        while let body = try await base.nextBody() {
            guard inBase.contains(body.id), try store.names(body) else { continue }
            count += 1
            if let bodies, try store.needsFile(of: body) { try await write(body, from: base, to: bodies) }
        }
        guard count == expectedCount else {
            throw .wrongBase(reason: "\(file.path) needs bodies that its base lacks")
        }
    }

    private func write(_ body: StoredBody, from reader: BackupReader, to bodies: ObjectDataStore) async throws(BackupError) {
        let writer = try await writing { () throws(ObjectDataStoreError) in try await bodies.makeWriter(for: body.id) }
        do throws(BackupError) {
            while let bytes = try await reader.read() {
                try await writing { () throws(ObjectDataStoreError) in try await writer.write(ByteBuffer(bytes: bytes)) }
            }
        } catch {
            await writer.abort()
            throw error
        }
        let checksum = reader.tableChecksum
        _ = try await writing { () throws(ObjectDataStoreError) in try await writer.finish(expectingTableChecksum: checksum) }
    }

    private func writing<Value>(_ work: () async throws(ObjectDataStoreError) -> Value) async throws(BackupError) -> Value {
        do throws(ObjectDataStoreError) { return try await work() } catch { throw BackupError(BodyStoreError(error)) }
    }
}
