import FileAccess
import NIOPosix
import ReplicaCore
import Replication

extension ReplicatedMetadataEngine {
    /// Lets a closed node that a promotion has frozen or superseded run in its old cluster again.
    ///
    /// - Parameters:
    ///   - directory: The node's data directory.
    ///   - clusterID: The cluster to give up, with all its writes. Only a frozen node can do without it. The error
    ///     for a superseded node names it. If the node never heard of that cluster and its id is lost, pass 0.
    ///     Its nodes stop when they learn that this node's cluster serves again, and keep their data. If they run a
    ///     release before 1.0.0, you must stop them yourself.
    /// - Throws: ``MetadataError/Code/membershipRefused`` if the node has already left its old cluster.
    public static func reinstate(directory: String, abandoning clusterID: UInt64? = nil) async throws(MetadataError) {
        let directory = AbsolutePath.of(directory)
        do {
            try await NIOThreadPool.singleton.runIfActive {
                let file = NodeIdentityFile(dataDirectory: directory, fileSystem: POSIXFileSystem())
                guard try file.load() != nil else {
                    throw RaftNodeError.promotion("\(directory) is not the data directory of a cluster node")
                }
                let lock = try DataDirectoryLock(directory: directory, fileSystem: POSIXFileSystem())
                try withExtendedLifetime(lock) { try file.reinstate(ignoring: clusterID.map { ClusterID($0) }) }
            }
        } catch { throw MetadataError(opening: error) }
    }
}
