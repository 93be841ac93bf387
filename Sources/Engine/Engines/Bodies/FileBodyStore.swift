import BodyIdentity
package import FileAccess
import KeyValueStore
package import Logging
package import MetadataState
import NIOCore
import NIOPosix
package import ObjectDataStore
import RequestLog
import Synchronization

/// The body store of a single node: each body is one file.
final class FileBodyStore: BodyStore {
    private final class Spared: Sendable {
        /// 16 MB. The next start sweeps the others.
        static let countMax = 1_000_000
        /// The bodies that were to be deleted during a restore. Nil: there is none.
        let ids = Mutex<[BodyID]?>(nil)

        func keeps(_ id: BodyID) -> Bool {
            ids.withLock { ids in
                guard let count = ids?.count else { return false }
                if count < Self.countMax { ids?.append(id) }
                return true
            }
        }
    }

    let lifetimes: BodyLifetimes
    let damaged: DamagedBodies
    private let files: ObjectDataStore
    private let space: SpaceReserve
    private let readThreads: NIOThreadPool
    private let sweep: Task<Void, Never>
    private let spared = Spared()

    /// Opens the files, and begins to sweep those that `store` does not name. Blocks.
    init(
        _ configuration: LocalEngineConfiguration, store: RocksDBStore, publication: EnginePublication, space: SpaceReserve,
        readThreads: NIOThreadPool
    ) throws(EngineError) {
        files = try ObjectDataStore.open(
            configuration.objectDataPath, configuration.fileSystem, node: configuration.nodeID,
            threadCount: configuration.bodyThreadCount, configuration.logger)
        files.keepFiles { [spared] id in
            spared.keeps(id) || (try? MetadataReader(store.makeSnapshot(), tier: .all).needsFile(of: id)) ?? true
        }
        lifetimes = BodyLifetimes { [files] released in Task { await files.delete(released) } }
        damaged = DamagedBodies(files, BodyReferences(publication, threads: readThreads), configuration)
        sweep = Self.startSweep(files, store.makeSnapshot(), publication, configuration.logger)
        (self.space, self.readThreads) = (space, readThreads)
    }

    var heldCount: Int { files.heldCount }
    var isDiskFailing: Bool { files.diskHealth.fault != nil }
    var isDiskStuck: Bool { files.diskHealth.isStuck }

    func makeBodyID() -> BodyID { files.makeID() }

    func makeWriter() async throws(EngineError) -> any ObjectBodyWriter { try await makeWriter(returning: files.makeID()) }

    func makeWriter(returning id: BodyID) async throws(EngineError) -> any ObjectBodyWriter {
        let waiting = Phase.disk.enter()
        defer { waiting.end() }
        do throws(ObjectDataStoreError) {
            return FileBodyWriter(try await files.makeWriter(for: id, lackOfSpace: space.lackOfSpaceForBody))
        } catch { throw EngineError(error) }
    }

    func makeReader(for purpose: BodyReadPurpose) -> any StoredBodyReader {
        FileBodyReader(files, fallback: damaged, for: purpose)
    }

    func discard(_ ids: [BodyID]) async { await files.delete(ids) }

    func findKeepers(of ids: [BodyID], asOf index: UInt64) async -> [[UInt64]?] {
        let answers = await keeps(ids)
        return ids.indices.map { answers?[$0] == true ? [] : nil }
    }

    func abandonReturn(of ids: [BodyID]) { lifetimes.release(ids) }

    func keeps(_ ids: [BodyID]) async -> [Bool]? { try? await files.keeps(ids) }

    func suspendDeletions() { spared.ids.withLock { $0 = $0 ?? [] } }

    /// Makes up for those that were left out, unless the state needs their bodies by now.
    func resumeDeletions() { lifetimes.release(spared.ids.withLock { $0.take() } ?? []) }

    /// Refuses new work and ends the sweep. Released bodies are still deleted until `stopThreads`.
    func close() async {
        files.close()
        sweep.cancel()
        await sweep.value
    }

    func stopThreads() async { try? await files.threads.shutdownGracefully() }

    /// See `ObjectDataStore.release`.
    func release() -> Bool { files.release() }

    func passQueues() async { _ = await files.threads.runBlocking { true } }

    // MARK: Sweeping

