import Addresses
import Backup
import Engines
import MetadataState
import NIOCore
import NIOPosix
import Raft
import ReplicaCore
import Replication

/// An engine that runs as one node of a cluster. Every node accepts every call and stores all metadata and local bodies.
///
/// A write returns once a majority has it on disk and this node can read it. Reads are linearizable by default. The cluster is
/// available while a majority of its nodes is running: if the leader fails, calls wait for a new one and then succeed.
///
/// The nodes may run in one process or in several. The nodes listed in the configuration bootstrap the cluster once they are
/// open. Until then, calls throw ``MetadataError/Code/timeout``.
public struct ReplicatedMetadataEngine: MetadataEngine {
    public let core: EngineCore
    /// The address at which the other nodes reach this one, as `host:port`.
    public let address: String

    let replicated: ReplicatedEngine
    private let nodeID: NodeID
    let timeout: Duration

    /// Opens the node and starts connecting to its peers. It returns without waiting for a leader, unless it first has to join
    /// with its ``ClusterConfiguration/invitation``. A reader that has an invitation leaves the cluster when it is closed.
    ///
    /// - Parameter configuration: Must have a ``EngineConfiguration/cluster``. The directory of a ``LocalMetadataEngine``
    ///   becomes the first node of a cluster and keeps all its data, provided that the other nodes start empty.
    /// - Throws: ``MetadataError/Code/invalidConfiguration``; ``MetadataError/Code/inUse`` for the directory or the port;
    ///   ``MetadataError/Code/corruption``, ``MetadataError/Code/ioError``, ``MetadataError/Code/noSpace``;
    ///   ``MetadataError/Code/membershipRefused`` or ``MetadataError/Code/timeout`` if it cannot join.
    public init(_ configuration: EngineConfiguration) async throws(MetadataError) {
        try configuration.check()
        let configured = try configuration.checkedCluster()
        do {
            let lock = try await NIOThreadPool.singleton.runIfActive { try EngineOpening.lock(configuration) }
            let cluster = try await ClusterJoiner(configuration).admit(configured)
            let engine = try await EngineOpening.replicated(configuration, cluster)
            core = EngineCore(engine, configuration, lock) {
                await ClusterJoiner(configuration).leaveIfReader(engine)
                await engine.close()
            }
            replicated = engine
            (nodeID, timeout) = (NodeID(cluster.nodeID), cluster.requestTimeout)
            var own = try NetworkAddress(parsing: cluster.ownAddress, emptyHost: nil)
            do {
                let bound = try await engine.start()
                if own.port == 0 {
                    own.port = bound.port ?? 0
                    // Whoever joins is told of this node by the cluster.
                    if !cluster.joins { try await Self.tell("\(own)", of: cluster.nodeID, engine, timeout) }
                }
            } catch {
                await core.close()
                throw error
            }
            address = "\(own)"
        } catch { throw MetadataError(opening: error) }
    }

    /// Waits until this node can serve every call.
    ///
    /// - Throws: ``MetadataError/Code/timeout`` with the reason, or ``MetadataError/Code/unavailable`` if the node is closed,
    ///   has been removed or has failed.
    public func waitUntilReady(timeout: Duration = .seconds(60)) async throws(MetadataError) {
        let end = ContinuousClock.now + timeout
        while true {
            let status = await replicated.node.status()
            if status.state == .stopped { throw MetadataError(.unavailable, status.obstacle ?? "the node has stopped") }
            guard let obstacle = status.obstacle else { return }
            guard .now < end, !Task.isCancelled else { throw MetadataError(.timeout, obstacle) }
            try? await Task.sleep(for: .milliseconds(20))
        }
    }

    /// Has a cluster of one know where its node is.
    private static func tell(
        _ address: String, of node: UInt64, _ engine: ReplicatedEngine, _ timeout: Duration
    ) async throws(MetadataError) {
        _ = try await carryOut(.changeAddress(NodeID(node), address: Array(address.utf8)), engine, timeout)
    }
}

// MARK: - Members

extension ReplicatedMetadataEngine {
    /// Returns the status of the cluster. If the engine is closed, ``ReplicationStatus/obstacle`` says so.
    public func replicationStatus() async -> ReplicationStatus { ReplicationStatus(await replicated.node.status()) }

    /// Adds a node to the cluster. The node catches up before it becomes a voter, and the cluster keeps serving meanwhile.
    ///
    /// The new node must have been opened on an empty directory, with ``ClusterConfiguration/joins`` set.
    ///
    /// - Parameters:
    ///   - id: An id that this cluster has never used.
    ///   - address: The `host:port` at which the members reach the node.
    /// - Throws: ``MetadataError/Code/membershipRefused`` or ``MetadataError/Code/busy``. After
    ///   ``MetadataError/Code/outcomeUnknown`` the node may still be added; repeat the call to resume the change.
    public func addNode(_ id: UInt64, address: String) async throws(MetadataError) {
        try await carryOut(.add(try NodeID(checking: id), address: try Self.checked(address: address)))
    }

