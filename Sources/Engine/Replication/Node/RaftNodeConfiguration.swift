package import FileAccess
package import KeyValueStore
package import Logging
package import PeerTransport
package import Raft
package import RaftStorage
package import ReplicaCore

/// What a node of a cluster is opened with.
package struct RaftNodeConfiguration: Sendable {
    package struct Node: Sendable, Hashable {
        package var id: NodeID
        /// `host:port`, where its peers reach it.
        package var address: String

        package init(id: NodeID, address: String) {
            self.id = id
            self.address = address
        }
    }

    /// Of the node that is opened; one of `nodes`.
    package var nodeID: NodeID
    /// The configured nodes, this one among them.
    package var nodes: [Node]
    /// An empty directory founds no cluster: the node waits until a leader adds it. The other nodes of `nodes` are whom it then answers.
    package var joins = false
    /// Of an empty directory whose cluster has already admitted it; nil: a random one.
    package var incarnation: Incarnation?
    /// Where this node listens for its peers; port 0 takes a free one.
    package var listenHost: String
    package var listenPort: Int

    /// `IDENTITY` is kept here. The caller holds its lock.
    package var dataDirectory: String
    package var logDirectory: String
    package var statePaths: StateStorage.Paths

    package var replica = ReplicaSettings()
    package var log = LogSettings()
    package var promotion = PromotionSettings()
    package var store = RocksDBOptions()
    package var transport = PeerTransportSettings()
    package var tls: PeerTransportTLS?
    /// Of one tick of the replica, in milliseconds.
    package var tickMilliseconds: Int64 = 10
    /// Entries that the applier commits to the store at a time, at most, and their bytes.
    package var applyLimits = ApplyLimits()
    package var fileSystem: any FileSystem = POSIXFileSystem()
    package var logger: Logger

    package init(
        nodeID: NodeID, nodes: [Node], listenHost: String, listenPort: Int, dataDirectory: String, logDirectory: String,
        statePaths: StateStorage.Paths, logger: Logger
    ) {
        self.nodeID = nodeID
        self.nodes = nodes
        self.listenHost = listenHost
        self.listenPort = listenPort
        self.dataDirectory = dataDirectory
        self.logDirectory = logDirectory
        self.statePaths = statePaths
        self.logger = logger
    }

    /// The initial members for bootstrap. A node that is not listed does not bootstrap.
    var configuredNodes: [ConfiguredNode] {
        nodes.filter { !joins || $0.id != nodeID }.sorted { $0.id < $1.id }.map {
            ConfiguredNode($0.id, address: Array($0.address.utf8))
        }
    }
}

/// Why a node cannot be opened, for the operator.
package enum RaftNodeError: Error, Sendable, CustomStringConvertible {
    case identity(NodeIdentityError)
    case state(StateStorageError)
    case log(LogError)
    case start(ReplicaStartError)
    /// The state cannot be read.
    case damagedState(String)
    case transport(PeerTransportError)
    case noThread
    case promotion(String)
    /// It is to join a cluster, and has data of its own.
    case joinsWithData(directory: String)

    package var description: String {
        switch self {
        case .identity(let error): error.description
        case .state(let error): error.description
        case .log(.refused(let refusal)): "the Raft log cannot be opened: \(refusal). See docs/troubleshooting/lose-a-disk.md"
        case .log(let error): "the Raft log cannot be opened: \(error)"
        case .start(let error):
            if case .unknownVersion = error {
                "\(error): start a newer build, or raise cluster_version_max if it is set"
            } else {
                "the log and the state do not match: \(error)"
            }
        case .damagedState(let detail): "the state is damaged: \(detail)"
        case .transport(let error): "the peer port: \(error)"
        case .promotion(let detail): detail
        case .noThread: "the system cannot create another thread"
        case .joinsWithData(let directory):
            "\(directory) holds data of a single node, but metadata.replication.join is set: joining a cluster would discard that data. Join with an empty data directory, or bootstrap a cluster from this one (without join)"
        }
    }
}
