package import BodyIdentity
package import Engines
package import FileAccess
package import KeyValueStore
package import MetadataState
import NIOCore

/// What an engine gives for backups of it.
package struct BackupSource: Sendable {
    package typealias Closed = EngineError
    /// Makes `BackupHeader.masterKey` for a state with these records. Blocks.
    package typealias MasterKey = @Sendable (AccessRecords) -> [UInt8]?

    /// The store of now; it may be another one later. Throws when the engine is closed.
    package var store: @Sendable () throws(Closed) -> RocksDBStore
    /// On the file system of the store, so that a checkpoint is made of links.
    package var keyValuePath: String
    package var fileSystem: any FileSystem
    /// The engine's own files.
    package var bodies: any BodyStore
    /// Nil: no engine runs on the state, so no body moves.
    let outside: BodyRouter?
    /// The cluster that a state belongs to; nil: none.
    package var cluster: @Sendable (RocksDBSnapshot) throws(MetadataStoreFailure) -> BackupHeader.Cluster?
    /// The library has no keys.
    package var masterKey: MasterKey = { _ in nil }

    package init(
        keyValuePath: String, fileSystem: any FileSystem, bodies: any BodyStore, outside: BodyRouter? = nil,
        store: @escaping @Sendable () throws(Closed) -> RocksDBStore,
        cluster: @escaping @Sendable (RocksDBSnapshot) throws(MetadataStoreFailure) -> BackupHeader.Cluster?
    ) {
        self.keyValuePath = keyValuePath
        self.fileSystem = fileSystem
        self.outside = outside
        self.bodies = bodies
        self.store = store
        self.cluster = cluster
    }

    /// Reads a body from front to back, even if it moves meanwhile. Every chunk but the last has `chunkByteCount` bytes.
    ///
    /// - Parameter copy: nil for a local body.
    /// - Throws: `.body` if it is missing or damaged; `.stopped` if the task is cancelled; `.bodyStore` or `.fileSystem` for a
    ///   failure that says nothing about the body.
    package func read(
        _ body: StoredBody, from copy: OutsideCopy? = nil, chunkByteCount: Int,
        _ visit: ([UInt8], _ offset: UInt64) async throws(BackupError) -> Void
    ) async throws(BackupError) {
        var reader = bodies.makeReader(for: .backup)
        var (source, hasTriedFiles) = (copy, copy == nil)
        if let copy {
            guard let outside else {
                throw .outsideStore(reason: "a stopped member cannot read the outside store \(copy.store). Start it first")
            }
            reader = outside.makeReader(of: copy)
        }
        for offset in stride(from: 0, to: body.length, by: chunkByteCount) {
            if Task.isCancelled { throw .stopped }
            let count = Int(min(body.length - offset, UInt64(chunkByteCount)))
            var bytes: [UInt8] = []
            bytes.reserveCapacity(count)
            while bytes.count < count {
                do throws(BodyStoreError) {
                    let piece = try await reader.read(body, at: offset + UInt64(bytes.count), maxByteCount: count - bytes.count)
                    bytes.append(contentsOf: piece.readableBytesView)
                } catch {
                    guard error.isLoss else { throw BackupError(error) }
                    // Unlike a request, this must not wait for a leader or for the applier.
                    let location = try? await outside?.location(of: body.id)
                    if let outside, let moved = location?.copy, moved != source {
                        (reader, source) = (outside.makeReader(of: moved), moved)
                    } else if location?.isLocal == true, !hasTriedFiles {
                        (reader, hasTriedFiles) = (bodies.makeReader(for: .backup), true)
                    } else {
                        throw .body(body, error.reported)
                    }
                }
            }
            try await visit(bytes, offset)
        }
    }
}

extension BackupError {
    init(_ error: BodyStoreError) { self = error.fileError.map(Self.fileSystem) ?? .bodyStore(reason: error.reported.detail) }
}

/// An engine whose state can be written to a file.
package protocol BackedUpEngine: Sendable {
    var backupSource: BackupSource { get }
}

extension BackedUpEngine {
    /// Writes the engine's state of now to a new file on this node, slowly enough that other writes hardly notice. Reads and writes go on.
    ///
    /// A server makes one at a time with a `BackupExporter` of its own, which also tells how far it is.
    ///
    /// - Parameters:
    ///   - path: absolute; its directory exists, and it ends with `.snap`.
    ///   - withData: the bodies above the inline size, too.
    package func createSnapshot(to path: String, withData: Bool) async throws(BackupError) -> BackupFile {
        let exporter = BackupExporter(backupSource)
        do throws(BackupError) {
            let file = try await exporter.create(BackupRequest(path: path, withData: withData))
            await exporter.close()
            return file
        } catch {
            await exporter.close()
            throw error
        }
    }
}

extension LocalEngine: BackedUpEngine {
    package var backupSource: BackupSource {
        BackupSource(
            keyValuePath: keyValuePath, fileSystem: fileSystem, bodies: bodies, outside: outside,
            store: { [weak self] () throws(EngineError) in
                guard let self else { throw EngineError(.unavailable, "the engine is closed") }
                guard !isReplacingState else { throw EngineError(.unavailable, "a snapshot is being restored") }
                return store
            }, cluster: { _ in nil })
    }
}
