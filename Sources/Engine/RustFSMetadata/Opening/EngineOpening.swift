import Addresses
import Backup
import BodyReplication
package import Engines
package import FileAccess
import FoundationEssentials
import KeyValueStore
import Logging
import MetadataState
import NIOPosix
import PeerTransport
import Raft
import ReplicaCore
package import Replication

/// Makes engines of configurations: for this library's users, and for the server.
package enum EngineOpening {
    /// Makes the directory if it is missing, and keeps other processes out of it for as long as the lock exists. Blocks.
    ///
    /// - Throws: `DataDirectoryLockError`, `FileSystemError`, `BackupError.interrupted`; `DirectoryRefusal`, before anything is made.
    package static func lock(_ configuration: EngineConfiguration) throws -> DataDirectoryLock {
        let fileSystem = POSIXFileSystem()
        let directories = directories(configuration, isReplica: configuration.cluster != nil)
        // Not even the lock's file is left where a disk should have been mounted.
        let wasUsed = try fileSystem.exists("\(configuration.directory)/\(DataDirectoryLock.fileName)")
        if !wasUsed { try directories.check() }
        try fileSystem.makeDirectories(configuration.directory)
        let lock = try DataDirectoryLock(directory: configuration.directory, fileSystem: fileSystem)
        try BackupRestore.refuseInterrupted(configuration.directory, fileSystem: fileSystem)
        if configuration.cluster != nil { try ClusterJoiner(configuration).finishClearing() }
        if wasUsed { try directories.check() }
        return lock
    }

    /// Opens the stores, recovering what a crash left. The caller holds the directory's lock.
    package static func local(_ configuration: EngineConfiguration) async throws -> LocalEngine {
        let fileSystem = POSIXFileSystem()
        let directory = configuration.directory
        if let contents = try NodeIdentityFile(dataDirectory: directory, fileSystem: fileSystem).load() {
            throw EngineOpeningError.belongsToCluster(directory: directory, node: contents.identity.node.rawValue)
        }
        let paths = configuration.paths
        let directories = directories(configuration, isReplica: false)
        var engine = LocalEngineConfiguration(
            keyValuePath: paths.keyValue, objectDataPath: paths.objectData, logger: configuration.logger)
        engine.outside = try await outside(configuration)
        engine.blockCacheByteCount = configuration.cacheByteCount
        engine.reservedByteCount = UInt64(configuration.reservedByteCount)
        engine.afterClosing = { markStop(of: directories, areBodiesSwapped: $0, configuration.logger) }
        return try await open(directories, makingParentsOf: [paths.keyValue, paths.objectData]) { [engine] in
            try LocalEngine(engine)
        } close: {
            await $0.close()
        }
    }

    /// Recovers the node, without speaking to its peers yet. The caller holds the directory's lock.
    package static func replicated(
        _ configuration: EngineConfiguration, _ cluster: ClusterConfiguration
    ) async throws -> ReplicatedEngine {
        var engine = try settings(configuration, cluster)
        engine.outside = try await outside(configuration)
        let directories = directories(configuration, isReplica: true)
        engine.afterClosing = { markStop(of: directories, areBodiesSwapped: $0, configuration.logger) }
        let opened = try await open(directories, makingParentsOf: [engine.node.statePaths.keyValue, engine.objectDataPath]) {
            [engine] in
            try ReplicatedEngine(engine)
        } close: {
            await $0.close()
        }
        guard cluster.admission?.stage == .admitted else { return opened }
        do {
            try await NIOThreadPool.singleton.runIfActive {
                try ClusterJoiner(configuration).advance(from: .admitted, to: .opened)
            }
        } catch {
            await opened.close()
            throw error
        }
        return opened
    }

    private static func directories(_ configuration: EngineConfiguration, isReplica: Bool) -> NodeDirectories {
        let paths = configuration.paths
        return NodeDirectories(
            data: configuration.directory, keyValue: paths.keyValue, bodies: paths.objectData,
            raft: isReplica ? (paths.log, paths.snapshots) : nil, version: configuration.newestVersion,
            fileSystem: POSIXFileSystem())
    }

    /// Makes an engine on directories that belong together, and marks them before anybody can write.
    private static func open<Engine: CoordinatedEngine>(
        _ directories: NodeDirectories, makingParentsOf paths: [String], make: @escaping @Sendable () throws -> Engine,
        close: (Engine) async -> Void
    ) async throws -> Engine {
        // Opening blocks on the disk.
        let engine = try await NIOThreadPool.singleton.runIfActive {
            try directories.prepare()
            try makeParents(of: paths, POSIXFileSystem())
            return try make()
        }
        do {
            try await NIOThreadPool.singleton.runIfActive { try directories.markStart() }
            let missing = engine.outside.missingStores()
            guard missing.isEmpty else { throw EngineOpeningError.lacksStores(missing) }
        } catch {
            await close(engine)
            throw error
        }
        return engine
    }

    private static func markStop(of directories: NodeDirectories, areBodiesSwapped: Bool, _ logger: Logger) {
        if areBodiesSwapped { logger.warning("At shutdown, mx_path had lost its START file or was another directory") }
        do { try directories.markStop(areBodiesSwapped: areBodiesSwapped) } catch {
            logger.warning("Failed to record the shutdown in the node's directories", metadata: ["error": "\(error)"])
        }
    }

    package static func settings(
        _ configuration: EngineConfiguration, _ cluster: ClusterConfiguration
    ) throws -> ReplicatedEngineConfiguration {
        guard cluster.version >= .oldestServed else {
            throw MetadataError.configuration(
                "cluster.version",
                "is \(cluster.version), but this release serves only from cluster version \(ClusterVersion.oldestServed); remove the limit"
            )
        }
        let listen = try NetworkAddress(parsing: cluster.listenAddress ?? cluster.ownAddress, emptyHost: "0.0.0.0")
        let paths = configuration.paths
        var node = RaftNodeConfiguration(
            nodeID: NodeID(cluster.nodeID),
            nodes: cluster.nodes.map { RaftNodeConfiguration.Node(id: NodeID($0.id), address: $0.address) },
            listenHost: listen.host, listenPort: listen.port, dataDirectory: configuration.directory, logDirectory: paths.log,
            statePaths: StateStorage.Paths(keyValue: paths.keyValue, snapshots: paths.snapshots), logger: configuration.logger)
        node.joins = cluster.joins
        node.incarnation = cluster.admission.map { Incarnation($0.incarnation) }
        if cluster.site != nil || cluster.zone != nil {
            node.replica.profile = MemberProfile(
                site: cluster.site ?? MemberProfile.defaultSite, zone: cluster.zone ?? "",
                role: cluster.admission?.isReader == true ? .reader : .member)
        }
        // Another site may have outlived all the nodes in the list. Its members dial them at least this often.
        if cluster.site != nil { node.replica.bootstrapWaitMilliseconds = UInt64(node.transport.retryMillisecondsMax) + 500 }
        let (election, heartbeat) = (cluster.electionTimeout.milliseconds, cluster.heartbeatInterval.milliseconds)
        // Half of the shortest time that is counted in ticks, so that none of them is far off.
        let tick = max(1, min(10, heartbeat))
        node.tickMilliseconds = Int64(tick)
        node.replica.raft.heartbeatTicks = max(1, heartbeat / tick)
        node.replica.raft.electionTicks = max(3, election / tick)
        node.replica.quorumSilenceMilliseconds = UInt64(max(1000, election) * 5 / 2)
        node.replica.applyStallMilliseconds = UInt64(max(1000, election) * 3)
        node.replica.raft.fastCampaignTicks = 0...(40 / tick)
        node.replica.raft.fastRetryTicks = (50 / tick)...(150 / tick)
        node.replica.batchCountMax = cluster.batchCountMax
        node.replica.snapshots.entryCountMax = cluster.logEntryCountMax
        node.replica.snapshots.intervalMilliseconds = cluster.snapshotIntervalMilliseconds
        node.replica.snapshots.bytesPerSecondMax = cluster.snapshotBytesPerSecond
        node.replica.version = cluster.version
        node.replica.scrubPeriodMilliseconds = cluster.bodyKeeper.scrubPeriodMilliseconds
        node.store.blockCacheBytes = configuration.cacheByteCount
        node.store.reservedBytes = Int(configuration.reservedByteCount)
        node.tls = try PeerTransportTLS(cluster)
        var engine = ReplicatedEngineConfiguration(node: node, objectDataPath: paths.objectData)
        engine.writeLevel = cluster.writeQuorum == .all ? .all : .majority
        engine.requestTimeoutMilliseconds = UInt64(cluster.requestTimeout.milliseconds)
        engine.bodyKeeper = cluster.bodyKeeper
        engine.reservedByteCount = UInt64(configuration.reservedByteCount)
        return engine
    }

    /// Makes the directories that the engine's own lie in.
    private static func makeParents(of paths: [String], _ fileSystem: POSIXFileSystem) throws {
        for path in paths { try fileSystem.makeDirectories(URL(fileURLWithPath: path).deletingLastPathComponent().path) }
    }
}

