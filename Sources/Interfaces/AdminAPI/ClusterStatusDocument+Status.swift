import AdminDocuments
import BodyReplication
import MetadataState
import Raft
import ReplicaCore
import Replication

extension ClusterStatusDocument {
    init(_ status: RaftNodeStatus, bodies: BodyKeeperStatus) {
        self.init(
            clusterId: status.cluster.map { "\($0)" }, nodeId: status.node, state: status.state.rawValue,
            reason: status.obstacle, leaderId: status.leader, term: status.term, commitIndex: status.commitIndex,
            appliedIndex: status.applied.index, lastIndex: status.lastIndex, version: status.version,
            supportedVersion: status.supportedVersion, digest: status.applied.digest.hexadecimal,
            nodes: status.peers.map { peer in
                let report = peer.knownBodies
                return Node(
                    id: peer.id, address: peer.address, role: peer.role.rawValue, status: peer.status.rawValue,
                    appliedIndex: peer.appliedIndex, lagEntries: peer.lagEntries, lagMs: peer.lagMilliseconds,
                    bodiesMissing: report?.missingCount,
                    bodiesMissingBytes: report.flatMap { $0.missingCount == nil ? nil : $0.missingByteCount },
                    diskFreeBytes: peer.freeByteCount,
                    problems: peer.problems.isEmpty
                        ? nil : peer.problems.map { Problem(code: $0.name, message: $0.explanation) },
                    connectionError: peer.connectionError)
            },
            operation: status.operation.map { operation in
                Operation(
                    kind: operation.kind.rawValue, node: operation.node.rawValue, newNode: operation.newNode?.rawValue,
                    step: operation.step.rawValue, stepMs: operation.stepMilliseconds,
                    snapshotBytes: operation.snapshotByteCount, snapshotSentBytes: operation.sentByteCount)
            },
            bodies: Bodies(
                missing: bodies.missingCount, missingBytes: bodies.missingByteCount, unnamed: bodies.orphanCount,
                repaired: bodies.counts.repairedBodies, repairedBytes: bodies.counts.repairedBytes,
                damagedBlocks: bodies.counts.damagedBlocks, repairedBlocks: bodies.counts.repairedBlocks,
                abandoned: bodies.counts.abandonedBodies,
                scrub: bodies.scrub.map {
                    Bodies.Scrub(verifiedBytes: $0.verifiedByteCount, totalBytes: $0.totalByteCount)
                }))
        store = Store(
            damage: status.store.health.damage, checking: status.store.isChecking,
            checkedMsAgo: status.store.millisecondsSinceCheck, rebuilds: status.store.rebuildCount)
        self.bodies.lost = bodies.lostCount > 0 ? UInt64(bodies.lostCount) : nil
        self.bodies.waitingUploads = bodies.transfers.waitingUploadCount
        self.bodies.outstandingBytes = bodies.transfers.outstandingByteCount
        self.bodies.unwrittenBytes = bodies.transfers.heldByteCount
    }

    /// Replaces the problems that follow from the wait, because their advice would not work.
    mutating func addRestoreWait(_ advice: String) {
        guard let place = nodes.firstIndex(where: { $0.id == nodeId }) else { return }
        let effects = [NodeProblem.diskFull, .applyStalled, .behind].map(\.name)
        let others = nodes[place].problems?.filter { !effects.contains($0.code) } ?? []
        nodes[place].problems = [Problem(code: "no_room_to_restore", message: advice)] + others
        if nodes[place].status == PeerStatus.healthy.rawValue { nodes[place].status = PeerStatus.unhealthy.rawValue }
    }

    /// Everyone may read the status, so tokens and tenants stay out of it.
    mutating func addTopology(_ status: RaftNodeStatus, at time: UInt64) {
        let votingSites = Set(status.peers.filter { $0.role != .learner }.map(\.profile.site))
        for (place, peer) in status.peers.enumerated() where peer.role != .none {
            let profile = peer.profile
            let learnerDuty: Duty = profile.role == .reader ? .reader : votingSites.contains(profile.site) ? .spare : .standby
            nodes[place].duty = peer.role == .learner ? learnerDuty : .voter
            nodes[place].site = profile.site
            nodes[place].zone = profile.zone.isEmpty ? nil : profile.zone
            let lacks = zip(peer.lacks.all, peer.lacks.sentences(about: NodeID(peer.id))).map {
                Problem(code: $0.code, message: $1)
            }
            nodes[place].lacks = lacks.isEmpty ? nil : lacks
            nodes[place].canTakeOver = profile.role == .reader ? nil : peer.obstacles.isEmpty
            nodes[place].draining = peer.isDraining ? true : nil
            nodes[place].slow = peer.isMarkedSlow ? true : nil
            nodes[place].fitness = peer.fitness == .fit ? nil : peer.fitness.rawValue
            nodes[place].roundTripMs = peer.id == status.node ? nil : peer.roundTripMilliseconds
        }
        let outgoing = status.peers.filter(\.isOutgoing).map(\.id)
        outgoingVoters = outgoing.isEmpty ? nil : outgoing
        let all = SiteDocument.all(of: nodes, plan: status.topology.plan?.voters)
        sites = all
        if status.topology.plan != nil {
            autopilot = AutopilotDocument(status.topology, status.autopilot, sites: all, at: time)
        }
    }
}
