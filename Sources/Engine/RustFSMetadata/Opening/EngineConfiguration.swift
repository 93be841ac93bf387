package import BodyReplication
public import Logging
package import MetadataState

/// The settings for opening an engine. An engine depends only on this value, and not on any global state.
///
/// ```swift
/// let configuration = EngineConfiguration(directory: "/var/lib/photos")
/// let engine = try await LocalMetadataEngine(configuration)
/// ```
///
/// The configuration is validated when you open an engine. An invalid value throws a ``MetadataError`` with the code
/// ``MetadataError/Code/invalidConfiguration`` and a message that names the property.
public struct EngineConfiguration: Sendable {
    /// The absolute path of the data directory, created with owner-only access if missing. One engine can use it at a time.
    public let directory: String

    /// The cluster that the engine belongs to, or `nil` for a single node. ``LocalMetadataEngine`` ignores it.
    public var cluster: ClusterConfiguration?

    /// The owner of the buckets and objects, 1 to 128 bytes. A `rustfs-metadata` server on the same directory shows them to the
    /// account with this canonical id. The default is the id of a server's root account.
    public var owner = "rustfsadmin"

    /// The size of the in-memory cache of recently read data, at least 1 MiB.
    public var cacheByteCount = 128 << 20

    /// When the disk has fewer free bytes than this, writes other than deletions fail with ``MetadataError/Code/noSpace``. With
    /// 0, they fail only when the disk is full, and you must then reopen the engine.
    public var reservedByteCount = 256 << 20

    /// The size limit of the change feed, at least 1 MiB. The oldest changes expire when the feed exceeds it, or when they are
    /// older than ``changesAgeMax``. In a cluster, the leader's configuration applies.
    public var changesByteCountMax = 256 << 20

    /// How long the change feed retains a change. The minimum is one hour.
    public var changesAgeMax: Duration = .seconds(7 * 86_400)

    /// Whether this node deletes what the buckets' lifecycle rules have expired. Turn it off to rescue data from a wrong rule.
    public var appliesLifecycleRules = true

    /// The outside stores in which buckets can place large bodies, at most 16. All nodes of a cluster need the same ones. An engine
    /// does not open without a store that its data refers to.
    public var stores: [OutsideStoreConfiguration] = []

    /// The disk space for caching what was read from outside stores, or 0 for no cache. The default is 1 GiB.
    public var outsideCacheByteCount = 1 << 30

    /// The directory of that cache, which nothing else may use. The default is `cache` in ``directory``.
    public var outsideCacheDirectory: String

    /// The memory for bodies on their way to outside stores, at least 32 MiB. The default is 256 MiB.
    public var uploadBufferByteCount = 256 << 20

    /// Receives events such as elections and disk errors, but no keys, bodies or secrets. Raise `logLevel` to log less.
    public var logger: Logger

    /// Where else than in `directory` the parts are: the server lets its operator choose.
    package var paths: EnginePaths

    /// Data of a later version is refused. Only tests say that the build knows another than it does.
    package var newestVersion = ClusterVersion.newest

    /// The unit of the stores' `keepDays`.
    package var day = LifecycleDay.real

    /// - Parameters:
    ///   - directory: An absolute path, or a path relative to the current working directory.
    ///   - cluster: The cluster that the engine belongs to, or `nil` for a single node.
    ///   - logger: By default, a logger that uses the application's swift-log backend.
    public init(
        directory: String, cluster: ClusterConfiguration? = nil, logger: Logger = Logger(label: "rustfs-metadata")
    ) {
        self.directory = AbsolutePath.of(directory)
        self.cluster = cluster
        self.logger = logger
        outsideCacheDirectory = "\(self.directory)/cache"
        paths = EnginePaths(in: self.directory)
    }
}

/// The directories of an engine's parts. Absolute.
package struct EnginePaths: Sendable {
    package var keyValue: String
    package var objectData: String
    package var log: String
    package var snapshots: String

    /// Where a server has them that is configured for no others.
    package init(in directory: String) {
        keyValue = "\(directory)/metadata/kv"
        objectData = "\(directory)/metadata/mx"
        log = "\(directory)/raft/log"
        snapshots = "\(directory)/raft/snapshot"
    }
}

