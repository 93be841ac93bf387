package import AdminDocuments
package import Raft
package import ReplicaCore

/// What the administration interface asks of a node of a cluster.
package protocol ClusterAdministration: Sendable {
    /// The cluster as this node sees it.
    func clusterStatus() async -> ClusterStatusDocument
    /// Has the leader carry it out. Returns at the latest when the time is over.
    func perform(_ command: OperatorCommand, timeoutMilliseconds: UInt64) async -> CommandOutcome
    /// Has all members check their stores at or after the entry.
    func checkStores(at index: LogIndex, timeoutMilliseconds: UInt64) async -> [NodeID: StoreVerdict]
    /// As this node has applied it.
    func topology() async -> Topology
    /// Waits until this node has applied all that was committed before the call.
    func catchUp() async throws(AdminError)
    /// Milliseconds UTC.
    var clusterTime: UInt64 { get }
}
