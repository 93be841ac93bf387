import MetadataState
import ReplicaCore
import Replication

/// The status of a cluster, as seen by one of its nodes.
public struct ReplicationStatus: Sendable, Hashable {
    public enum Role: Sendable, Hashable {
        case leader, follower, candidate
        /// The node does not vote: it is catching up, or is a spare, a standby or a reader.
        case learner
        /// The node is not a member, or has not been added yet.
        case none
    }

    public enum Health: Sendable, Hashable {
        case healthy
        /// The node is reachable but behind by this many log entries. The count may be small or zero if it has other
        /// `problems`.
        case lagging(behind: UInt64)
        /// The node has been silent for three seconds, its connection was lost, or the leader cannot reach it.
        case unreachable
        /// The node is using a different directory than the member with its id had, so the original was wiped or replaced.
        case failed
    }

    public struct Node: Sendable, Hashable {
        public var id: UInt64
        public var address: String
        public var role: Role
        public var health: Health
        /// The last log entry that the node has applied, or `nil` if it has not reported one.
        public var appliedIndex: UInt64?
        /// The number of entries that the node is missing, as far as the reporting node knows.
        public var lagEntryCount: UInt64?
        /// How far the node is behind the leader, or `nil` if that is unknown.
        public var lag: Duration?
        /// The number of bodies larger than 128 KiB that the node still has to fetch.
        public var missingBodyCount: UInt64?
        /// The reasons why the node is unhealthy, as codes of the status page, such as `not_reached` or `rolled_back`.
        public var problems: [String]
        public var site: String
        public var zone: String?
        public var isReader: Bool
        public var isDraining: Bool
        /// The round-trip time from the reporting node, once it has been measured.
        public var roundTrip: Duration?
    }

    /// The node that reported this status.
    public var nodeID: UInt64
    /// The reason why the node cannot currently serve every call, or `nil` if it can.
    public var obstacle: String?
    /// The current leader, or `nil` if there is none or this node does not hear from it.
    public var leaderID: UInt64?
    public var term: UInt64
    public var committedIndex: UInt64
    public var appliedIndex: UInt64
    /// The last entry in the newest Raft snapshot, or 0 if there is no snapshot.
    public var snapshotIndex: UInt64
    /// The approximate size of the retained log.
    public var logByteCount: UInt64
    /// All members, sorted by id. Before the cluster is bootstrapped, these are the configured nodes.
    public var nodes: [Node]
}

extension ReplicationStatus {
    init(_ status: RaftNodeStatus) {
        self.init(
            nodeID: status.node, obstacle: status.obstacle, leaderID: status.leader, term: status.term,
            committedIndex: status.commitIndex, appliedIndex: status.applied.index, snapshotIndex: status.load.snapshotIndex,
            logByteCount: status.load.logByteCount, nodes: status.peers.map { Node($0) })
    }
}

extension ReplicationStatus.Node {
    fileprivate init(_ peer: RaftNodeStatus.Peer) {
        let role: ReplicationStatus.Role =
            switch peer.role {
            case .leader: .leader
            case .follower: .follower
            case .candidate: .candidate
            case .learner: .learner
            case .none: .none
            }
        let health: ReplicationStatus.Health =
            switch peer.status {
            case .healthy: .healthy
            case .lagging(let count): .lagging(behind: count)
            // Programs switch over `Health`, so it gets no new case. `problems` tells the two apart.
            case .unhealthy: .lagging(behind: peer.lagEntries ?? 0)
            case .unreachable: .unreachable
            case .failed: .failed
            }
        self.init(
            id: peer.id, address: peer.address, role: role, health: health, appliedIndex: peer.appliedIndex,
            lagEntryCount: peer.lagEntries, lag: peer.lagMilliseconds.map { .milliseconds($0) },
            missingBodyCount: peer.knownBodies?.missingCount, problems: peer.problems.map(\.name), site: peer.profile.site,
            zone: peer.profile.zone.isEmpty ? nil : peer.profile.zone, isReader: peer.profile.role == .reader,
            isDraining: peer.isDraining,
            roundTrip: peer.roundTripMilliseconds.map { .milliseconds($0) })
    }
}
