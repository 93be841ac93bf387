import Engines
import FileAccess
package import MetadataState
import NIOPosix
import Raft
import ReplicaCore
import Replication
import TextFormats

/// Makes a stopped node of a superseded cluster a learner of the cluster that was promoted from it. It deletes nothing, and can be
/// repeated after a failure at any point.
package struct Rejoining: Sendable {
    /// The file has all of them.
    private static let shownCountMax = 100

    package var node: UInt64
    package var cluster: UInt64
    package var site: String
    /// The file that lists the lost changes. Nil: the node had rejoined already.
    package var listPath: String?
    package var lostCount = 0
    /// The first lines of that file.
    package var firstLost: [String] = []
    /// Why the list may be incomplete or too long.
    package var doubts: [String] = []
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
        guard let successions = await former.successions(of: record.cluster, members: members) else {
            throw RaftNodeError.promotion(
                "no member of cluster \(record.cluster) answers on its peer port. Check the network and the cluster's secret or certificates, and repeat the command"
            )
        }
        guard let succession = successions.last else {
            throw RaftNodeError.promotion("cluster \(record.cluster) was not promoted from this node's cluster")
        }
        return try await threads.runIfActive {
            var done = joined
            try done.listLostChanges(of: former, successions, in: configuration.directory)
            var stored = record
            // The configuration may still name the token with which the node joined the old cluster.
            if let token = try? cluster.invitation?.secret() { stored.tokenClusterID = token.cluster.rawValue }
            try Admission(configuration).store(stored)
            done.setAside = try former.follow(succession)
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
        var cluster = try Admission(configuration).resolved(configured)
        guard cluster.admission?.isReader != true else {
            throw RaftNodeError.promotion(
                "a reader does not rejoin: empty its directory, and let it join through a node of the new cluster")
        }
        let settings = try EngineOpening.settings(configuration, cluster)
        let found = try FormerMember(settings)
        if found.contents.isMoving { try found.finishMove() }
        let former = try FormerMember(settings)
        // The server may have had its site from the command line. Another site's token must not move the node there.
        cluster.site = configured.site ?? former.recordedSite() ?? cluster.site
        return (lock, cluster, former)
    }

    private mutating func listLostChanges(of former: FormerMember, _ successions: [Succession], in directory: String) throws {
        let (path, fileSystem) = ("\(directory)/lost-changes-\(former.cluster).tsv", POSIXFileSystem())
        try fileSystem.removeAll(path)
        let file = try fileSystem.open(path, .createNew)
        var (count, first, offset) = (0, [String](), UInt64(0))
        do {
            doubts = try former.listLostChanges(successions) { changes in
                let lines = changes.map { Self.line(of: $0.record) }
                let bytes = Array(lines.map { $0 + "\n" }.joined().utf8)
                try file.write(bytes, at: offset)
                offset += UInt64(bytes.count)
                count += lines.count
                first += lines.prefix(Self.shownCountMax - first.count)
            }
        } catch let error as FileSystemError {
            throw error
        } catch {
            // Whatever took the site down may have damaged its metadata. Its bodies are still worth having.
            doubts = ["The list is incomplete, because the old metadata cannot be read: \(error)"]
        }
        try file.synchronize()
        try fileSystem.synchronizeDirectory(directory)
        (listPath, lostCount, firstLost) = (path, count, first)
    }

    private static func line(of change: ChangeRecord) -> String {
        let fields: [String] = [
            ISODate.text(milliseconds: change.timestamp), change.kind.name, change.bucket, PathEscape.encode(change.key),
            "\(change.size)",
        ]
        return fields.joined(separator: "\t")
    }
}

extension ChangeRecord.Kind {
    /// What operators see.
    package var name: String {
        switch self {
        case .objectCreated: "object-created"
        case .objectDeleted: "object-deleted"
        case .deleteMarkerCreated: "delete-marker-created"
        case .tagsChanged: "tags-changed"
        case .accessControlListChanged: "acl-changed"
        case .metadataChanged: "metadata-changed"
        case .bucketCreated: "bucket-created"
        case .bucketDeleted: "bucket-deleted"
        case .bucketChanged: "bucket-changed"
        }
    }
}
