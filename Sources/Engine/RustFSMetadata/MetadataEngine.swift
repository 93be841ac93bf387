import Backup
import Engines
import FileAccess
import MetadataState
import Synchronization

/// The calls for buckets, objects and changes that ``LocalMetadataEngine`` and ``ReplicatedMetadataEngine`` share.
///
/// Any number of tasks may call an engine concurrently. A call suspends while it waits for a disk or another node. A write
/// returns once it is durable and readable on this node. Cancelling a task does not undo a write that has started.
///
/// You cannot conform your own types to this protocol, because only the library can create an ``EngineCore``.
public protocol MetadataEngine: Sendable {
    /// The open engine that the calls operate on.
    var core: EngineCore { get }
}

/// The internal state of an open ``MetadataEngine``.
///
/// If it is released without a call to ``MetadataEngine/close()``, it closes in the background.
public final class EngineCore: Sendable {
    typealias Engine = CoordinatedEngine & BackedUpEngine

    let engine: any Engine
    let owner: Owner
    let coordinator: Coordinator
    let exporter: BackupExporter
    let directory: String
    let reservedByteCount: Int
    let latencies = EngineLatencies()
    private let workers: WorkerGroup
    /// Nil once the engine is closed: the directory is free for another one.
    private let lock: Mutex<DataDirectoryLock?>
    private let closeEngine: @Sendable () async -> Void
    private let closing = Mutex<Task<Void, Never>?>(nil)

    /// - Parameter close: closes the engine, which waits for the workers.
    init(
        _ engine: any Engine, _ configuration: EngineConfiguration, _ lock: DataDirectoryLock,
        close: @escaping @Sendable () async -> Void
    ) {
        self.engine = engine
        directory = AbsolutePath.of(configuration.directory)
        reservedByteCount = configuration.reservedByteCount
        self.lock = Mutex(lock)
        owner = Owner(canonicalID: configuration.owner, displayName: configuration.owner)
        exporter = BackupExporter(engine.backupSource, logger: configuration.logger)
        let lifecycle = LifecycleWorker(
            logger: configuration.logger, skips: { _ in !configuration.appliesLifecycleRules })
        let coordinator = Coordinator(engine, logger: configuration.logger)
        self.coordinator = coordinator
        workers = coordinator.startWorkers(configuration, lifecycle: lifecycle, certificates: coordinator.peerCertificates)
        closeEngine = close
    }

    deinit {
        guard closing.withLock({ $0 == nil }) else { return }
        let lock = lock.withLock { $0 }
        Task { [workers, exporter, closeEngine] in
            await Self.shutDown(workers, exporter, closeEngine)
            withExtendedLifetime(lock) {}
        }
    }

    func close() async {
        let task = closing.withLock { closing in
            let task =
                closing
                ?? Task {
                    await Self.shutDown(workers, exporter, closeEngine)
                    lock.withLock { $0 = nil }
                }
            closing = task
            return task
        }
        await task.value
    }

    private static func shutDown(
        _ workers: WorkerGroup, _ exporter: BackupExporter, _ closeEngine: @Sendable () async -> Void
    ) async {
        workers.cancel()
        await exporter.close()
        await closeEngine()
    }
}

extension MetadataEngine {
    /// Finishes the writes in progress and releases the directory. Later calls throw ``MetadataError/Code/unavailable``. You
    /// may call this method more than once; each call returns when the engine is closed.
    ///
    /// Call it before the program exits. Otherwise the store's background work may abort the process during its exit.
    public func close() async { await core.close() }

    var engine: any EngineCore.Engine { core.engine }
    var administrator: Administrator { Administrator(core.coordinator) }
}