    /// Deletes what earlier starts left, in the background.
    ///
    /// It asks the state as it was at the start: a body of an earlier start that a record named then is either named still, or
    /// was released since and is the engine's own to delete, after its last reader. `keepFiles` protects one that moves back.
    private static func startSweep(
        _ files: ObjectDataStore, _ snapshot: RocksDBSnapshot, _ publication: EnginePublication, _ logger: Logger
    ) -> Task<Void, Never> {
        // A task of its own lets go of the snapshot when it ends. The wait for an operator must not pin deleted data.
        @Sendable func search(in snapshot: RocksDBSnapshot) -> Task<SweepReport, any Error> {
            Task {
                try await files.sweep { ids in
                    try ids.map { try MetadataReader(snapshot, tier: .all).bodyReference($0)?.isLocal == true }
                } hasMoved: { id in
                    (try? MetadataReader(snapshot, tier: .all).bodyReference(id)) != nil
                } verify: { isWanted in
                    // A store that has lost a reference makes the only copy of an object look like an orphan.
                    switch StoreCheck.Outcome(checking: snapshot, pause: isWanted) {
                    case .sound: break
                    case .damaged(let reason), .failed(let reason):
                        throw EngineError(.ioError, "no body was deleted, because the store did not pass its check: \(reason)")
                    }
                }
            }
        }
        let (first, firstStateID) = (search(in: snapshot), publication.stateID)
        return Task {
            do {
                var (report, stateID) = (try await first.value, firstStateID)
                while !report.held.isEmpty {
                    // Only closing cancels it, and then the store refuses the next step.
                    try? await Task.sleep(for: .seconds(1))
                    // The orphans may be those of an interrupted restore, which a second attempt has given a use.
                    if let view = try? publication.view(), exchange(&stateID, with: view.access.stateID) != stateID {
                        report = try await search(in: view.snapshot).value
                    } else {
                        report = try await files.resumeSweep(report)
                    }
                }
                logger.info(
                    "swept bodies left over from earlier runs",
                    metadata: [
                        "examined": "\(report.examinedCount)", "deleted": "\(report.deletedCount)",
                        "bytes": "\(report.deletedByteCount)", "foreign": "\(report.foreignNameCount)",
                    ])
            } catch ObjectDataStoreError.closed {
                logger.info("the sweep of bodies was interrupted: the engine is stopping")
            } catch {
                logger.error("the sweep of bodies failed", metadata: ["error": "\(error)"])
            }
        }
    }
}

/// Writes one large body to this node's object-data store.
private final class FileBodyWriter: ObjectBodyWriter {
    private let writer: ObjectDataWriter

    init(_ writer: ObjectDataWriter) { self.writer = writer }

    /// - Throws: `.noSpace` also when only what is kept for the metadata is left; the body is given up with `abort` then.
    func write(_ bytes: ByteBuffer) async throws(EngineError) {
        let waiting = Phase.disk.enter()
        defer { waiting.end() }
        do throws(ObjectDataStoreError) { try await writer.write(bytes) } catch { throw EngineError(error) }
    }

    func finish() async throws(EngineError) -> BodyReceipt {
        let waiting = Phase.disk.enter()
        defer { waiting.end() }
        do throws(ObjectDataStoreError) { return BodyReceipt(try await writer.finish()) } catch { throw EngineError(error) }
    }

    func abort() async {
        await writer.abort()
    }
}

extension ObjectDataStore {
    /// Opens the store with threads of its own, which the caller stops after closing it. Blocks.
    package static func open(
        _ root: String, _ fileSystem: any FileSystem, node: UInt16, threadCount: Int, _ logger: Logger
    ) throws(EngineError) -> ObjectDataStore {
        let threads = NIOThreadPool(numberOfThreads: max(1, threadCount))
        threads.start()
        do throws(ObjectDataStoreError) {
            return try ObjectDataStore(root: root, fileSystem: fileSystem, node: node, threads: threads, logger: logger)
        } catch {
            try? threads.syncShutdownGracefully()
            throw EngineError(error)
        }
    }
}

extension EngineError {
    /// What the object-data store's failure means to a caller of the engine.
    package init(_ error: ObjectDataStoreError) {
        let code: Code =
            switch error {
            case .noSpace, .reserved: .noSpace
            case .tooManyOpenFiles, .closed: .unavailable
            // A record named the body, so its absence is damage.
            case .missing, .damaged: .corruption
            case .failed: .ioError
            case .writerEnded: .invalidArgument
            }
        self.init(code, error.description)
    }
}
