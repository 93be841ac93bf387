import Addresses
import BodyCore
import BodyReplication
import Foundation
import Logging
import MetadataState
import ReplicaCore
import Replication
import RustFSMetadata
import ServerSettings

// The server opens its engines with the library that others embed.

extension EngineOpening {
    /// - Returns: nil: the server was told to stop while it waited to join.
    static func replicated(
        _ configuration: EngineConfiguration, _ cluster: ClusterConfiguration, unless stop: StopSignal
    ) async throws -> ReplicatedEngine? {
        let admitted: ClusterConfiguration
        do {
            admitted = try await stop.cancelling { try await ClusterJoiner(configuration).admit(cluster) }
        } catch is CancellationError { return nil }
        return try await replicated(configuration, admitted)
    }
}

extension EngineConfiguration {
    /// Also puts the `outbound` section into effect: the server and each offline command come here before their first request.
    init(_ configuration: ServerConfiguration, logger: Logger) {
        OutboundPolicy.current = configuration.outbound
        let (metadata, storage) = (configuration.metadata, configuration.storage)
        self.init(
            directory: configuration.dataDirectory, cluster: metadata.replication.map { ClusterConfiguration($0, logger) },
            logger: logger)
        cacheByteCount = storage.blockCacheBytes
        reservedByteCount = storage.reservedBytes
        stores = configuration.stores.map { OutsideStoreConfiguration($0) }
        outsideCacheByteCount = storage.cacheBytes
        outsideCacheDirectory = storage.cachePath
        uploadBufferByteCount = storage.uploadBufferBytes
        day = LifecycleDay(milliseconds: 1000 * UInt64(configuration.lifecycle.daySeconds))
        changesByteCountMax = metadata.changeFeed.byteCountMax
        changesAgeMax = .seconds(metadata.changeFeed.hoursMax * 3600)
        newestVersion = ClusterConfiguration.versionForTests ?? .newest
        paths.keyValue = AbsolutePath.of(metadata.local.kvPath)
        paths.objectData = AbsolutePath.of(metadata.local.mxPath)
        if let raft = metadata.replication?.raft {
            paths.log = AbsolutePath.of(raft.logDirectory)
            paths.snapshots = AbsolutePath.of(raft.snapshotDirectory)
        }
    }
}

extension ClusterConfiguration {
    fileprivate init(_ replication: ServerConfiguration.Replication, _ logger: Logger) {
        self.init(
            nodeID: replication.nodeID, nodes: replication.nodes.map { Node(id: $0.id, address: "\($0.address)") },
            security: Security(replication.security))
        joins = replication.joins
        invitation = replication.invitation.map {
            Invitation(url: $0.url.description, tokenFile: $0.tokenFile, authorityFile: $0.authorityFile)
        }
        invitation?.timeout = nil
        advertisedAddress = replication.advertisedAddress?.description
        site = replication.site
        zone = replication.zone
        listenAddress = replication.listenAddress?.description
        allowsInsecurePeers = replication.security.allowsInsecure
        writeQuorum = replication.writeQuorum == .all ? .all : .majority
        requestTimeout = .milliseconds(replication.requestTimeoutMilliseconds)
        electionTimeout = .milliseconds(replication.raft.electionTimeoutMilliseconds)
        heartbeatInterval = .milliseconds(replication.raft.heartbeatIntervalMilliseconds)
        logEntryCountMax = replication.raft.logEntriesMax
        snapshotIntervalMilliseconds = UInt64(replication.raft.snapshotIntervalSeconds) * 1000
        snapshotBytesPerSecond = UInt64(replication.raft.snapshotRateMebibytes) << 20
        batchCountMax = replication.batchSizeMax
        version = Self.version(replication, logger)
        let bodies = replication.bodies
        bodyKeeper.repairBytesPerSecond = UInt64(bodies.repairRateMebibytes) << 20
        bodyKeeper.ledger.graceMilliseconds = UInt64(bodies.orphanGraceSeconds) * 1000
        bodyKeeper.ledger.passMilliseconds = max(1000, min(900_000, UInt64(bodies.orphanGraceSeconds) * 500))
        bodyKeeper.scrubPeriodMilliseconds = bodies.scrubPeriodSeconds > 0 ? UInt64(bodies.scrubPeriodSeconds) * 1000 : nil
    }

    /// Makes this build claim another version, so that a test has two builds. A cluster refuses one below `oldestServed`.
    fileprivate static var versionForTests: ClusterVersion? {
        let number = ProcessInfo.processInfo.environment["RUSTFS_TEST_CLUSTER_VERSION"].flatMap { UInt32($0) }
        return number.flatMap { $0 >= 1 ? ClusterVersion($0) : nil }
    }

    private static func version(_ replication: ServerConfiguration.Replication, _ logger: Logger) -> ClusterVersion {
        var newest = ClusterVersion.newest
        if let number = versionForTests {
            newest = number
            logger.warning("Cluster version overridden for testing", metadata: ["version": "\(number)"])
        }
        return replication.clusterVersionMax.map { min(newest, ClusterVersion(UInt32($0))) } ?? newest
    }
}

extension ClusterConfiguration.Security {
    fileprivate init(_ security: ServerConfiguration.Replication.PeerSecurity) {
        if let tls = security.tls {
            self = .certificates(
                certificateFile: tls.certificateFile, privateKeyFile: tls.privateKeyFile, authorityFile: tls.authorityFile)
        } else {
            self = security.secrets.isEmpty ? .none : .secrets(security.secrets)
        }
    }
}
