import BodyCore
import BodyIdentity
package import BodyReplication
package import Engines
package import FileAccess
import KeyValueStore
package import MetadataState
package import NIOCore
package import NIOPosix
import ObjectDataStore
import Raft
package import ReplicaCore
package import RequestLog
import Synchronization

/// How a `ReplicatedEngine` is opened.
package struct ReplicatedEngineConfiguration: Sendable {
    package var node: RaftNodeConfiguration
    /// The directory of the bodies of large objects (`mx_path`). Absolute.
    package var objectDataPath: String
    /// Threads that read the store where the disk may be needed.
    package var readThreadCount = 4
    package var bodyThreadCount = 8
    /// `write_quorum`: how far strong writes must have gone.
    package var writeLevel = WriteLevel.majority
    /// For as long a call waits for a quorum (`request_timeout_ms`).
    package var requestTimeoutMilliseconds: UInt64 = 10_000
    package var bodyExchange = BodyExchangeSettings()
    package var bodyKeeper = BodyKeeperSettings()
    package var outside = OutsideSettings()
    /// Writes other than deletions are refused while the file system of the store has less than this free, in bytes.
    package var reservedByteCount: UInt64 = 256 << 20
    /// Milliseconds UTC.
    package var clock: @Sendable () -> UInt64 = LocalEngineConfiguration.systemClock
    package var workerClock: any WorkerClock = RealClock()
    /// Called once, when the stores are closed. It may block.
    package var afterClosing: @Sendable (_ areBodiesSwapped: Bool) -> Void = { _ in }

    package init(node: RaftNodeConfiguration, objectDataPath: String) {
        self.node = node
        self.objectDataPath = objectDataPath
    }
}

