/// `GET /metadata/status`: the cluster as one node sees it. docs/reference/cluster.md tells what each member means.
package struct ClusterStatusDocument: Codable, Sendable, Equatable {
    /// A reason why a member is not healthy.
    package struct Problem: Codable, Sendable, Equatable {
        package var code: String
        /// What is wrong, and what helps.
        package var message: String

        package init(code: String, message: String) {
            self.code = code
            self.message = message
        }
    }

    /// The settings of the node that answers.
    package struct Consistency: Codable, Sendable, Equatable {
        package var read, write: String
        package var maxPermissionAgeMs: Int

        package init(read: String, write: String, maxPermissionAgeMs: Int) {
            (self.read, self.write, self.maxPermissionAgeMs) = (read, write, maxPermissionAgeMs)
        }
    }

    /// What a member is for. Unlike its role, no election changes it.
    package enum Duty: String, Codable, Sendable, CaseIterable {
        case voter
        /// A learner in a site that has voters.
        case spare
        /// A learner in a site that has none.
        case standby
        case reader
    }

    package struct Node: Codable, Sendable, Equatable {
        package var id: UInt64
        package var address: String
        package var role: String
        package var status: String
        package var appliedIndex: UInt64?
        package var lagEntries: UInt64?
        /// In milliseconds.
        package var lagMs: UInt64?
        package var bodiesMissing: UInt64?
        package var bodiesMissingBytes: UInt64?
        package var diskFreeBytes: UInt64?
        /// Nil: it has none.
        package var problems: [Problem]?
        /// Nil: its disks are sound.
        package var fitness: String?
        /// Why the node that answers has no connection to it.
        package var connectionError: String?
        /// Site and duty are nil before there is a cluster.
        package var site: String?
        package var duty: Duty?
        package var zone: String?
        /// Both are nil unless they are true.
        package var draining: Bool?
        package var slow: Bool?
        /// From the node that answers.
        package var roundTripMs: UInt64?
        /// What it would need to serve everything as a voter. Nil: nothing.
        package var lacks: [Problem]?
        /// It lacks nothing that the voters have. Nil for readers.
        package var canTakeOver: Bool?

        package init(
            id: UInt64, address: String, role: String, status: String, appliedIndex: UInt64?, lagEntries: UInt64?,
            lagMs: UInt64?, bodiesMissing: UInt64?, bodiesMissingBytes: UInt64?, diskFreeBytes: UInt64? = nil,
            problems: [Problem]? = nil, connectionError: String? = nil
        ) {
            self.id = id
            self.address = address
            self.role = role
            self.status = status
            self.appliedIndex = appliedIndex
            self.lagEntries = lagEntries
            self.lagMs = lagMs
            self.bodiesMissing = bodiesMissing
            self.bodiesMissingBytes = bodiesMissingBytes
            self.diskFreeBytes = diskFreeBytes
            self.problems = problems
            self.connectionError = connectionError
        }

        /// It has a vote in the elections of the cluster.
        package var isVoter: Bool { ["leader", "follower", "candidate"].contains(role) }
        /// It is heard from.
        package var isAlive: Bool { ["healthy", "unhealthy", "lagging"].contains(status) }
    }

    /// What the node knows of its own key-value store.
    package struct Store: Codable, Sendable, Equatable {
        /// What a check has found; nil: nothing.
        package var damage: String?
        package var checking: Bool
        /// Nil: no check of this store has ended since the start.
        package var checkedMsAgo: UInt64?
        package var rebuilds: UInt64

        package init(damage: String?, checking: Bool, checkedMsAgo: UInt64?, rebuilds: UInt64) {
            self.damage = damage
            self.checking = checking
            self.checkedMsAgo = checkedMsAgo
            self.rebuilds = rebuilds
        }
    }

    /// The operation on the members that is under way; only the leader knows of it.
    package struct Operation: Codable, Sendable, Equatable {
        package var kind: String
        package var node: UInt64
        package var newNode: UInt64?
        package var step: String
        /// In milliseconds.
        package var stepMs: UInt64
        /// Present while the new node receives or unpacks a snapshot.
        package var snapshotBytes: UInt64?
        package var snapshotSentBytes: UInt64?

        package init(
            kind: String, node: UInt64, newNode: UInt64?, step: String, stepMs: UInt64, snapshotBytes: UInt64? = nil,
            snapshotSentBytes: UInt64? = nil
        ) {
            self.kind = kind
            self.node = node
            self.newNode = newNode
            self.step = step
            self.stepMs = stepMs
            self.snapshotBytes = snapshotBytes
            self.snapshotSentBytes = snapshotSentBytes
        }
    }

    /// Of objects above 128 KiB on the node that answers.
    package struct Bodies: Codable, Sendable, Equatable {
        package struct Scrub: Codable, Sendable, Equatable {
            package var verifiedBytes: UInt64
            package var totalBytes: UInt64

            package init(verifiedBytes: UInt64, totalBytes: UInt64) {
                self.verifiedBytes = verifiedBytes
                self.totalBytes = totalBytes
            }
        }

        package var missing: Int
        package var missingBytes: UInt64
        package var unnamed: Int
        /// Orphans that wait for an operator's decision.
        package var held: Int?
        /// In the whole cluster, by a promotion. Nil: none.
        package var lost: UInt64?
        /// True while the disk of a single node's bodies returns errors or hangs, else nil. A member has that among its problems.
        package var diskFailing: Bool?
        package var repaired: UInt64
        package var repairedBytes: UInt64
        package var damagedBlocks: UInt64
        package var repairedBlocks: UInt64
        package var abandoned: UInt64
        /// Uploads that wait for a peer to have room. This and the next two are nil on a single node, and from release 1.0.0.
        package var waitingUploads: Int?
        /// Sent to peers, which have not written them.
        package var outstandingBytes: UInt64?
        /// Of the peers' uploads, waiting for this node's disk.
        package var unwrittenBytes: UInt64?
        package var scrub: Scrub?

        package init(
            missing: Int, missingBytes: UInt64, unnamed: Int, repaired: UInt64, repairedBytes: UInt64, damagedBlocks: UInt64,
            repairedBlocks: UInt64, abandoned: UInt64, scrub: Scrub?
        ) {
            self.missing = missing
            self.missingBytes = missingBytes
            self.unnamed = unnamed
            self.repaired = repaired
            self.repairedBytes = repairedBytes
            self.damagedBlocks = damagedBlocks
            self.repairedBlocks = repairedBlocks
            self.abandoned = abandoned
            self.scrub = scrub
        }
    }

    /// True on a single node, which has no members, and nil in a cluster.
    package var singleNode: Bool?
    package var clusterId: String?
    package var nodeId: UInt64
    package var state: String
    package var reason: String?
    package var leaderId: UInt64?
    package var term: UInt64
    package var commitIndex: UInt64
    package var appliedIndex: UInt64
    package var lastIndex: UInt64
    package var version: UInt32
    /// The newest version that the node knows.
    package var supportedVersion: UInt32
    package var consistency: Consistency?
    package var digest: String
    package var nodes: [Node]
    package var operation: Operation?
    package var bodies: Bodies
    package var store: Store?
    /// A snapshot that this node was asked to write to a file since it started.
    package var snapshotExport: SnapshotExportDocument?
    /// The restore that this node was asked for last.
    package var restore: RestoreDocument?
    /// Of the program that answers, with its commit.
    package var programVersion: String?
    /// Without its buckets. Both are nil while the node's state cannot be read.
    package var lifecycle: LifecycleDocument?
    package var quotasNearLimit: [QuotaDocument]?
    package var accountsNearLimit: [AccountUseDocument]?
    package var lastBackup: LastBackupDocument?
    /// Requests on this node.
    package var waitingForMemory: Int?
    /// Both are of the node that answers.
    package var disks: [DiskDocument]?
    package var recentRequests: RecentRequestsDocument?
    /// Those of the node that answers. Nil without TLS.
    package var certificates: [CertificateDocument]?
    package var coordination: CoordinationDocument?
    package var outside: OutsideDocument?
    /// With the leader's figures, but in a report for the doctor with the node's own. Nil on a node without mirrors.
    package var mirrors: [MirrorDocument]?
    package var sites: [SiteDocument]?
    /// Other clusters that were promoted from the same predecessor. Nil: none is known.
    package var rivalClusters: [String]?
    /// Of the operator's last decision for this cluster. Nil: there was none.
    package var epoch: String?
    /// A higher epoch under which another cluster has served.
    package var supersedingEpoch: String?
    /// The voters that lose their vote when the current change of voters ends. Nil: there are none.
    package var outgoingVoters: [UInt64]?
    /// Nil without a plan.
    package var autopilot: AutopilotDocument?
    /// True if names or texts were replaced, because the caller has shown no credentials. Else nil.
    package var namesHidden: Bool?

    /// The node that answers would be ready, but has been told to drain.
    package var isDraining: Bool { reason == nil && nodes.contains { $0.id == nodeId && $0.draining == true } }

    package init(
        clusterId: String?, nodeId: UInt64, state: String, reason: String?, leaderId: UInt64?, term: UInt64,
        commitIndex: UInt64, appliedIndex: UInt64, lastIndex: UInt64, version: UInt32, supportedVersion: UInt32, digest: String,
        nodes: [Node], operation: Operation?, bodies: Bodies
    ) {
        self.clusterId = clusterId
        self.nodeId = nodeId
        self.state = state
        self.reason = reason
        self.leaderId = leaderId
        self.term = term
        self.commitIndex = commitIndex
        self.appliedIndex = appliedIndex
        self.lastIndex = lastIndex
        self.version = version
        self.supportedVersion = supportedVersion
        self.digest = digest
        self.nodes = nodes
        self.operation = operation
        self.bodies = bodies
    }

    package func node(_ id: UInt64) -> Node? { nodes.first { $0.id == id } }
}
