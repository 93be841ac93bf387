package import Addresses
package import TextFormats

/// Everything that a server is told before it starts; each field has a working default.
///
/// The fields carry the names of the YAML keys in `docs/reference/configuration.md`, which gives the reasons and the ranges.
/// A value of this type was validated by `load`: its addresses parse, its paths differ, its credentials are usable.
package struct ServerConfiguration: Sendable, Equatable {
    /// Everything that the server keeps lies below it, unless `metadata` moves a part elsewhere.
    package var dataDirectory: String
    package var s3: S3
    package var admin: Admin
    package var console: Console
    package var grpc: GRPC
    /// `nil`: the endpoints of S3 and gRPC are not encrypted.
    package var tls: TLS?
    package var encryption: Encryption
    package var lifecycle: Lifecycle
    package var openID: OpenID
    package var notifications: Notifications
    package var readThrough: ReadThrough?
    package var mirrors: [Mirror] = []
    package var outbound = OutboundPolicy()
    /// The path of the file that `DefaultDataDirectory.noteStart` creates; nil if the node needs none.
    var startNote: String?
    package var log: Log
    package var storage: Storage
    package var stores: [Store]
    package var metadata: Metadata
    package var bootstrap: Bootstrap
}

extension ServerConfiguration {
    /// The S3 endpoint and who may use it.
    package struct S3: Sendable, Equatable {
        /// The names are S3's.
        package enum ObjectOwnership: String, Sendable, CaseIterable {
            case bucketOwnerEnforced = "BucketOwnerEnforced"
            case bucketOwnerPreferred = "BucketOwnerPreferred"
            case objectWriter = "ObjectWriter"
        }

        package var address: NetworkAddress
        /// Nil: requests may name any region.
        package var requiredRegion: String?
        package var region: String { requiredRegion ?? "us-east-1" }
        /// In lower case, with at most one `*` each. Their pages may use buckets that have no CORS rules.
        package var corsOrigins: [String]
        package var trustedProxies: [AddressRange]
        /// Lower-case names below which hosts name buckets.
        package var domains: [String]
        /// Signature Version 2 is accepted besides Version 4.
        package var acceptsSignatureVersion2: Bool
        package var iamBytesPerAccount: Int
        /// Of buckets that are created without another one.
        package var objectOwnership: ObjectOwnership
        /// The account of the operator. Its credentials are `Account.defaultKey` until something sets them.
        package var root: Account
        /// Accounts besides the root one; access keys are unique over all of them and the root one.
        package var users: [Account]
        package var limits: HTTPLimits
    }

    /// Whose requests are accepted, and who owns what they create.
    package struct Account: Sendable, Equatable {
        /// The access key and the secret key of a server that was told neither.
        package static let defaultKey = "rustfsadmin"

        package var accessKey: String
        package var secretKey: String
        /// Where it stands, if that is a file of its own.
        package var secretKeyFile: String?
        /// The owner that buckets and objects are stored with; several access keys may share one.
        package var canonicalID: String
        package var displayName: String

        package var usesPublicCredentials: Bool { ServerConfiguration.isPublished(secretKey: secretKey) }
    }

    /// What one connection, one client and all together may take from the S3 endpoint.
    package struct HTTPLimits: Sendable, Equatable {
        package var requestLineBytesMax: Int
        package var headerBytesMax: Int
        package var headerCountMax: Int
        package var connectionCountMax: Int
        package var connectionCountMaxPerAddress: Int
        /// Held in memory for clients.
        package var bufferBytesMax: Int
        /// From the first byte of a request (or of the connection) to the end of its head.
        package var headTimeoutSeconds: Int
        /// Between a response and the first byte of the next request.
        package var idleTimeoutSeconds: Int
        /// In which a client must read some of what waits for it.
        package var readTimeoutSeconds: Int
        /// From the signal to stop until connections with requests in flight are cut.
        package var shutdownTimeoutSeconds: Int
        /// From the signal to stop until no more connections are accepted. The node is not ready meanwhile.
        package var drainSeconds: Int
        /// The queueing delay at which tenants are held to their shares; 0: never.
        package var overloadDelayMilliseconds: Int
        /// How long a request beyond its tenant's share waits before it is refused.
        package var overloadWaitMilliseconds: Int
    }

    /// Metrics, health and version for every client that reaches the address, and the operations of administrators.
    package struct Admin: Sendable, Equatable {
        /// Where the token of administrators is.
        package enum Token: Sendable, Equatable {
            case text(String)
            /// A file that was readable when the configuration was loaded; what it holds may change.
            case file(String)
        }
        package struct TLS: Sendable, Equatable {
            package var certificateFile: String
            package var privateKeyFile: String
            /// Whose signature makes a client's certificate that of an administrator.
            package var clientAuthorityFile: String?
        }

        package var address: NetworkAddress
        /// Lower-case names that requests without credentials may be for, with those below them.
        package var hosts: [String]
        package var token: Token?
        /// `nil`: the address speaks plain HTTP.
        package var tls: TLS?
        /// Shows the names in the metrics and the status, and allows nothing else.
        package var metricsToken: Token?
    }

