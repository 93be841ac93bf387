package import Raft

/// The value of "replication/topology": where the members are, who may join, and what the autopilot is to do and has done.
///
/// Points in time are milliseconds UTC by the majority's clocks (`LocalNode.clusterTime`).
package struct Topology: Hashable, Sendable {
    // The whole record is written with each change, so all of its lists are short.
    package static let tokenCountMax = 64
    package static let decisionCountMax = 64
    package static let predecessorCountMax = 8
    package static let tenantCountMax = 1024
    package static let tenantByteCountMax = 255
    package static let tenantWeightMax: UInt32 = 1000
    package static let rangeCountMax = 256

    /// Nil: the autopilot is off.
    package var plan: Plan?
    /// 0: it is not paused. `UInt64.max`: until it is resumed.
    package var pausedUntil: UInt64 = 0
    /// Of current members. Use `profile(of:)`, because those with the default profile may be missing.
    package var profiles: [NodeID: MemberProfile] = [:]
    /// Oldest first. Expired and revoked ones stay until their room is needed, so that a refusal can name the cause.
    package var tokens: [JoinToken] = []
    /// It stays after it has ended, so that a repetition can double it.
    package var slowMark: SlowMark?
    /// The start count of each process that was told to drain. A restart therefore ends a drain.
    package var drains: [NodeID: UInt64] = [:]
    package var tenantWeights: [String: UInt32] = [:]
    /// Oldest first.
    package var decisions: [Decision] = []
    /// When a spare last took the place of a silent voter.
    package var replacedAt: UInt64?
    /// A command or the autopilot has chosen the voters, so a learner may be one on purpose.
    package var areVotersChosen = false
    /// The ids that leaders have given out, ascending. They stand in for the records of such nodes after their removal.
    package var assigned: [ClosedRange<UInt64>] = []
    /// Oldest first.
    package var predecessors: [Predecessor] = []
    /// The survivors of a promotion that are still to become voters, sorted.
    package var pendingVoters: [NodeID] = []
    /// The promoted clusters that `reinstate` has given up, oldest first. Nodes that join later must ignore them too.
    package var abandoned: [ClusterID] = []
    /// Of the last decision for this cluster. While it is zero, the fields below are empty.
    package var epoch = Epoch.zero
    /// Use `family(of:)`. It outlasts the bounded list of predecessors.
    package var origin: ClusterID?
    /// Those that were members when the epoch was raised, sorted by node. Some may have left for the cluster that was given up.
    package var returnable: [Member] = []

    package init() {}

    /// The cluster from which this topology's cluster and all its rivals descend.
    package func family(of cluster: ClusterID) -> ClusterID { origin ?? predecessors.first?.cluster ?? cluster }

    /// Whether a disk that is no member may come back with its old id. A token alone gives no right to choose an id.
    package func mayRejoin(_ identity: NodeIdentity) -> Bool {
        (predecessors.flatMap(\.members) + returnable).contains { $0.identity == identity }
    }

    package func profile(of node: NodeID) -> MemberProfile { profiles[node] ?? MemberProfile() }
    package func isReader(_ node: NodeID) -> Bool { profiles[node]?.role == .reader }
    package func isDraining(_ node: NodeID, start: UInt64) -> Bool { drains[node] == start }
    package func isPaused(at time: UInt64) -> Bool { time < pausedUntil }
    package func wasAssigned(_ node: NodeID) -> Bool { assigned.contains { $0.contains(node.rawValue) } }
    package func slowNode(at time: UInt64) -> NodeID? { slowMark.flatMap { time < $0.until ? $0.node : nil } }
}

/// The permission to join in one role. The cluster knows only the hash of the secret.
package struct JoinToken: Hashable, Sendable {
    package static let hashByteCount = 32
    static let idByteCount = 6

    /// SHA-256 of the token's text.
    package var hash: [UInt8]
    package var role: MemberRole
    /// Nil: any.
    package var site: String?
    /// How many nodes that joined with it may be members at the same time. Nil: any number.
    package var nodeCountMax: Int?
    package var expiresAt = UInt64.max
    package var isRevoked = false
    /// The current members that joined with it, sorted.
    package var nodes: [NodeID] = []

    package init(hash: [UInt8], role: MemberRole, site: String? = nil, nodeCountMax: Int? = nil) {
        self.hash = hash
        self.role = role
        self.site = site
        self.nodeCountMax = nodeCountMax
    }

    /// What operators call it: the beginning of the hash, in hexadecimal.
    package var id: String { hash.prefix(Self.idByteCount).map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined() }

    package func isUsable(at time: UInt64) -> Bool { !isRevoked && time < expiresAt }
}

/// A node that was slow as the leader, and is kept from leading for a while.
package struct SlowMark: Hashable, Sendable {
    package var node: NodeID
    package var until: UInt64
    /// The length of the whole mark.
    package var milliseconds: UInt64

    package init(node: NodeID, until: UInt64, milliseconds: UInt64) {
        self.node = node
        self.until = until
        self.milliseconds = milliseconds
    }
}

/// Something that the autopilot has done, or a switch of sites.
package struct Decision: Hashable, Sendable {
    package enum Kind: UInt8, Hashable, Sendable, CaseIterable {
        case replace = 1
        case promote = 2
        case reap = 3
        case markSlow = 4
        case moveLeader = 5
        case switchSite = 6

        package var name: String {
            switch self {
            case .replace: "replace"
            case .promote: "promote"
            case .reap: "reap"
            case .markSlow: "mark_slow"
            case .moveLeader: "move_leader"
            case .switchSite: "switch_site"
            }
        }
    }

    package var kind: Kind
    /// For example "replace node 2 with node 4".
    package var action: String
    /// For example "node 2 has been silent for 10m".
    package var reason: String
    /// That of the entry which recorded it.
    package var time: UInt64 = 0

    package init(_ kind: Kind, action: String, reason: String) {
        self.kind = kind
        self.action = action
        self.reason = reason
    }
}

/// A cluster that a promotion has superseded.
package struct Predecessor: Hashable, Sendable {
    package var cluster: ClusterID
    /// Sorted by node.
    package var members: [Member]
    /// The last of its entries that this cluster's state contains, and that entry's term.
    package var forkIndex: LogIndex
    package var forkTerm: Term
    /// The last entry that the founder knew to be committed.
    package var committedIndex: LogIndex

    package init(
        cluster: ClusterID, members: [Member], forkIndex: LogIndex, forkTerm: Term = .zero, committedIndex: LogIndex = .zero
    ) {
        self.cluster = cluster
        self.members = members
        self.forkIndex = forkIndex
        self.forkTerm = forkTerm
        self.committedIndex = committedIndex
    }
}
