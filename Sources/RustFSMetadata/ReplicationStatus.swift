import Metadata
import ReplicaCore
import Replication

/// A cluster as one of its nodes sees it.
public struct ReplicationStatus: Sendable, Hashable {
    public enum Role: Sendable, Hashable {
        case leader, follower, candidate
        /// It has no vote, while it is brought up to date.
        case learner
        /// It is no member, or not yet.
        case none
    }

    public enum Health: Sendable, Hashable {
        case healthy
        /// It is heard from, and lacks so many entries of the log. They may be few or none if it has other `problems`.
        case lagging(behind: UInt64)
        /// Nothing has been heard of it for three seconds, its connection was lost, or the leader does not reach it.
        case unreachable
        /// Another directory than the member's speaks under its id: the member's was wiped or replaced.
        case failed
    }

    public struct Node: Sendable, Hashable {
        public var id: UInt64
        public var address: String
        public var role: Role
        public var health: Health
        /// The last entry of the log that it has applied. `nil`: it has not said.
        public var appliedIndex: UInt64?
        /// Entries that it lacks, as far as this node knows.
        public var lagEntryCount: UInt64?
        /// For how long the leader has had what the node lacks. `nil`: only the leader knows.
        public var lag: Duration?
        /// Bodies above 128 KiB that it still has to fetch.
        public var missingBodyCount: UInt64?
        /// Why it is not healthy, in the codes of the status page, such as `not_reached` or `rolled_back`.
        public var problems: [String]
    }

    /// The node that was asked.
    public var nodeID: UInt64
    /// Why the node cannot serve every call now. `nil`: it can.
    public var obstacle: String?
    /// `nil`: there is none, or this node does not hear it.
    public var leaderID: UInt64?
    public var term: UInt64
    public var committedIndex: UInt64
    public var appliedIndex: UInt64
    /// The last entry in the newest snapshot of the log's state; 0: there is none.
    public var snapshotIndex: UInt64
    /// About so many bytes of log are kept.
    public var logByteCount: UInt64
    /// All members, sorted by their ids. While there is no cluster yet: the configured nodes.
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
            missingBodyCount: peer.bodies?.missingCount, problems: peer.problems.map(\.name))
    }
}
