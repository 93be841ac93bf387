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
    }
}