/// The settings of one node in a cluster.
public struct ClusterConfiguration: Sendable {
    /// A node of a cluster.
    public struct Node: Sendable, Hashable, Codable {
        /// A nonzero id. It is tied to one directory forever, so a node that loses its disk must rejoin with a new id.
        public var id: UInt64
        /// The `host:port` at which the other nodes reach this one, at most 255 bytes.
        ///
        /// A node that bootstraps a cluster alone, or joins one, may use port 0 in its own configuration to pick a free port.
        /// ``ReplicatedMetadataEngine/address`` returns the result. Use that address when you reopen the node.
        public var address: String

        public init(id: UInt64, address: String) {
            self.id = id
            self.address = address
        }
    }

    /// How nodes authenticate each other. All nodes of a cluster must use the same setting.
    public enum Security: Sendable, Hashable {
        /// Connections are encrypted and require a shared secret of 16 to 256 bytes. The first secret is the current one. The
        /// others are earlier secrets, which are still accepted while the cluster rotates to the new one.
        case secrets([String])
        /// Mutual TLS with PEM files. Each node presents a certificate signed by an authority in `authorityFile`.
        /// The engine loads renewed files by itself.
        case certificates(certificateFile: String, privateKeyFile: String, authorityFile: String)
        /// Anyone who can reach the port is trusted as a node. This is rejected for addresses that other machines can reach,
        /// unless ``ClusterConfiguration/allowsInsecurePeers`` is set.
        case none
    }

    /// When a write is acknowledged.
    public enum WriteQuorum: Sendable, Hashable {
        /// Once a majority has it on disk.
        case majority
        /// Once every voter has it on disk. A single voter that is down blocks all writes.
        case all
    }

    /// This node's id, which must appear in ``nodes``. It is 0 for a node that joins by token.
    public var nodeID: UInt64
    /// All nodes, including this one. They bootstrap the cluster when first opened; after that, it tracks its own members.
    public var nodes: [Node]
    /// Whether the node starts empty and waits to be added with ``ReplicatedMetadataEngine/addNode(_:address:)``.
    public var joins = false
    /// How an empty directory joins by token. A node that has joined reopens without it.
    public var invitation: Invitation?
    /// The node's site, such as its data center: 1 to 63 letters, digits, dots, hyphens or underscores.
    public var site: String?
    /// The node's zone within its site, such as its rack. The autopilot prefers a spare from a dead voter's zone.
    public var zone: String?
    /// The `host:port` to listen on, if it differs from this node's address in ``nodes``. `:7000` listens on all addresses.
    public var listenAddress: String?
    public var security: Security
    /// Whether to communicate with unauthenticated nodes. Use this while introducing a secret, or on a closed network.
    public var allowsInsecurePeers = false
    public var writeQuorum = WriteQuorum.majority
    /// How long a call waits for a quorum, from 0.1 to 600 seconds.
    public var requestTimeout: Duration = .seconds(10)
    /// How long the followers wait without hearing from the leader before they elect a new one. It must be between 0.05 and 60
    /// seconds, and at least three times ``heartbeatInterval``.
    public var electionTimeout: Duration = .seconds(1)
    /// The time between the leader's heartbeats, from 5 milliseconds to 10 seconds.
    public var heartbeatInterval: Duration = .milliseconds(100)
    /// The number of entries at which the log is compacted with a snapshot, at least 100.
    public var logEntryCountMax = 10_000

    // What only the server lets its operator choose.
    package var snapshotIntervalMilliseconds: UInt64 = 3_600_000
    package var snapshotBytesPerSecond: UInt64 = 128 << 20
    package var batchCountMax = 100
    package var version = ClusterVersion.newest
    package var bodyKeeper = BodyKeeperSettings()

    /// Of a node that joins by token; nil: the one that it has joined with.
    package var advertisedAddress: String?
    /// Set by `ClusterJoiner`.
    var admission: JoinRecord?

    /// The settings of a node that gets its id and its peers from the cluster. It never bootstraps a cluster of its own.
    ///
    /// - Parameters:
    ///   - invitation: May be `nil` for a directory that has already joined.
    ///   - address: The `host:port` at which the other nodes reach this one. The port cannot be 0.
    ///   - security: The same as on the other nodes. A token does not replace it.
    public init(joining invitation: Invitation?, address: String, security: Security) {
        self.init(nodeID: 0, nodes: [], security: security)
        self.invitation = invitation
        advertisedAddress = address
    }

    public init(nodeID: UInt64, nodes: [Node], security: Security) {
        self.nodeID = nodeID
        self.nodes = nodes
        self.security = security
    }
}
