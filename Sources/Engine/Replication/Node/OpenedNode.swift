import BodyReplication
import Engines
import FileAccess
import KeyValueStore
import Logging
import MetadataState
import NIOPosix
import ObjectDataStore
import PeerTransport
import PromotionCore
import Raft
import RaftStorage
import ReplicaCore
import Synchronization

/// What recovery made of a data directory: everything that a node begins with.
struct OpenedNode {
    var configuration: RaftNodeConfiguration
    var identity: NodeIdentity
    var identityFile: NodeIdentityFile
    var storage: StateStorage
    var writer: LogWriter
    var applier: Applier
    var publication: EnginePublication
    var replica: Replica
    var metrics: ReplicationMetrics
    var bodies: NodeBodies
    var promotion: PromotionState
}

/// What a node is given to do with the bodies of large objects.
struct NodeBodies: Sendable {
    let path: String
    let store: ObjectDataStore
    let ledger: BodyLedger
    let hold: RestoreHold
    let reserve: SpaceReserve
    let threads: NIOThreadPool
    let settings: BodyExchangeSettings

    /// Opens the files. Blocks.
    init(_ configuration: ReplicatedEngineConfiguration, reserve: SpaceReserve, threads: NIOThreadPool) throws {
        let node = configuration.node
        path = configuration.objectDataPath
        store = try ObjectDataStore.open(
            configuration.objectDataPath, node.fileSystem, node: UInt16(truncatingIfNeeded: node.nodeID.rawValue),
            threadCount: configuration.bodyThreadCount, node.logger)
        ledger = BodyLedger(configuration.bodyKeeper.ledger)
        hold = RestoreHold(store)
        (self.reserve, self.threads, settings) = (reserve, threads, configuration.bodyExchange)
    }

    /// Refuses new work, then stops `threads` and the threads of the files.
    func close() async {
        store.close()
        try? await threads.shutdownGracefully()
        try? await store.threads.shutdownGracefully()
    }
}

/// Where the threads of a node that is being opened leave what they have to say until there is a loop.
private final class Relay: Sendable {
    private struct State {
        weak var node: RaftNode?
        var early: [RaftNode.Input] = []
    }

    private let state = Mutex(State())

    func post(_ input: RaftNode.Input) {
        let node = state.withLock { state in
            if state.node == nil { state.early.append(input) }
            return state.node
        }
        node?.post(input)
    }

    func connect(_ node: RaftNode) {
        let early = state.withLock { state in
            state.node = node
            defer { state.early = [] }
            return state.early
        }
        for input in early { node.post(input) }
    }
}

extension RaftNode {
    /// Recovers what the data directory holds, and gets everything ready; `start` then begins. Blocks: not for event loops.
    ///
    /// - Throws: `RaftNodeError`, or an error of the body files. These are closed then.
    static func open(_ configuration: RaftNodeConfiguration, bodies: NodeBodies) throws -> RaftNode {
        let relay = Relay()
        do {
            // Nothing is received yet: what is half written is of earlier starts.
            try bodies.store.removeTemporaryFiles()
            try PromotionOpening(configuration: configuration, bodiesPath: bodies.path).run()
            let opened = try recover(configuration, bodies, relay)
            FormerState.removeLeftovers(configuration, bodiesPath: bodies.path)
            let node = RaftNode(opened, group: MultiThreadedEventLoopGroup(numberOfThreads: 2 + PeerOpening.stripeCount))
            relay.connect(node)
            return node
        } catch {
            bodies.store.close()
            try? bodies.store.threads.syncShutdownGracefully()
            throw error
        }
    }