/// The engine of a node of a cluster (`engine_type: replicated`): every node takes every request, writes go through the Raft log, and
/// reads are as fresh as they ask to be.
///
/// A write returns when it is durable as `write_quorum` says *and* applied here, so that its caller reads it here whatever the
/// consistency. A write that a leader may have taken before it was lost is offered to the next one with the same session and number, and
/// takes effect once; only when no quorum is found in time does it throw: `.unavailable` if it was given to no leader, else
/// `.unknownOutcome`.
package final class ReplicatedEngine: CoordinatedEngine {
    package let publication: EnginePublication
    package let deadlines: DeadlineClock
    package let outside: BodyRouter
    package let readThreads: NIOThreadPool
    package let gates: WorkGates
    package let workers: WorkerRunner
    package let node: RaftNode

    /// Which bodies this replica is missing, and what it has done about that.
    package let keeper: BodyKeeper
    /// Replaces the state of the cluster by that of a snapshot file.
    package let restorer: SnapshotRestorer
    let restoreWait = RestoreWait()
    let replicatedBodies: ReplicatedBodyStore
    private let files: NodeBodies
    package let keyValuePath: String
    package let fileSystem: any FileSystem
    let supportedVersion: ClusterVersion
    private let writeLevel: WriteLevel
    private let timeout: UInt64
    private let stamp: SharedStamp
    private let space: SpaceWatch
    private let clocks: ClockWatch
    private let afterClosing: @Sendable (_ areBodiesSwapped: Bool) -> Void
    private let closing = Mutex<Task<Void, Never>?>(nil)

    /// Recovers the node's data. Blocks: not for event loops. `start` must follow, then `close`.
    ///
    /// - Throws: `RaftNodeError`, and `EngineError` of the store of bodies.
    package init(_ configuration: ReplicatedEngineConfiguration) throws {
        let (path, fileSystem) = (configuration.node.statePaths.keyValue, configuration.node.fileSystem)
        let (timeout, logger) = (configuration.requestTimeoutMilliseconds, configuration.node.logger)
        let reserve = SpaceReserve(reservedByteCount: configuration.reservedByteCount) {
            try? fileSystem.availableByteCount(at: path)
        }
        let readThreads = NIOThreadPool(numberOfThreads: max(1, configuration.readThreadCount))
        files = try NodeBodies(configuration, reserve: reserve, threads: readThreads)
        let node = try RaftNode.open(configuration.node, bodies: files)
        let clocks = ClockWatch(configuration.clock)
        self.clocks = clocks
        let stamp = SharedStamp(
            ProposalStamp(clock: { clocks.time.now }, lastOperationID: node.publication.appliedIndex ?? 0))
        workers = WorkerRunner(clock: configuration.workerClock, logger: logger, isToldOfElections: true) {
            node.isLeader && node.clusterVersion >= .oldestServed
        }
        keeper = BodyKeeper(
            node.bodies, publication: node.publication, settings: configuration.bodyKeeper, clock: configuration.workerClock,
            onReport: { node.post(.event($0)) }
        ) { change, holders in
            var operation = stamp.operation(.change(change))
            operation.bodyHolders = holders
            let outcome: ProposalOutcome = await withCheckedContinuation { caller in
                node.propose(operation.encoded, level: .majority, timeoutMilliseconds: timeout) { caller.resume(returning: $0) }
            }
            if case .committed(_, .change(.success)) = outcome { return true }
            return false
        }
        let bodies = ReplicatedBodyStore(keeper, requirement: configuration.writeLevel == .all ? .all : .majority)
        replicatedBodies = bodies
        restorer = SnapshotRestorer(
            ClusterTarget(node: node, bodies: bodies), keyValuePath: path, fileSystem: fileSystem, logger: logger)
        publication = node.publication
        deadlines = DeadlineClock(node.publication, clock: configuration.clock())
        outside = BodyRouter(
            configuration.outside, local: bodies, publication: node.publication, threads: readThreads,
            reservedByteCount: configuration.reservedByteCount,
            fileSystem: fileSystem, workers: workers, logger: logger)
        (self.node, self.readThreads, self.stamp, self.timeout) = (node, readThreads, stamp, timeout)
        (keyValuePath, self.fileSystem) = (path, fileSystem)
        supportedVersion = configuration.node.replica.version
        writeLevel = configuration.writeLevel
        afterClosing = configuration.afterClosing
        gates = WorkGates(timeoutMilliseconds: timeout)
        space = SpaceWatch(reserve)
        let replacements = ReplacementFiles(source: backupSource, threads: readThreads, logger: logger)
        node.applier.takeFiles { [restoreWait] in await replacements.write($0, to: $1, onFailure: restoreWait.note) }
        node.bodies.measureRoom { [bodiesPath = files.path, reserved = configuration.reservedByteCount] in
            try? NodeRoom(measuring: path, bodiesPath, reservedByteCount: reserved, fileSystem)
        }
        restorer.attach(to: self)
        readThreads.start()
        outside.start()
    }

    /// Begins to talk to the peers. - Returns: the address where they reach this node.
    package func start() async throws -> SocketAddress {
        let announce: @Sendable () -> Void = { [workers] in workers.noteElection() }
        node.onElection.withLock { $0 = announce }
        clocks.start(node)
        await startPromoter()
        let address = try await node.start()
        space.start(on: node.loop, threads: readThreads) { [node] byteCount, isFull in
            node.post(.event(.freeSpace(byteCount)))
            node.report(isFull ? .diskSpace : [], among: .diskSpace)
        }
        space.watchSnapshot(of: node, threads: readThreads)
        workers.start(keeper.workers + [files.store.directoryWorker] + diskWorkers(files.store))
        return address
    }

    /// Hands leadership over, ends what waits and closes the stores. Idempotent; later calls throw `.unavailable`.
    package func close() async {
        let task = closing.withLock { closing in
            let task = closing ?? Task { await shutDown() }
            closing = task
            return task
        }
        await task.value
    }

    private func shutDown() async {
        workers.cancel()
        node.onElection.withLock { $0 = nil }
        space.stop()
        clocks.stop()
        restorer.cancel()
        await node.promotion.close()
        await outside.close()
        await keeper.close()
        await workers.stop { await node.stopReplica() }
        await node.closeStopped { await restorer.close() }
        publication.close()
        await files.close()
        afterClosing(files.store.release())
    }

    /// The index of the state that reads on this node see (`IndexShift`); nil once it is closed.
    package var appliedIndex: UInt64? { publication.appliedIndex }

    package var answer: EngineAnswer {
        EngineAnswer(at: NIODeadline.now().uptimeNanoseconds, applyingSince: node.applyingSince.load(ordering: .relaxed))
    }

    package var time: TimeBounds { clocks.time }
    package var hasOneClock: Bool { clocks.isAlone }
    package var isCutOff: Bool { publication.isCutOff }
    package var leaderLink: (any LeaderLink)? { node }

    /// How far this node's clock is ahead of the majority's; negative: behind. Nil: it is not known.
    package var clockOffsetMilliseconds: Int64? { clocks.offsetMilliseconds }

    package func runs(_ version: ClusterVersion) -> Bool { node.clusterVersion >= version }

    // MARK: Writes

    package func submit(
        _ payload: MetadataOperation.Payload, consistency: WriteConsistency, waitedMilliseconds: UInt64,
        completion: @escaping @Sendable (Result<MetadataOutcome?, EngineError>) -> Void
    ) {
        do throws(EngineError) { try space.admit(payload) } catch { return completion(.failure(error)) }
        // Below `oldestServed`, the replica lets the write wait.
        let version = max(node.clusterVersion, .oldestServed)
        if version < .newest, version < payload.neededVersion { return completion(.failure(.olderMembers)) }
        let level = writeLevel
        let timeout = waitedMilliseconds < timeout ? timeout - waitedMilliseconds : 1
        if case .eventual = consistency, proposeEventually(payload, milliseconds: timeout, completion: completion) { return }
        guard payload.namesBody else { return propose(payload, level, milliseconds: timeout, completion: completion) }
        proposeWithHolders(payload, level, milliseconds: timeout, completion: completion)
    }

    /// - Returns: false if the write's reply depends on the state, so that it has to be strong.
    @inline(never)
    private func proposeEventually(
        _ payload: MetadataOperation.Payload, milliseconds: UInt64,
        completion: @escaping @Sendable (Result<MetadataOutcome?, EngineError>) -> Void
    ) -> Bool {
        guard case .change(let change) = payload, let view = try? viewAtHand(.eventual), view.canPredict(change) else {
            return false
        }
        propose(payload, .eventual, checkedAt: view.applied.index, milliseconds: milliseconds) { result in
            // Even if it was applied first, it has not waited for `write_quorum`.
            guard case .success(.change(.success(let reply))?) = result else { return completion(result) }
            completion(.success(.change(.success(reply.asEventual))))
        }
        return true
    }

    func propose(
        _ payload: MetadataOperation.Payload, _ level: WriteLevel, holders: [UInt64] = [], checkedAt: UInt64? = nil,
        milliseconds: UInt64, completion: @escaping @Sendable (Result<MetadataOutcome?, EngineError>) -> Void
    ) {
        var operation = stamp.operation(payload)
        operation.bodyHolders = holders
        let begin = BootClock.now
        node.propose(
            operation.encoded, level: level, mayHaveLargeOutcome: payload.mayHaveLargeOutcome, checkedAt: checkedAt,
            timeoutMilliseconds: milliseconds
        ) { [metrics = node.metrics] outcome in
            metrics.wrote(nanoseconds: Int64(clamping: BootClock.now.nanoseconds - begin.nanoseconds))
            completion(outcome.result)
        }
    }

    // MARK: Reads

    package func viewAtHand(_ options: ReadOptions) throws(EngineError) -> EngineView? {
        guard case .eventual = options.consistency, !node.isRemoved else { return nil }
        let view = try publication.view()
        return view.applied.index >= options.minimumIndex ? view : nil
    }

    package func awaitRead(
        _ options: ReadOptions, completion: @escaping @Sendable (Result<ReadOptions, EngineError>) -> Void
    ) {
        let (begin, metrics) = (BootClock.now, node.metrics)
        node.awaitRead(options, timeoutMilliseconds: timeout) { outcome in
            metrics.confirmedRead(nanoseconds: Int64(clamping: BootClock.now.nanoseconds - begin.nanoseconds))
            switch outcome {
            case .ready(let index): completion(.success(ReadOptions(.eventual, minimumIndex: index.rawValue)))
            case .failed(let failure): completion(.failure(EngineError(failure)))
            }
        }
    }
}

