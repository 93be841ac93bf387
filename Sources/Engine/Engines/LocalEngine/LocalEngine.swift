package import FileAccess
package import KeyValueStore
import Logging
package import MetadataState
package import NIOPosix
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
package final class LocalEngine: CoordinatedEngine {
    package let store: RocksDBStore
    package let outside: BodyRouter
    package let integrity: LocalIntegrity
    package let publication: EnginePublication
    package let deadlines: DeadlineClock
    package let readThreads: NIOThreadPool
    package let gates = WorkGates(timeoutMilliseconds: nil)
    package let workers: WorkerRunner
    package let keyValuePath: String
    package let objectDataPath: String
    package let reservedByteCount: UInt64
    package let fileSystem: any FileSystem
    let writer: GroupWriter
    let files: FileBodyStore
    private let clock: @Sendable () -> UInt64
    private let afterClosing: @Sendable (_ areBodiesSwapped: Bool) -> Void
    private let closing = Mutex<Task<Void, Never>?>(nil)

    /// Opens the stores, or makes them (the parent directories must exist), recovers what a crash left, and starts the
    /// engine's threads. Blocks: not for event loops. The caller holds the data directory's lock.
    ///
    /// - Throws: `.corruption` (the detail names the file), `.ioError`, `.noSpace`, `.unavailable` when another process has the
    ///   store open.
    package init(_ configuration: LocalEngineConfiguration) throws(EngineError) {
        let (path, fileSystem, logger) = (configuration.keyValuePath, configuration.fileSystem, configuration.logger)
        let store = try Self.openStore(configuration)
        readThreads = NIOThreadPool(numberOfThreads: max(1, configuration.readThreadCount))
        do throws(EngineError) {
            try StagedState(in: path, fileSystem).finish(in: store)
            let (machine, view) = try Self.load(store)
            let space = SpaceReserve(reservedByteCount: configuration.reservedByteCount) {
                try? fileSystem.availableByteCount(at: path)
            }
            publication = EnginePublication(view)
            files = try FileBodyStore(
                configuration, store: store, publication: publication, space: space, readThreads: readThreads)
            deadlines = DeadlineClock(publication, clock: configuration.clock())
            writer = GroupWriter(
                store, machine, publication: publication, lifetimes: files.lifetimes, space: space, configuration)
            logger.info(
                "the metadata engine is open",
                metadata: ["applied": "\(machine.appliedIndex)", "digest": "\(machine.digest.hexadecimal)"])
        } catch {
            store.close()
            throw error
        }
        readThreads.start()
        workers = WorkerRunner(clock: configuration.workerClock, logger: logger)
        self.store = store
        integrity = LocalIntegrity(store, files.damaged, configuration)
        (keyValuePath, objectDataPath, reservedByteCount) = (
            path, configuration.objectDataPath, configuration.reservedByteCount
        )
        clock = configuration.clock
        afterClosing = configuration.afterClosing
        self.fileSystem = fileSystem
        outside = BodyRouter(
            configuration.outside, local: files, publication: publication, threads: readThreads,
            reservedByteCount: configuration.reservedByteCount,
            fileSystem: fileSystem, workers: workers, logger: logger)
        outside.start()
    }

    private static func openStore(_ configuration: LocalEngineConfiguration) throws(EngineError) -> RocksDBStore {
        var options = RocksDBOptions()
        options.isInMemory = configuration.isStoreInMemory
        options.blockCacheBytes = configuration.blockCacheByteCount
        options.reservedBytes = Int(clamping: configuration.reservedByteCount)
        options.log(to: configuration.logger)
        do throws(FileSystemError) {
            try ExportedCheckpoints.removeAll(in: configuration.keyValuePath, fileSystem: configuration.fileSystem)
        } catch { throw EngineError(.ioError, "\(error)") }
        do throws(KeyValueStoreError) {
            return try RocksDBStore(path: configuration.keyValuePath, families: KeySchema.families, options: options)
        } catch { throw EngineError(error) }
    }

    static func load(_ store: RocksDBStore) throws(EngineError) -> (machine: MetadataStateMachine, view: EngineView) {
        var snapshot = store.makeSnapshot()
        var machine: MetadataStateMachine
        do throws(MetadataStoreFailure) {
            machine = try MetadataStateMachine(loading: snapshot)
        } catch { throw error.metadataError }
        if !machine.hasChangeHistory {
            let transaction = store.makeTransaction()
            machine.beginChangeHistory(from: machine.appliedIndex + 1, in: transaction)
            do throws(KeyValueStoreError) { try store.commit(transaction, durability: .synced) } catch {
                throw EngineError(error)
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
    package func submit(
        _ payload: MetadataOperation.Payload, consistency: WriteConsistency, waitedMilliseconds: UInt64,
        completion: @escaping @Sendable (Result<MetadataOutcome?, EngineError>) -> Void
    ) {
        writer.write(payload, completion: completion)
    }

    package func viewAtHand(_ options: ReadOptions) throws(EngineError) -> EngineView? { try publication.view() }

    package func awaitRead(
        _ options: ReadOptions, completion: @escaping @Sendable (Result<ReadOptions, EngineError>) -> Void
    ) { completion(.success(options)) }

    /// There is no replicated log.
    package var appliedIndex: UInt64? { nil }

    package var time: TimeBounds { TimeBounds(clock: clock()) }
    package var hasOneClock: Bool { true }
    package var leaderLink: (any LeaderLink)? { nil }

    package func runs(_ version: ClusterVersion) -> Bool { true }
    package var isCutOff: Bool { false }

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
        await workers.stop()
        await outside.close()
        await gates.close()
        await writer.close()
        await integrity.close()
        publication.close()
        await files.close()
        // Reads that have begun hold their view; a store on disk keeps its lock until they end.
        try? await readThreads.shutdownGracefully()
        await files.stopThreads()
        store.close()
        afterClosing(files.release())
    }
}
