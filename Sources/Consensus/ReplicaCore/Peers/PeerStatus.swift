/// How a member of the cluster is doing, as one node sees it.
package enum PeerStatus: Hashable, Sendable {
    /// It is heard from, has what is committed within reach, and has no problem.
    case healthy
    /// It is heard from and keeps up, but has some `NodeProblem`.
    case unhealthy
    /// It is heard from, and lacks so many entries.
    case lagging(behind: UInt64)
    /// Nothing has been heard of it for a while, its connection was lost, or the leader does not reach it.
    case unreachable
    /// Another disk than the member's speaks under its id: the member's was wiped or replaced.
    case failed

    /// A node that lacks no more entries than this is healthy, and ready to serve. So is one that lacks only recent entries
    /// (`ReplicaSettings.lagMillisecondsMax`).
    package static let healthyLagEntryCountMax: UInt64 = 1000

    var isAlive: Bool {
        switch self {
        case .healthy, .unhealthy, .lagging: true
        case .unreachable, .failed: false
        }
    }

    /// For documents and labels.
    package var rawValue: String {
        switch self {
        case .healthy: "healthy"
        case .unhealthy: "unhealthy"
        case .lagging: "lagging"
        case .unreachable: "unreachable"
        case .failed: "failed"
        }
    }
}