/// Gives each operation of this node its number and time.
private final class SharedStamp: Sendable {
    private let stamp: Mutex<ProposalStamp>

    init(_ stamp: ProposalStamp) { self.stamp = Mutex(stamp) }

    func operation(_ payload: MetadataOperation.Payload) -> MetadataOperation { stamp.withLock { $0.operation(payload) } }
}

extension ProposalOutcome {
    /// What `CoordinatedEngine.write` answers.
    var result: Result<MetadataOutcome?, EngineError> {
        switch self {
        case .committed(_, let outcome): return .success(outcome)
        case .accepted: return .success(nil)
        case .refused(let rejection):
            let error: EngineError =
                switch rejection {
                case .tooLarge: EngineError(.limitExceeded, "\(rejection)")
                case .overloaded: .overloaded
                case .cutOff: .cutOff
                case .timedOut, .notMember: EngineError(.timeout, "\(rejection)")
                case .stopped(.removed): .removedNode
                case .stopped(.superseded): .supersededNode
                case .stopped, .storeDamaged, .notUpgraded: EngineError(.unavailable, "\(rejection)")
                }
            return .failure(error)
        case .unknown(let doubt):
            return .failure(EngineError(doubt == .timedOut ? .unknownTimeout : .unknownOutcome, "\(doubt)"))
        }
    }
}

extension EngineError {
    init(_ failure: ReadFailure) {
        self =
            switch failure {
            case .tooStale, .behind: EngineError(.staleRead, "\(failure)")
            case .overloaded: .overloaded
            case .cutOff: .cutOff
            case .timedOut, .notMember: EngineError(.timeout, "\(failure)")
            case .stopped(.removed): .removedNode
            case .stopped(.superseded): .supersededNode
            case .stopped, .storeDamaged, .notUpgraded: EngineError(.unavailable, "\(failure)")
            }
    }
}