/// Why an engine is not opened, for the operator.
package enum EngineOpeningError: Error, CustomStringConvertible {
    case belongsToCluster(directory: String, node: UInt64)
    case lacksStores([String])

    package var description: String {
        switch self {
        case .belongsToCluster(let directory, let node):
            "\(directory) belongs to node \(node) of a cluster: metadata.engine_type must be 'replicated' (otherwise it would miss what the other nodes have written since)"
        case .lacksStores(let names):
            "the configuration lacks an outside store that holds bodies or that buckets are placed in: '\(names.joined(separator: "', '"))'. Add it to stores under that name; it need not be reachable. To retire a store, first place its buckets and the default elsewhere, and move their bodies"
        }
    }
}

extension ClusterConfiguration {
    /// Where the others reach this node. Meaningful after a check.
    package var ownAddress: String { nodes.first { $0.id == nodeID }?.address ?? advertisedAddress ?? "" }
}

extension PeerTransportTLS {
    /// - Returns: nil where peers prove nothing to each other.
    fileprivate init?(_ cluster: ClusterConfiguration) throws(PeerTransportError) {
        switch cluster.security {
        case .secrets(let secrets): try self.init(secrets: secrets)
        case .certificates(let certificate, let key, let authority):
            let address = try? NetworkAddress(parsing: cluster.ownAddress, emptyHost: "0.0.0.0")
            try self.init(certificateFile: certificate, keyFile: key, trustRootsFile: authority, host: address?.host)
        case .none: return nil
        }
        allowsPlain = cluster.allowsInsecurePeers
    }
}

extension Duration {
    /// Rounded down. For times that were checked: it traps beyond some hundred million years.
    var milliseconds: Int { Int(components.seconds) * 1000 + Int(components.attoseconds / 1_000_000_000_000_000) }
}
