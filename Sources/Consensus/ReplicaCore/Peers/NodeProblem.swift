package import Raft

/// A reason why a member is not healthy. The raw values number the bits of `NodeProblems` on the wire.
package enum NodeProblem: UInt8, Hashable, Sendable, CaseIterable {
    case silent = 0
    case otherDisk = 1
    case behind = 2
    case stopped = 3
    case noLeader = 4
    case notReached = 5
    case addressDiffers = 6
    case masterKeyMissing = 7
    case clockOff = 8
    case storeDamaged = 9
    case cloned = 10
    case rolledBack = 11
    case outsideStoreMissing = 12
    case diskFull = 13
    case applyStalled = 14
    case bodyDiskFailing = 15
    case logStalled = 30
    case storeDiskFailing = 31

    /// For documents, labels of metrics, and the log.
    package var name: String {
        switch self {
        case .silent: "silent"
        case .otherDisk: "other_disk"
        case .behind: "behind"
        case .stopped: "stopped"
        case .noLeader: "no_leader"
        case .notReached: "not_reached"
        case .addressDiffers: "address_differs"
        case .masterKeyMissing: "master_key_missing"
        case .clockOff: "clock_off"
        case .storeDamaged: "store_damaged"
        case .cloned: "cloned"
        case .rolledBack: "rolled_back"
        case .outsideStoreMissing: "outside_store_missing"
        case .diskFull: "disk_full"
        case .applyStalled: "apply_stalled"
        case .bodyDiskFailing: "body_disk_failing"
        case .logStalled: "log_stalled"
        case .storeDiskFailing: "store_disk_failing"
        }
    }

    /// What is wrong with the node, and what helps.
    package var explanation: String {
        switch self {
        case .silent: "It is not responding. Check its process and the network."
        case .otherDisk: "Another disk is using its id. If its own disk is lost, replace the node."
        case .behind: "It is far behind the leader. If this persists, check its disk and its network."
        case .stopped: "Its replica has stopped. Its log says why."
        case .noLeader: "It has no contact with a leader, so it is not ready."
        case .notReached: "It is running, but the leader cannot reach it. Check its address, firewalls and certificates."
        case .addressDiffers:
            "It responds at the configured address, but not at the one that the cluster has recorded. "
                + "Move it, or correct the record with change-address."
        case .masterKeyMissing: "It lacks the master key, so it rejects all users. Check encryption.master_key_file."
        case .clockOff: "Its clock differs from those of the other nodes. Check its time synchronization."
        case .storeDamaged: "Its stored metadata is damaged. Its log has the details."
        case .cloned: "Two processes are running with copies of its data directory. Stop the copy."
        case .rolledBack: "It was started from an older copy of its data and has lost writes that it acknowledged. Replace it."
        case .outsideStoreMissing: "Its configuration lacks an outside store that is in use. Add the store and restart it."
        case .diskFull: "Its disk is too full for some or all writes. Delete objects, or add space."
        case .applyStalled: "It has stopped applying writes, so it sends its clients away. Check the disk of kv_path."
        case .bodyDiskFailing: "It cannot read or write large objects. Check the disk of mx_path."
        case .logStalled: "Writes to its Raft log do not finish. Check the disk of log_dir."
        case .storeDiskFailing: "It cannot read its stored metadata. Check the disk of kv_path."
        }
    }

    /// Every restart and every election causes it for a moment.
    var isOftenBrief: Bool { [.silent, .behind, .noLeader].contains(self) }
}

/// A set of problems. Other bits are kept, such as those of `Lacks`, from 16 to 29.
package struct NodeProblems: Hashable, Sendable, ExpressibleByArrayLiteral {
    package private(set) var rawValue: UInt32

    package init(rawValue: UInt32) { self.rawValue = rawValue }

    package init(arrayLiteral problems: NodeProblem...) {
        rawValue = problems.reduce(0) { $0 | 1 << UInt32($1.rawValue) }
    }

    package var all: [NodeProblem] { NodeProblem.allCases.filter(contains) }

    package func contains(_ problem: NodeProblem) -> Bool { rawValue & (1 << UInt32(problem.rawValue)) != 0 }

    mutating func insert(_ problem: NodeProblem) { rawValue |= 1 << UInt32(problem.rawValue) }

    mutating func remove(_ problem: NodeProblem) { rawValue &= ~(1 << UInt32(problem.rawValue)) }

    mutating func formUnion(_ other: NodeProblems) { rawValue |= other.rawValue }
}

/// What the driver knows about the health of nodes, and the replica cannot see.
package enum HealthObservation: Hashable, Sendable {
    /// The address that this node's own configuration gives it.
    case ownAddress([UInt8])
    case ownEndpoint(ClientEndpoint)
    /// Whether the state has secret keys that no master key of this node opens.
    case masterKey(isMissing: Bool)
    /// Whether the state needs an outside store that this node's configuration lacks.
    case outsideStore(isMissing: Bool)
    /// Whether one of this node's disks is too full for some writes.
    case disk(isFull: Bool)
    /// Whether the disk of the large bodies returns errors or hangs.
    case bodyDisk(isFailing: Bool)
    case storeDisk(isFailing: Bool)
    /// What this node lacks, of the things that were looked at.
    case lacks(Lacks, among: Lacks)
    /// Whether the state has bodies that a promotion has marked as lost.
    case lostBodies(exist: Bool)
    /// A message to the node was dropped because no connection to it is open.
    case noConnection(NodeID)
    /// Measured about once for each status.
    case timings(NodeTimings)
}