    private static func recover(
        _ configuration: RaftNodeConfiguration, _ bodies: NodeBodies, _ relay: Relay
    ) throws -> OpenedNode {
        var options = configuration.store
        if options.log == nil { options.log(to: configuration.logger) }
        options.onCorruption = { relay.post(.event(.storeCorrupt(detail: $0.description))) }
        let storage = try failing(RaftNodeError.state) { () throws(StateStorageError) in
            try StateStorage(paths: configuration.statePaths, options: options, fileSystem: configuration.fileSystem)
        }
        let store = try failing(RaftNodeError.state) { () throws(StateStorageError) in try storage.open() }
        do {
            let snapshot = store.makeSnapshot()
            let machine: ReplicatedStateMachine
            do throws(MetadataStoreFailure) {
                machine = try ReplicatedStateMachine(loading: snapshot, supporting: configuration.replica.version)
            } catch { throw RaftNodeError.damagedState("\(error)") }
            if configuration.joins, machine.state.cluster == nil, machine.appliedIndex > .zero {
                throw RaftNodeError.joinsWithData(directory: configuration.dataDirectory)
            }
            bodies.hold.apply(machine.state.restore)
            let publication: EnginePublication
            do throws(MetadataReadError) {
                publication = EnginePublication(try EngineView(reading: snapshot, applied: machine.applied))
            } catch { throw RaftNodeError.damagedState("\(error)") }
            // A directory that was refused until here belongs to no node yet, and `engine_type: local` may go on with it.
            let identityFile = NodeIdentityFile(
                dataDirectory: configuration.dataDirectory, fileSystem: configuration.fileSystem)
            var (contents, isKnown) = try identify(identityFile, configuration)
            if contents.cluster == nil, let cluster = machine.state.foundedCluster(by: contents.identity) {
                contents = try failing(RaftNodeError.identity) { () throws(NodeIdentityError) in try identityFile.join(cluster)
                }
            }
            if case .following = contents.standing, machine.state.genesis != nil {
                contents = try identityFile.record(.ordinary)
            }
            let informed = machine.state.genesis == nil ? configuration.knowing(contents.standing) : configuration
            let (log, recovered) = try openLog(configuration, contents, machine, storage, isKnown: isKnown)
            let stored = recovered.stored(applied: machine.appliedIndex)
            let newest = try failing(RaftNodeError.state) { () throws(StateStorageError) in try storage.newestSnapshot() }
            let hasMetCluster = try contents.cluster == nil && configuration.hasMetCluster()
            var replica: Replica
            do throws(ReplicaStartError) {
                replica = try Replica(
                    ReplicaStart(
                        identity: contents.identity, start: contents.startCount, stored: stored, state: machine.state,
                        snapshot: newest, configured: informed.configuredNodes, joined: contents.cluster,
                        logByteCount: log.byteCount, seed: .random(in: 0 ... .max), bodies: .unknown,
                        hasMetCluster: hasMetCluster),
                    settings: configuration.replica)
            } catch { throw RaftNodeError.start(error) }
            let finding = try failing({ RaftNodeError.state(.fileSystem($0)) }) { () throws(FileSystemError) in
                try storage.finding()
            }
            if let finding { replica.handle(.recalled(finding), at: BootClock.now) }
            if let decided = contents.fence.decided, decided.cluster == contents.cluster {
                replica.handle(.decided(decided.epoch), at: BootClock.now)
            }
            if let reason = contents.standing.stopReason(in: contents.cluster) {
                replica.handle(.halt(reason), at: BootClock.now)
            }
            configuration.logger.notice(
                "The node is open",
                metadata: [
                    "node": "\(contents.identity.node.rawValue)", "start": "\(contents.startCount)",
                    "cluster": "\(contents.cluster.map { "\($0)" } ?? "none")",
                    "applied": "\(machine.appliedIndex.rawValue)", "log": "\(recovered.lastIndex.rawValue)",
                ])
            let metrics = ReplicationMetrics()
            let applier = Applier(
                store: store, machine: machine, storage: storage, configuration: configuration,
                start: contents.startCount, publication: publication, bodies: bodies, metrics: metrics
            ) { relay.post(.applier($0)) }
            return OpenedNode(
                configuration: informed, identity: contents.identity, identityFile: identityFile, storage: storage,
                writer: try startThreads(log, applier, metrics, relay), applier: applier,
                publication: publication, replica: replica, metrics: metrics, bodies: bodies,
                promotion: PromotionState(contents.stance))
        } catch {
            store.close()
            throw error
        }
    }

