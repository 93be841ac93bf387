import BodyReplication
package import KeyValueStore
package import MetadataState
import NIOCore
import PeerTransport
import Raft
package import ReplicaCore

/// A node of a cluster as it sees itself and the others.
package struct RaftNodeStatus: Sendable {
    /// What a node is about. The raw values are those of `docs/admin-api.yaml`.
    package enum State: String, Sendable {
        /// Empty, and waits for the nodes that the cluster is to begin with.
        case bootstrapping = "forming"
        /// Empty, and waits to be added.
        case waiting
        /// Applies what was committed while it was down, or has no leader.
        case recovering
        case ready
        case stopped
    }

    package enum Role: String, Sendable {
        case leader, follower, candidate, learner, none
    }

    package struct Peer: Sendable {
        package var id: UInt64
        package var address: String
        package var role: Role
        package var status: PeerStatus
        /// Nil: it has not said.
        package var appliedIndex: UInt64?
        /// On the leader, what the peer's log lacks of its own; elsewhere, what the peer had not applied of what was committed here when it
        /// said how far it is. Nil: it has not said.
        package var lagEntries: UInt64?
        /// The age of the oldest committed entry that it lacks. Nil: it has not said.
        package var lagMilliseconds: UInt64?
        /// What it lacks of the bodies, as it said last. Nil: it has not said.
        package var bodies: BodyReport?
        /// A node without a state does not know yet which bodies it needs.
        package var knownBodies: BodyReport? { appliedIndex == 0 ? nil : bodies }
        /// On its disk, as it said last.
        package var freeByteCount: UInt64?
        /// Why it is not healthy.
        package var problems: [NodeProblem] = []
        package var fitness = Fitness.fit
        /// What it would need to take over, and the part of that which counts against a vote.
        package var lacks: Lacks = []
        package var obstacles: Lacks = []
        /// What this node's last attempt to connect to it ran into; nil: they are connected.
        package var connectionError: String?
        /// As the topology records it.
        package var profile = MemberProfile()
        /// Nil: it has sent none lately.
        package var vitals: Vitals?
        /// From this node.
        package var roundTripMilliseconds: UInt64?
        package var isDraining = false
        package var isMarkedSlow = false
        /// It votes only until the joint configuration ends.
        package var isOutgoing = false
    }

    package var node: UInt64
    package var cluster: UInt64?
    package var state: State
    /// Why it is not ready.
    package var obstacle: String?
    package var role: Role
    package var leader: UInt64?
    package var term: UInt64
    package var commitIndex: UInt64
    /// The state that readers see. Its index and its digest are one value, since the applier goes on while a status is made.
    package var applied: AppliedRecord
    package var lastIndex: UInt64
    package var version: UInt32
    /// The newest rules that this node knows.
    package var supportedVersion: UInt32
    /// All members, this one among them, sorted by id; while there is no cluster, the configured nodes.
    package var peers: [Peer]
    /// The operation on the members that is under way, on the leader.
    package var operation: MembershipProgress?
    package var transport: TransportFigures
    package var load = Load()
    package var store = StoreStatus()
    package var topology = Topology()
    package var autopilot: AutopilotStatus?
    /// This node's count of its starts.
    package var start: UInt64 = 0

    package var lagMilliseconds: UInt64? { own?.lagMilliseconds }
    package var isDraining: Bool { own?.isDraining ?? false }
    package var isMarkedSlow: Bool { own?.isMarkedSlow ?? false }
    package var fitness: Fitness { own?.fitness ?? .fit }
    private var own: Peer? { peers.first { $0.id == node } }

    /// What waits, and what the log and the snapshots take.
    package struct Load: Sendable {
        /// Writes without an outcome, of this node's clients.
        package var proposals = 0
        /// Reads that wait for their index.
        package var reads = 0
        /// Batches that the log has not made durable.
        package var logBatches = 0
        /// Entries that the applier has not applied.
        package var applyingEntries = 0
        /// About so many bytes of entries that are not forgotten.
        package var logByteCount: UInt64 = 0
        /// Of the newest whole snapshot; 0: there is none.
        package var snapshotIndex: UInt64 = 0
        package var snapshotByteCount: UInt64 = 0
        /// Snapshots on their way to followers.
        package var snapshotsSent = 0
        /// How much has come of a snapshot that is being received, from 0 to 1; nil: none is.
        package var receivedShare: Double?
    }

    /// Sums over all lanes.
    package struct TransportFigures: Sendable {
        package var bytesSent: UInt64 = 0
        package var bytesReceived: UInt64 = 0
        package var framesDropped: UInt64 = 0
        package var connected: UInt64 = 0
        package var handshakesFailed: UInt64 = 0
    }
}

