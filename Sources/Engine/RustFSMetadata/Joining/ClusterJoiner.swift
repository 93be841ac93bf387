import FileAccess
import Logging
import NIOPosix
import Raft
import ReplicaCore
package import Replication

/// Takes a data directory into a cluster by token, and a reader's out of it again. docs/formats/join.md has the steps.
///
/// The caller holds the directory's lock. Calls that are not async block.
package struct ClusterJoiner: Sendable {
    /// Long enough for an election, and short enough not to hold up the shutdown of a whole cluster.
    private static let leavingDurationMax = Duration.seconds(3)
    private static let retryDelayMax = Duration.seconds(2)

    private let configuration: EngineConfiguration
    private let fileSystem = POSIXFileSystem()

    package init(_ configuration: EngineConfiguration) { self.configuration = configuration }

    private var directory: String { configuration.directory }
    private var path: String { "\(directory)/\(JoinRecord.fileName)" }
    private var identityFile: NodeIdentityFile { NodeIdentityFile(dataDirectory: directory, fileSystem: fileSystem) }
    private var parts: [String] {
        [configuration.paths.keyValue, configuration.paths.objectData, configuration.paths.log, configuration.paths.snapshots]
    }

    /// Joins if the directory has yet to, and returns the settings to open it with.
    package func admit(_ cluster: ClusterConfiguration) async throws -> ClusterConfiguration {
        let pool = NIOThreadPool.singleton
        if cluster.nodeID == 0 {
            let wasRecorded = try await pool.runIfActive { try fileSystem.exists(path) }
            let record = try await pool.runIfActive { try prepare(cluster) }
            if record.stage == .asking, let invitation = cluster.invitation {
                let admitted = try await ask(invitation, record, cluster, isFirstAttempt: !wasRecorded)
                try await pool.runIfActive { try store(admitted) }
                configuration.logger.notice(
                    "The cluster has admitted this node",
                    metadata: ["node": "\(admitted.id)", "cluster": "\(admitted.clusterID)", "site": "\(admitted.site)"])
            }
        }
        return try await pool.runIfActive { try resolved(cluster) }
    }

    /// Fills in what the directory has learned by joining, if it has.
    package func resolved(_ cluster: ClusterConfiguration) throws -> ClusterConfiguration {
        guard let record = try load(), record.id != 0 else { return cluster }
        guard cluster.nodeID == 0 || cluster.nodeID == record.id else {
            throw refusal("belongs to node \(record.id), but the configuration says \(cluster.nodeID)")
        }
        // With its old incarnation, a wiped node would pass for one that remembers its votes.
        if record.stage != .admitted, try identityFile.load() == nil {
            throw refusal("has lost the data of node \(record.id). To join as a new node, empty it completely")
        }
        var resolved = cluster
        let own = ClusterConfiguration.Node(
            id: record.id, address: cluster.ownAddress.isEmpty ? record.address : cluster.ownAddress)
        resolved.nodeID = record.id
        resolved.nodes = record.members.filter { $0.id != own.id } + [own]
        resolved.joins = true
        resolved.site = cluster.site ?? record.site
        if resolved.site != record.site {
            configuration.logger.notice(
                "The node joined in another site, and stays there if its token named that site",
                metadata: ["site": "\(record.site)"])
        }
        resolved.zone = cluster.zone ?? (record.zone.isEmpty ? nil : record.zone)
        resolved.admission = record
        // The addresses were not in the configuration when that was checked.
        try resolved.checkAddresses()
        return resolved
    }

    // MARK: Joining

    /// - Returns: the record, durable. If it is asking, the directories are empty and there is an invitation.
    private func prepare(_ cluster: ClusterConfiguration) throws -> JoinRecord {
        var record = try load() ?? JoinRecord(stage: .asking)
        let identity = try identityFile.load()
        if record.stage != .asking {
            if let identity, identity.identity != NodeIdentity(NodeID(record.id), Incarnation(record.incarnation)) {
                throw refusal(
                    "belongs to node \(identity.identity.node), but its \(JoinRecord.fileName) file is another node's")
            }
            guard let identity, record.isReader, record.stage != .admitted else {
                return try checked(record, identity, cluster)
            }
            let hasLeft = record.stage == .left || identity.isRemoved
            // A reader that no leader has reached holds nothing, and may have been reaped meanwhile.
            guard hasLeft || identity.cluster == nil && cluster.invitation != nil else {
                return try checked(record, identity, cluster)
            }
            guard let invitation = cluster.invitation else {
                throw refusal(
                    "belongs to reader \(record.id), which has left its cluster. It needs a token to join again (--join)")
            }
            _ = try invitation.secret()
            var next = JoinRecord(stage: .clearing, address: record.address)
            if !hasLeft { next.incarnation = record.incarnation }
            configuration.logger.notice("The reader discards its data to join again", metadata: ["node": "\(record.id)"])
            try store(next)
            try finishClearing()
            record = next
            record.stage = .asking
        }
        try requireEmpty()
        guard cluster.invitation != nil else {
            throw refusal("has not joined a cluster yet. It needs a token to do so (--join)")
        }
        if !cluster.ownAddress.isEmpty { record.address = cluster.ownAddress }
        try store(record)
        return record
    }

    /// Refuses a member of one cluster that is told to join another. After a promotion, valid tokens name several clusters.
    private func checked(_ record: JoinRecord, _ identity: NodeIdentityFile.Contents?, _ cluster: ClusterConfiguration) throws
        -> JoinRecord
    {
        guard let issuer = record.tokenClusterID, (identity?.cluster ?? record.cluster) == record.cluster,
            let token = try? cluster.invitation?.secret(),
            token.cluster != record.cluster, token.cluster.rawValue != issuer
        else { return record }
        throw refusal(
            "belongs to node \(record.id) of cluster \(record.cluster), but the token is for cluster \(token.cluster). Join with an empty directory, or start without the token"
        )
    }

    private func requireEmpty() throws {
        if let node = try identityFile.load()?.identity.node {
            throw refusal(
                "belongs to node \(node) of a cluster. Join with an empty directory, or start that node with its own configuration"
            )
        }
        for part in parts {
            let names: [String]
            do throws(FileSystemError) { names = try fileSystem.list(part) } catch {
                guard error.code == .notFound else { throw error }
                continue
            }
            if let name = names.filter({ $0 != DirectoryClearing.systemName }).min() {
                throw refusal(
                    "cannot join a cluster, because \(part) already holds data ('\(name)'). Move it away, or join with an empty directory"
                )
            }
        }
    }

    private func ask(
        _ invitation: ClusterConfiguration.Invitation, _ record: JoinRecord, _ cluster: ClusterConfiguration,
        isFirstAttempt: Bool
    ) async throws -> JoinRecord {
        var cluster = cluster
        cluster.advertisedAddress = record.address
        let begin = ContinuousClock.now
        var delay = Duration.milliseconds(100)
        var logged: String?
        while true {
            let failure: JoinFailure
            do throws(JoinFailure) {
                return try await invitation.ask(id: nil, incarnation: Incarnation(record.incarnation), cluster)
            } catch { failure = error }
            try Task.checkCancellation()
            guard failure.isPassing else {
                // No cluster knows the incarnation, so the directory is free for any use again.
                if isFirstAttempt, logged == nil {
                    try await NIOThreadPool.singleton.runIfActive { try fileSystem.unlink(path) }
                }
                throw failure
            }
            if let timeout = invitation.timeout, begin.duration(to: .now) >= timeout { throw failure }
            if logged != failure.description {
                configuration.logger.warning("Waiting to join the cluster", metadata: ["reason": "\(failure)"])
            }
            logged = failure.description
            try await Task.sleep(for: delay)
            delay = min(delay * 2, Self.retryDelayMax)
        }
    }

    // MARK: Leaving

    package static func isReader(_ engine: ReplicatedEngine) -> Bool {
        engine.node.configuration.replica.profile?.role == .reader
    }

    /// A reader without an invitation stays a member, because it could not come back. So does one that reaches no leader.
    package func leaveIfReader(_ engine: ReplicatedEngine) async {
        guard Self.isReader(engine), let cluster = configuration.cluster, cluster.invitation != nil, !engine.node.isRemoved
        else { return }
        do {
            let timeout = min(cluster.requestTimeout, Self.leavingDurationMax)
            _ = try await ReplicatedMetadataEngine.carryOut(.leave(engine.node.identity.node), engine, timeout)
            try await NIOThreadPool.singleton.runIfActive { try advance(from: .opened, to: .left) }
            configuration.logger.notice("The reader has left the cluster")
        } catch {
            configuration.logger.warning("The reader may not have left the cluster", metadata: ["reason": "\(error)"])
        }
    }

    /// Comes before any check of the directories, which would refuse them half emptied.
    func finishClearing() throws {
        guard try load()?.stage == .clearing else { return }
        try DirectoryClearing.clear(data: directory, parts: parts.filter { !"\(directory)/".hasPrefix("\($0)/") }, fileSystem)
        try advance(from: .clearing, to: .asking)
    }

    // MARK: The record

    func advance(from old: JoinRecord.Stage, to new: JoinRecord.Stage) throws {
        guard var record = try load(), record.stage == old else { return }
        record.stage = new
        try store(record)
    }

    package func store(_ record: JoinRecord) throws { try fileSystem.replaceFile(path, in: directory, with: record.encoded()) }

    private func load() throws -> JoinRecord? {
        guard try fileSystem.exists(path) else { return nil }
        guard let record = JoinRecord.decoded(try fileSystem.readFile(path, byteCountMax: JoinRecord.byteCountMax)) else {
            throw MetadataError(.corruption, "\(path) is damaged, or was written by a newer release")
        }
        return record
    }

    private func refusal(_ problem: String) -> MetadataError { MetadataError(.invalidConfiguration, "\(directory) \(problem)") }
}