    private static func startThreads(
        _ log: sending SegmentedLog, _ applier: Applier, _ metrics: ReplicationMetrics, _ relay: Relay
    ) throws -> LogWriter {
        do throws(ThreadError) {
            let writer = try LogWriter(log, onRound: { metrics.wrote($0) }, onEvent: { relay.post(.log($0)) })
            do throws(ThreadError) {
                try applier.start()
            } catch {
                writer.close()
                throw error
            }
            return writer
        } catch { throw RaftNodeError.noThread }
    }

    // MARK: Steps

    /// - Returns: who the directory is, and whether it was before.
    private static func identify(
        _ file: NodeIdentityFile, _ configuration: RaftNodeConfiguration
    ) throws -> (contents: NodeIdentityFile.Contents, isKnown: Bool) {
        try failing(RaftNodeError.identity) { () throws(NodeIdentityError) in
            let isKnown = try file.load() != nil
            if !isKnown {
                _ = try file.create(
                    node: configuration.nodeID, incarnation: configuration.incarnation ?? Incarnation(.random(in: 1 ... .max)))
            }
            return (try file.countStart(of: configuration.nodeID), isKnown)
        }
    }

    private static func openLog(
        _ configuration: RaftNodeConfiguration, _ contents: NodeIdentityFile.Contents, _ machine: ReplicatedStateMachine,
        _ storage: StateStorage, isKnown: Bool
    ) throws -> (log: SegmentedLog, recovered: RecoveredLog) {
        let open = { try configuration.openLog(of: contents.identity, isExpected: isKnown && contents.cluster != nil) }
        let (log, recovered) = try open()
        for finding in recovered.report.findings {
            configuration.logger.notice(
                "The Raft log was recovered",
                metadata: ["finding": "\(finding.finding.rawValue)", "file": "\(finding.file)", "offset": "\(finding.offset)"])
        }
        let repair = try failing(RaftNodeError.start) { () throws(ReplicaStartError) in
            try ReplicaStart.repair(
                stored: recovered.stored(applied: machine.appliedIndex), state: machine.state,
                installed: storage.installedIndex)
        }
        guard case .restart(let mark) = repair else { return (log, recovered) }
        configuration.logger.notice(
            "Completing an interrupted snapshot installation", metadata: ["index": "\(mark.index.rawValue)"])
        try failing(RaftNodeError.log) { () throws(LogError) in
            try log.append(LogBatch(beginningBehind: mark, after: recovered.hardState))
            try log.write()
            try log.synchronize()
        }
        return try open()
    }

    private static func failing<Value, Failure: Error>(
        _ wrap: (Failure) -> RaftNodeError, _ body: () throws(Failure) -> Value
    ) throws -> Value {
        do throws(Failure) { return try body() } catch { throw wrap(error) }
    }
}

extension RaftNodeConfiguration {
    /// Recovers the log. Blocks. - Parameter isExpected: otherwise an empty one is made if there is none.
    func openLog(of own: NodeIdentity, isExpected: Bool) throws -> (log: SegmentedLog, recovered: RecoveredLog) {
        // A log belongs to a disk, whatever cluster that joins later.
        let identity = LogIdentity(
            clusterID: LogIdentity.ClusterID(high: 1, low: own.incarnation.rawValue), groupID: 0, nodeID: own.node.rawValue)
        do throws(LogError) {
            return try SegmentedLog.open(
                directory: logDirectory, fileSystem: fileSystem, identity: identity, settings: log,
                expecting: isExpected ? .existing : .any)
        } catch { throw RaftNodeError.log(error) }
    }
}