extension RaftNode {
    /// As of now. Once the node is closed, of nothing.
    package func status() async -> RaftNodeStatus {
        if isClosed { return closedStatus }
        do {
            let futures = transport.followers.map { follower in follower.eventLoop.submit { follower.statistics } }
            let bulkTraffic = try await EventLoopFuture.whenAllSucceed(futures, on: loop).get()
            return try await loop.submit { [self] in makeStatus(bulkTraffic) }.get()
        } catch { return closedStatus }
    }

    /// Tells the node whether users are refused for want of the master key, which only the layers above it can know.
    package func report(isMasterKeyMissing: Bool) { post(.event(.observed(.masterKey(isMissing: isMasterKeyMissing)))) }

    package func report(isDiskFull: Bool) { post(.event(.observed(.disk(isFull: isDiskFull)))) }

    package func report(lacksOutsideStore: Bool) { post(.event(.observed(.outsideStore(isMissing: lacksOutsideStore)))) }

    package func report(_ lacks: Lacks, among examined: Lacks) { post(.event(.observed(.lacks(lacks, among: examined)))) }

    private var closedStatus: RaftNodeStatus {
        RaftNodeStatus(
            node: identity.node.rawValue, cluster: nil, state: .stopped, obstacle: "the node is closed", role: .none,
            leader: nil, term: 0, commitIndex: 0, applied: AppliedRecord(index: 0, digest: .zero), lastIndex: 0, version: 0,
            supportedVersion: 0, peers: [], transport: .init())
    }

    /// Figures of the key-value store.
    package var storeFigures: [KeyValueStoreStatistic] { applier.store.statistics() }

    private func makeStatus(_ bulkTraffic: [PeerTransportStatistics]) -> RaftNodeStatus {
        guard let applied = applier.published else { return closedStatus }
        let core = replica.local.core
        let (state, obstacle) = condition(core)
        // The applier publishes the genesis before the core has heard of it.
        let (commit, last) = (max(core.commit.rawValue, applied.index), max(core.lastIndex.rawValue, applied.index))
        return RaftNodeStatus(
            node: identity.node.rawValue, cluster: replica.local.cluster?.rawValue, state: state, obstacle: obstacle,
            role: role(of: identity.node, core), leader: core.leader?.rawValue, term: core.term.rawValue,
            commitIndex: commit, applied: applied, lastIndex: last,
            version: replica.local.version.rawValue, supportedVersion: replica.local.settings.version.rawValue,
            peers: peers(core, applied), operation: replica.membershipProgress,
            transport: transportFigures(bulkTraffic), load: load, store: storeStatus, topology: replica.local.topology,
            autopilot: replica.local.autopilotStatus, start: replica.local.start)
    }

    private var load: RaftNodeStatus.Load {
        var load = RaftNodeStatus.Load()
        load.proposals = replica.proposalCount
        load.reads = replica.readCount
        load.logBatches = log.waitingCount
        load.applyingEntries = log.applyingCount
        load.logByteCount = replica.logByteCount
        load.snapshotIndex = replica.newestSnapshot?.id.index.rawValue ?? 0
        load.snapshotByteCount = replica.newestSnapshot?.byteCount ?? 0
        load.snapshotsSent = replica.snapshotTransferCount
        load.receivedShare = replica.receivedShare
        return load
    }