    static func checked(address: String) throws(MetadataError) -> [UInt8] {
        do throws(AddressProblem) { _ = try NetworkAddress(ofPeer: address) } catch {
            throw MetadataError(.invalidArgument, "the address '\(address)' \(error)")
        }
        return Array(address.utf8)
    }

    /// Removes a node from the cluster. The node stops serving, and its id can never be reused.
    ///
    /// - Parameters:
    ///   - id: The id of a member.
    ///   - isForced: Proceeds even if too few other nodes are alive or hold all large bodies. Data only on this node is lost.
    /// - Throws: ``MetadataError/Code/noSuchNode``, ``MetadataError/Code/membershipRefused``, ``MetadataError/Code/busy``.
    public func removeNode(_ id: UInt64, isForced: Bool = false) async throws(MetadataError) {
        try await carryOut(.remove(try NodeID(checking: id), isForced: isForced))
    }

    /// Makes another node the leader. Writes pause for a few milliseconds, but none fails.
    ///
    /// - Throws: ``MetadataError/Code/noSuchNode``, or ``MetadataError/Code/timeout`` if the node did not take over.
    public func transferLeadership(to id: UInt64) async throws(MetadataError) {
        try await carryOut(.transferLeadership(to: try NodeID(checking: id)))
    }

    /// Replaces the state on all nodes of the running cluster with a snapshot. Everything written since the snapshot is lost.
    ///
    /// Users, keys and policies stay as they are, so that nothing revoked comes back, unless the snapshot is of an unrelated cluster.
    /// If the snapshot has lifecycle rules, they are paused until you resume them through the server.
    ///
    /// - Parameter path: The path, on this machine, of a snapshot of this cluster or any other.
    /// - Throws: ``MetadataError/Code/unusableSnapshot`` or ``MetadataError/Code/busy``; ``MetadataError/Code/outcomeUnknown``
    ///   if the restore may still complete; ``MetadataError/Code/objectLocked`` if it would remove a locked version or weaken
    ///   its lock.
    public func restore(fromSnapshot path: String) async throws(MetadataError) {
        do throws(RestoreError) { _ = try await replicated.restorer.start(AbsolutePath.of(path)).value.get() } catch {
            throw MetadataError(error)
        }
    }

    /// Like ``restore(fromSnapshot:)``, but skips the objects whose bodies are missing everywhere, even locked ones, and returns them.
    public func restoreSkippingLost(fromSnapshot path: String) async throws(MetadataError) -> [Snapshot.SkippedObject] {
        do throws(RestoreError) {
            let restored = try await replicated.restorer.start(AbsolutePath.of(path), skipsLost: true).value.get()
            return restored.file.lost.map { Snapshot.SkippedObject($0) }
        } catch { throw MetadataError(error) }
    }

    /// It reflects every command that was done before the call.
    func currentStatus() async throws(MetadataError) -> RaftNodeStatus {
        do throws(EngineError) { _ = try await replicated.index(of: .linearizable) } catch { throw MetadataError(error) }
        return await replicated.node.status()
    }

    func carryOut(_ command: OperatorCommand) async throws(MetadataError) {
        _ = try await Self.carryOut(command, replicated, timeout)
        // A node that was removed learns nothing more.
        if case .remove(nodeID, _) = command { return }
        // So that this node's status has it, too. What the leader has done is done, if that fails.
        _ = try? await replicated.index(of: .linearizable)
    }

    /// Whichever node leads does it. While none does, the command waits, as writes do.
    static func carryOut(
        _ command: OperatorCommand, _ engine: ReplicatedEngine, _ timeout: Duration
    ) async throws(MetadataError) -> CommandOutcome {
        let end = ContinuousClock.now + timeout
        while true {
            let left = max(.zero, end - .now)
            let outcome = await engine.ask(command, timeoutMilliseconds: UInt64(left.milliseconds))
            switch outcome {
            case .done, .snapshot, .verified, .joined: return outcome
            case .refused(.notLeader) where left > .zero && !Task.isCancelled: try? await Task.sleep(for: .milliseconds(50))
            case .refused(let refusal): throw MetadataError(refusal)
            case .unknown(let doubt): throw MetadataError(doubt)
            }
        }
    }
}

/// A ``MetadataEngine`` with membership, leadership and status.
public typealias ReplicationEngine = ReplicatedMetadataEngine

extension NodeID {
    init(checking id: UInt64) throws(MetadataError) {
        guard id > 0 else { throw MetadataError(.invalidArgument, "0 is not a valid node id") }
        self.init(id)
    }
}