    /// The endpoint of gRPC, for the same accounts and users as S3.
    package struct GRPC: Sendable, Equatable {
        /// `nil`: there is none.
        package var address: NetworkAddress?
        /// Nothing has named the address. If it is taken, the server runs without gRPC.
        package var isDefault: Bool
        package var advertising = Advertising.automatic
    }

    /// PEM files, both readable when the configuration was loaded.
    package struct TLS: Sendable, Equatable {
        package var certificateFile: String
        package var privateKeyFile: String
    }

    package struct Storage: Sendable, Equatable {
        /// The key-value store's cache of uncompressed blocks.
        package var blockCacheBytes: Int
        /// Free space of the disk below which writes other than deletions are refused.
        package var reservedBytes: Int
        /// On disk, for what was read from outside stores; 0: no cache.
        package var cacheBytes: Int
        package var cachePath: String
        /// In memory, for segments on their way to outside stores.
        package var uploadBufferBytes: Int
    }

    /// The metadata engine: section 7 of the specification.
    package struct Metadata: Sendable, Equatable {
        package enum EngineType: String, Sendable, CaseIterable { case local, replicated }

        package var engineType: EngineType
        /// Present whenever the file has it; needed by `engineType == .replicated`.
        package var replication: Replication?
        package var local: Local
        package var changeFeed: ChangeFeed
    }

    /// How much the change feed keeps at most.
    package struct ChangeFeed: Sendable, Equatable {
        package var byteCountMax: Int
        package var hoursMax: Int
    }

    package struct Local: Sendable, Equatable {
        /// The key-value store.
        package var kvPath: String
        /// Accepted for the sake of existing files: the index lives inside the key-value store.
        package var indexPath: String?
        /// Bodies of large objects.
        package var mxPath: String
    }

    package struct Replication: Sendable, Equatable {
        package struct Node: Sendable, Equatable {
            package var id: UInt64
            package var address: NetworkAddress
        }
        package enum DefaultReadLevel: String, Sendable, CaseIterable {
            case linearizable
            case boundedStaleness = "bounded_staleness"
            case eventual
        }
        package enum DefaultWriteLevel: String, Sendable, CaseIterable { case strong, eventual }
        package enum WriteQuorum: String, Sendable, CaseIterable { case majority, all }
        /// Mutual TLS between the nodes: PEM files, readable when the configuration was loaded.
        package struct TLS: Sendable, Equatable {
            package var certificateFile: String
            package var privateKeyFile: String
            /// Whose signature a peer's certificate must have.
            package var authorityFile: String
        }

        /// How nodes tell each other from strangers. Neither secrets nor `tls`: not at all.
        package struct PeerSecurity: Sendable, Equatable {
            /// The cluster's; then earlier ones, which are accepted too. Not beside `tls`.
            package var secrets: [String]
            /// Where they stand, if that is a file of their own.
            package var secretFile: String?
            package var tls: TLS?
            /// Peers that prove nothing are accepted, and spoken to.
            package var allowsInsecure: Bool
        }

        package var nodes: [Node]
        /// This server's own entry in `nodes`. 0, with no `nodes`: it joins by token, or has done so.
        package var nodeID: UInt64
        /// An empty data directory waits to be added to a cluster.
        package var joins: Bool
        package var invitation: Invitation?
        /// Where its peers reach a node that joins by token; nil: at the address that it has joined with.
        package var advertisedAddress: NetworkAddress?
        package var site: String?
        package var zone: String?
        package var raft: Raft
        package var readConsistency: DefaultReadLevel
        /// The bound that `.boundedStaleness` promises.
        package var stalenessMillisecondsMax: Int
        package var writeConsistency: DefaultWriteLevel
        /// How old the permissions may be that admit a weak request.
        package var permissionAgeMillisecondsMax: Int
        package var writeQuorum: WriteQuorum
        package var batchSizeMax: Int
        package var batchTimeoutMilliseconds: Int
        /// For as long a request waits for a quorum.
        package var requestTimeoutMilliseconds: Int
        /// Where this node listens for its peers; nil: at the address that it has joined with.
        package var listenAddress: NetworkAddress?
        /// The newest rules that this node says it knows; nil: all that it does know.
        package var clusterVersionMax: Int?
        package var bodies: Bodies
        package var security: PeerSecurity
    }

    /// How the bodies of large objects are kept whole on every node.
    package struct Bodies: Sendable, Equatable {
        /// MiB fetched from peers in a second, at most.
        package var repairRateMebibytes: Int
        /// For so long a body is kept that nothing names.
        package var orphanGraceSeconds: Int
        /// In which every block is verified once; 0: never.
        package var scrubPeriodSeconds: Int
    }

    package struct Raft: Sendable, Equatable {
        package var electionTimeoutMilliseconds: Int
        package var heartbeatIntervalMilliseconds: Int
        package var snapshotIntervalSeconds: Int
        package var snapshotRateMebibytes: Int
        package var logEntriesMax: Int
        package var logDirectory: String
        package var snapshotDirectory: String
    }
}