    private func condition(_ core: RaftCore) -> (RaftNodeStatus.State, String?) {
        if let stopReason { return (.stopped, "\(stopReason)") }
        switch replica.local.phase {
        case .bootstrapping(let bootstrap):
            if case .withData(let obstacle) = bootstrap.state { return (.bootstrapping, "\(obstacle)") }
            fallthrough
        case .founding: return (.bootstrapping, "the cluster is not bootstrapped yet")
        case .waiting where replica.local.hasMetCluster: return (.waiting, clusterExistsReason)
        case .waiting: return (.waiting, "this node is waiting to be added to a cluster")
        case .stopped(let reason): return (.stopped, "\(reason)")
        case .member: break
        }
        if replica.local.store.isWithheld { return (.recovering, "the store is damaged and is being rebuilt from a peer") }
        if replica.local.isTentative { return (.recovering, LocalNode.tentativeReason) }
        if core.isApplyStalled { return (.recovering, "the store has stopped applying writes") }
        if let obstacle = replica.local.upgradeObstacle { return (.recovering, obstacle) }
        if replica.isCutOff {
            return (.recovering, core.leader == nil ? "there is no leader, and no quorum answers" : "no quorum answers")
        }
        guard core.leader != nil else { return (.recovering, "there is no leader") }
        if replica.local.awaitsEpoch { return (.recovering, "the reinstatement is not committed yet") }
        if let behind = replica.local.entriesBeforeReady {
            return (.recovering, "\(behind) committed entries are not applied yet")
        }
        return (.ready, nil)
    }

    private func role(of node: NodeID, _ core: RaftCore) -> RaftNodeStatus.Role {
        if core.leader == node { return .leader }
        if core.configuration.learners.contains(node) { return .learner }
        guard core.configuration.members.contains(node) else { return .none }
        guard node == identity.node else { return .follower }
        switch core.role {
        case .leader: return .leader
        case .follower: return .follower
        case .candidate, .preCandidate: return .candidate
        }
    }

    private func peers(_ core: RaftCore, _ applied: AppliedRecord) -> [RaftNodeStatus.Peer] {
        let now = BootClock.now
        let members = core.configuration.members
        if members.isEmpty {
            return configuration.nodes.sorted { $0.id < $1.id }.map { node in
                RaftNodeStatus.Peer(
                    id: node.id.rawValue, address: node.address, role: .none,
                    status: replica.local.shownStatus(of: node.id, at: now),
                    problems: replica.local.problems(of: node.id, at: now).all,
                    connectionError: transport.trouble(with: node.id.rawValue))
            }
        }
        return members.map { node in
            var peer = RaftNodeStatus.Peer(
                id: node.rawValue, address: address(of: node), role: role(of: node, core),
                status: replica.local.shownStatus(of: node, at: now),
                appliedIndex: replica.local.appliedIndex(of: node)?.rawValue,
                lagEntries: replica.local.entriesBehind(node), bodies: replica.local.bodyReport(of: node))
            peer.freeByteCount = replica.local.freeByteCount(of: node)
            peer.problems = replica.local.problems(of: node, at: now).all
            peer.fitness = replica.local.fitness(of: node)
            peer.connectionError = transport.trouble(with: node.rawValue)
            if node == identity.node { peer.appliedIndex = applied.index }
            peer.lagMilliseconds = replica.local.lagMilliseconds(of: node)
            peer.profile = replica.local.topology.profile(of: node)
            if peer.profile.role == .member {
                peer.lacks = replica.local.lacks(of: node, at: now)
                peer.obstacles = replica.local.obstacles(for: node, at: now)
            }
            peer.vitals = replica.local.vitals(of: node)
            peer.roundTripMilliseconds = replica.local.roundTripMilliseconds(to: node)
            peer.isDraining = replica.local.isDraining(node)
            peer.isMarkedSlow = replica.local.isMarkedSlow(node)
            peer.isOutgoing = core.configuration.hasVoter(node) && !core.configuration.voters.contains(node)
            return peer
        }
    }

    private func address(of node: NodeID) -> String {
        let known = replica.local.members.first { $0.node == node }?.address ?? []
        return String(decoding: known, as: UTF8.self)
    }

    private func transportFigures(_ bulkTraffic: [PeerTransportStatistics]) -> RaftNodeStatus.TransportFigures {
        var sum = RaftNodeStatus.TransportFigures()
        let traffic = [transport.statistics] + bulkTraffic
        sum.handshakesFailed = traffic.reduce(0) { $0 + $1.handshakesFailed }
        for peer in traffic.flatMap(\.peers) {
            if peer.isConnected.control { sum.connected += 1 }
            for lane in PeerLane.allCases.map({ peer.traffic[$0] }) {
                sum.bytesSent += lane.bytesSent
                sum.bytesReceived += lane.bytesReceived
                sum.framesDropped += lane.framesDropped
            }
        }
        return sum
    }
}
