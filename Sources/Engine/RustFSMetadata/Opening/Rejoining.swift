import Engines
import FileAccess
import MetadataState
import NIOPosix
import PromotionCore
import Raft
import ReplicaCore
import Replication

/// Makes a stopped node of a superseded cluster a learner of the cluster that the operator keeps. It deletes nothing, and can be
/// repeated after a failure at any point.
package struct Rejoining: Sendable {
    package var node: UInt64
    package var cluster: UInt64
    package var site: String
    /// Nil: the node had rejoined already.
    package var lost: LostChangeList?
    /// The folders that hold the old metadata.
    package var setAside: [String] = []

    /// Takes the directory's lock. - Throws: `JoinFailure`, `RaftNodeError`, and what `EngineOpening.lock` throws.
    package static func run(
        _ configuration: EngineConfiguration, _ invitation: ClusterConfiguration.Invitation
    ) async throws -> Rejoining {
        let threads = NIOThreadPool.singleton
        let (lock, cluster, former) = try await threads.runIfActive { try open(configuration) }
        defer { withExtendedLifetime(lock) {} }
        let own = former.contents.identity
        let hasMoved = if case .following = former.contents.standing { true } else { false }
        // Until its first start after the move it has no state, and can be admitted again if it was removed meanwhile.
        let current = former.hasJustMoved ? nil : former.cluster
        let record = try await invitation.ask(id: own.node.rawValue, in: current, incarnation: own.incarnation, cluster)
        let joined = Rejoining(node: own.node.rawValue, cluster: record.cluster.rawValue, site: record.site)
        guard record.cluster != former.cluster else {
            guard hasMoved || former.contents.isRemoved else {
                throw RaftNodeError.promotion(
                    "node \(own.node) already belongs to the cluster at that address, so there is nothing to rejoin")
            }
            // The leader knows it as a member, whatever lagging peers have told it.
            let file = NodeIdentityFile(dataDirectory: configuration.directory, fileSystem: POSIXFileSystem())
            try await threads.runIfActive { _ = try file.record(former.contents.standing, in: former.cluster) }
            return joined
        }
        let members = record.members.map { RaftNodeConfiguration.Node(id: NodeID($0.id), address: $0.address) }
        let rejoiner = try await threads.runIfActive { try former.rejoiner() }
        let (target, succession) = try await former.concede(to: record.cluster, members: members, as: rejoiner)
        return try await threads.runIfActive {
            var done = joined
            done.lost = try LostChangeList(of: former, joining: record.cluster, target.successions, in: configuration.directory)
            var stored = record
            // The configuration may still name the token with which the node joined the old cluster.
            if let token = try? cluster.invitation?.secret() { stored.tokenClusterID = token.cluster.rawValue }
            try ClusterJoiner(configuration).store(stored)
            done.setAside = try former.follow(succession, knowing: rejoiner.fence(joining: target))
            return done
        }
    }

    private static func open(_ configuration: EngineConfiguration) throws -> (
        DataDirectoryLock, ClusterConfiguration, FormerMember
    ) {
        guard try NodeIdentityFile(dataDirectory: configuration.directory, fileSystem: POSIXFileSystem()).load() != nil else {
            throw RaftNodeError.promotion("\(configuration.directory) is not the data directory of a cluster node")
        }
        guard let configured = configuration.cluster else {
            throw RaftNodeError.promotion("the configuration is not that of a cluster node: pass the node's own with --config")
        }
        let lock = try EngineOpening.lock(configuration)
        var cluster = try ClusterJoiner(configuration).resolved(configured)
        guard cluster.admission?.isReader != true else {
            throw RaftNodeError.promotion(
                "a reader does not rejoin: empty its directory, and let it join through a node of the new cluster")
        }
        let settings = try EngineOpening.settings(configuration, cluster)
        let found = try FormerMember(settings)
        if found.contents.isMoving { try found.finishMove() }
        let former = try FormerMember(settings)
        // The server may have had its site from the command line. Another site's token must not move the node there.
        cluster.site = try configured.site ?? former.recordedSite() ?? cluster.site
        return (lock, cluster, former)
    }
}
