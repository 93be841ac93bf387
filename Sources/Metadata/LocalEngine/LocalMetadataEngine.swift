package import FileSystem
package import KeyValueStore
package import Logging
package import NIOPosix
package import ObjectDataStore
package import StoredBodies
import Synchronization

/// The engine of a single node (`engine_type: local`): metadata and small bodies in RocksDB, large bodies on files.
///
/// A write returns when it is on the disk: writes that wait together share one sync. It is answered after its view is published,
/// so that every read is linearizable, whatever it asks for. All calls may be made from any executor and by any number of tasks.
/// `close` must be called before the engine is released.
///
/// When a commit fails (an I/O error, a full disk that the reserve did not foresee), the writes under way get
/// `.unknownOutcome`, later ones `.unavailable` with the reason, and reads go on; opening the engine anew decides what was
/// written. Before the disk is full, writes get `.noSpace`, which passes as soon as there is space again.
package final class LocalMetadataEngine: CoordinatedEngine {
    package let store: RocksDBStore
    package let bodies: ObjectDataStore
    package let lifetimes: BodyLifetimes
    package let publication: EnginePublication
    package let readThreads: NIOThreadPool
    package let keyValuePath: String
    package let fileSystem: any FileSystem
    let writer: GroupWriter
    private let space: SpaceReserve
    private let clock: @Sendable () -> UInt64
    private let bodyThreads: NIOThreadPool
    private let sweep: Task<Void, Never>
    private let afterClosing: @Sendable () -> Void
    private let closing = Mutex<Task<Void, Never>?>(nil)

    /// Opens the stores, or makes them (the parent directories must exist), recovers what a crash left, and starts the
    /// engine's threads. Blocks: not for event loops. The caller holds the data directory's lock.
    ///
    /// - Throws: `.corruption` (the detail names the file), `.ioError`, `.noSpace`, `.unavailable` when another process has the
    ///   store open.
    package init(_ configuration: LocalMetadataEngineConfiguration) throws(MetadataError) {
        let (path, fileSystem, logger) = (configuration.keyValuePath, configuration.fileSystem, configuration.logger)
        let store = try Self.openStore(configuration)
        do throws(MetadataError) {
            let (machine, view) = try Self.load(store)
            let (bodies, bodyThreads) = try ObjectDataStore.open(
                configuration.objectDataPath, fileSystem, node: configuration.nodeID,
                threadCount: configuration.bodyThreadCount,
                logger)
            lifetimes = BodyLifetimes { released in Task { await bodies.delete(released) } }
            space = SpaceReserve(reservedByteCount: configuration.reservedByteCount) {
                try? fileSystem.availableByteCount(at: path)
            }
            publication = EnginePublication(view)
            writer = GroupWriter(
                store, machine, publication: publication, lifetimes: lifetimes, space: space, configuration)
            sweep = Self.startSweep(bodies, view.snapshot, logger)
            (self.bodies, self.bodyThreads) = (bodies, bodyThreads)
            logger.info(
                "the metadata engine is open",
                metadata: ["applied": "\(machine.appliedIndex)", "digest": "\(machine.digest.hexadecimal)"])
        } catch {
            store.close()
            throw error
        }
        readThreads = NIOThreadPool(numberOfThreads: max(1, configuration.readThreadCount))
        readThreads.start()
        self.store = store
        keyValuePath = path
        clock = configuration.clock
        afterClosing = configuration.afterClosing
        self.fileSystem = fileSystem
    }

    private static func openStore(_ configuration: LocalMetadataEngineConfiguration) throws(MetadataError) -> RocksDBStore {
        var options = RocksDBOptions()
        options.blockCacheBytes = configuration.blockCacheByteCount
        options.reservedBytes = Int(clamping: configuration.reservedByteCount)
        options.log(to: configuration.logger)
        do throws(FileSystemError) {
            try ExportedCheckpoints.removeAll(in: configuration.keyValuePath, fileSystem: configuration.fileSystem)
        } catch { throw MetadataError(.ioError, "\(error)") }
        do throws(KeyValueStoreError) {
            return try RocksDBStore(path: configuration.keyValuePath, families: KeySchema.families, options: options)
        } catch { throw MetadataError(error) }
    }

    private static func load(_ store: RocksDBStore) throws(MetadataError) -> (machine: MetadataStateMachine, view: EngineView) {
        var snapshot = store.makeSnapshot()
        var machine: MetadataStateMachine
        do throws(MetadataStoreFailure) {
            machine = try MetadataStateMachine(loading: snapshot)
        } catch { throw error.metadataError }
        if !machine.hasChangeHistory {
            let transaction = store.makeTransaction()
            machine.beginChangeHistory(from: machine.appliedIndex + 1, in: transaction)
            do throws(KeyValueStoreError) { try store.commit(transaction, durability: .synced) } catch {
                throw MetadataError(error)
            }
            snapshot = store.makeSnapshot()
        }
        do throws(MetadataReadError) {
            return (machine, try EngineView(reading: snapshot, applied: machine.applied))
        } catch { throw error.onDisk }
    }

    // MARK: Coordination

    /// An eventual write is as a strong one: nothing is gained by answering before the disk has it, which is when it is applied,
    /// too.
    package func write(
        _ payload: MetadataOperation.Payload, consistency: WriteConsistency,
        completion: @escaping @Sendable (Result<MetadataOutcome?, MetadataError>) -> Void
    ) {
        writer.write(payload, completion: completion)
    }

    package func viewAtHand(_ options: ReadOptions) throws(MetadataError) -> EngineView? { try publication.view() }

    package func awaitRead(
        _ options: ReadOptions, completion: @escaping @Sendable (Result<ReadOptions, MetadataError>) -> Void
    ) { completion(.success(options)) }

    /// There is no replicated log.
    package var appliedIndex: UInt64? { nil }

    package var time: TimeBounds { TimeBounds(clock: clock()) }

    package func canStore(_ feature: StoredFeature) -> Bool { true }

    // MARK: Bodies

    package func makeBodyWriter() async throws(MetadataError) -> LocalObjectBodyWriter {
        try await space.checkBody(on: readThreads)
        do throws(ObjectDataStoreError) {
            let (space, threads) = (space, readThreads)
            return LocalObjectBodyWriter(try await bodies.makeWriter()) { () async throws(MetadataError) in
                try await space.checkBody(on: threads)
            }
        } catch { throw MetadataError(error) }
    }

    package func deleteOrphans(_ ids: [BodyID]) async { await bodies.delete(ids) }

    package var bodyFallback: (any BodyFallback)? { nil }

    // MARK: Stopping

    /// Refuses new work, finishes the writes that wait, closes the stores and stops the threads. Idempotent: each call returns
    /// when the engine is closed. Other calls throw `.unavailable` from then on.
    package func close() async {
        let task = closing.withLock { closing in
            let task = closing ?? Task { await shutDown() }
            closing = task
            return task
        }
        await task.value
    }

    private func shutDown() async {
        await writer.close()
        publication.close()
        bodies.close()
        sweep.cancel()
        await sweep.value
        // Reads that have begun hold their view; a store on disk keeps its lock until they end.
        try? await readThreads.shutdownGracefully()
        try? await bodyThreads.shutdownGracefully()
        store.close()
        afterClosing()
    }

    // MARK: Sweeping

    /// Deletes what earlier starts left, in the background.
    ///
    /// It asks the state as it was at the start: a body of an earlier start that a record named then is either named still, or
    /// was released since and is the engine's own to delete, after its last reader. No earlier body can become named later.
    private static func startSweep(_ bodies: ObjectDataStore, _ snapshot: RocksDBSnapshot, _ logger: Logger) -> Task<
        Void, Never
    > {
        // A task of its own lets go of the snapshot when it ends. The wait for an operator must not pin deleted data.
        let search = Task {
            try await bodies.sweep { ids in
                try ids.map { try snapshot.withValue(KeySchema.body($0), in: KeySchema.bodies, tier: .all) { _ in } != nil }
            }
        }
        return Task {
            do {
                var report = try await search.value
                while !report.held.isEmpty {
                    // Only closing cancels it, and then the store refuses the next step.
                    try? await Task.sleep(for: .seconds(1))
                    report = try await bodies.resumeSweep(report)
                }
                logger.info(
                    "bodies left by earlier starts were swept",
                    metadata: [
                        "examined": "\(report.examinedCount)", "deleted": "\(report.deletedCount)",
                        "bytes": "\(report.deletedByteCount)", "foreign": "\(report.foreignNameCount)",
                    ])
            } catch ObjectDataStoreError.closed {
                logger.info("the sweep of bodies was cut short: the engine is stopping")
            } catch {
                logger.error("the sweep of bodies failed", metadata: ["error": "\(error)"])
            }
        }
    }
}

extension ObjectDataStore {
    /// Opens the store with threads of its own, which are stopped after it is closed. Blocks.
    package static func open(
        _ root: String, _ fileSystem: any FileSystem, node: UInt16, threadCount: Int, _ logger: Logger
    ) throws(MetadataError) -> (store: ObjectDataStore, threads: NIOThreadPool) {
        let threads = NIOThreadPool(numberOfThreads: max(1, threadCount))
        threads.start()
        do throws(ObjectDataStoreError) {
            let store = try ObjectDataStore(root: root, fileSystem: fileSystem, node: node, threads: threads, logger: logger)
            return (store, threads)
        } catch {
            try? threads.syncShutdownGracefully()
            throw MetadataError(error)
        }
    }
}
