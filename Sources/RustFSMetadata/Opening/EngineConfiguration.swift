package import BodyReplication
public import Logging
package import ReplicaCore

/// What an engine is opened with: everything that it does depends on this value, and on nothing global.
///
/// ```swift
/// let configuration = EngineConfiguration(directory: "/var/lib/photos")
/// let engine = try await LocalMetadataEngine(configuration)
/// ```
///
/// The value is checked when an engine is opened with it. What cannot be is a ``MetadataError`` with the code
/// ``MetadataError/Code/invalidConfiguration``, and its text names the property.
public struct EngineConfiguration: Sendable {
    /// Where everything is kept, as an absolute path; made if it is missing, for this user alone. One engine uses it at a time.
    public let directory: String

    /// The cluster that the engine belongs to. `nil`: it is alone. A ``LocalMetadataEngine`` does not look at it.
    public var cluster: ClusterConfiguration?

    /// Whom buckets and objects belong to: 1 to 128 bytes. A `rustfs-metadata` server that serves the same directory shows them to the
    /// account with this canonical id. The default is that of a server's root account.
    public var owner = "rustfsadmin"

    /// What was read lately is kept in memory: at most so many bytes, from 1 MiB.
    public var cacheByteCount = 128 << 20

    /// Writes other than deletions are refused with ``MetadataError/Code/noSpace`` while the disk has fewer bytes left. 0: only when it is
    /// full, after which the engine has to be opened again.
    public var reservedByteCount = 256 << 20

    /// Changes are kept to be watched as long as they take no more bytes than this, and are no older than ``changesAgeMax``. From 1 MiB. In
    /// a cluster the leader's configuration counts.
    public var changesByteCountMax = 256 << 20

    /// At least an hour.
    public var changesAgeMax: Duration = .seconds(7 * 86_400)

    /// Whom the engine tells what happens to it, from elections to failing disks: raise its `logLevel` to hear less. It is never told a
    /// key, a body or a secret.
    public var logger: Logger

    /// Where else than in `directory` the parts are: the server lets its operator choose.
    package var paths: EnginePaths

    /// Data of a later version is refused. Only tests say that the build knows another than it does.
    package var newestVersion = ClusterVersion.newest

    /// - Parameters:
    ///   - directory: absolute, or relative to the process's working directory of now.
    ///   - cluster: `nil`: the engine is alone.
    ///   - logger: by default the application's own, as swift-log was bootstrapped.
    public init(
        directory: String, cluster: ClusterConfiguration? = nil, logger: Logger = Logger(label: "rustfs-metadata")
    ) {
        self.directory = AbsolutePath.of(directory)
        self.cluster = cluster
        self.logger = logger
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

/// The part of a node in its cluster.
public struct ClusterConfiguration: Sendable {
    /// A node of a cluster.
    public struct Node: Sendable, Hashable {
        /// Never 0. An id belongs to one directory for ever: a node that lost its disk comes back with another one.
        public var id: UInt64
        /// `host:port`, where the others reach it. At most 255 bytes.
        ///
        /// A node that founds a cluster alone, or joins one, may have port 0 in its own configuration: it takes a free port, and
        /// ``ReplicatedMetadataEngine/address`` tells which. To open the node again, give that address.
        public var address: String

        public init(id: UInt64, address: String) {
            self.id = id
            self.address = address
        }
    }

    /// How nodes tell each other from strangers. All nodes of a cluster have the same.
    public enum Security: Sendable, Hashable {
        /// Connections are encrypted, and only those who know the secret can make one. The first is the present one; earlier ones are
        /// accepted, too, while the cluster goes over from one to the next. Each has 16 to 256 bytes.
        case secrets([String])
        /// Mutual TLS, by PEM files. Each node shows its certificate, which an authority of `authorityFile` has signed.
        case certificates(certificateFile: String, privateKeyFile: String, authorityFile: String)
        /// Whoever reaches the port is taken for a node. Refused for addresses that other machines reach, unless
        /// ``ClusterConfiguration/allowsInsecurePeers`` is set.
        case none
    }

    /// When a write is answered.
    public enum WriteQuorum: Sendable, Hashable {
        /// When a majority has it on disk.
        case majority
        /// When every node with a vote has it on disk: one that is down holds up all writes.
        case all
    }

    /// This node's id, which is one of ``nodes``.
    public var nodeID: UInt64
    /// All nodes, this one among them. They found the cluster together, when each is opened for the first time; from then on the cluster
    /// itself knows its members.
    public var nodes: [Node]
    /// The node has an empty directory, and waits until a member adds it with ``ReplicatedMetadataEngine/addNode(_:address:)``.
    public var joins = false
    /// Where this node listens for the others, if that is not its address in ``nodes``: `host:port`. `:7000` is that port at every address.
    public var listenAddress: String?
    public var security: Security
    /// Nodes that prove nothing are accepted, and spoken to: while a cluster goes over to a secret, or where a network is closed.
    public var allowsInsecurePeers = false
    public var writeQuorum = WriteQuorum.majority
    /// For as long a call waits for a quorum: 0.1 to 600 seconds.
    public var requestTimeout: Duration = .seconds(10)
    /// Without a word of the leader for so long, the others elect another one: 0.05 to 60 seconds, and at least three times
    /// ``heartbeatInterval``.
    public var electionTimeout: Duration = .seconds(1)
    /// Between two words of the leader: 5 milliseconds to 10 seconds.
    public var heartbeatInterval: Duration = .milliseconds(100)
    /// The log is cut by a snapshot when it has so many entries: from 100.
    public var logEntryCountMax = 10_000

    // What only the server lets its operator choose.
    package var snapshotIntervalMilliseconds: UInt64 = 3_600_000
    package var batchCountMax = 100
    package var version = ClusterVersion.newest
    package var bodyKeeper = BodyKeeperSettings()

    public init(nodeID: UInt64, nodes: [Node], security: Security) {
        self.nodeID = nodeID
        self.nodes = nodes
        self.security = security
    }
}
