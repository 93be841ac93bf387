import Backup
import BodyIdentity
import BodyReplication
import Engines
import MetadataState
import Raft
import ReplicaCore

/// What a `SnapshotRestorer` restores: a cluster, or a single node as if it were the only member of one.
protocol RestoreTarget: Sendable {
    var ownID: NodeID { get }
    var bodyStore: any BodyStore { get }

    /// The cluster's version, and its id unless the node is alone.
    func standing() async -> (version: ClusterVersion, cluster: UInt64?)
    func members() async -> Configuration
    /// - Throws: `.noRoom`.
    func requireRoom(for need: (NodeID) -> NodeRoom.Need) async throws(RestoreError)
    /// Members that do not answer, or that may still delete bodies, are left out.
    func holdings(_ ids: [BodyID], of members: [NodeID], for restore: RestoreID) async -> [(node: NodeID, holds: [Bool])]
    /// Writes to a quorum. - Parameter id: nil: a new body.
    func makeWriter(restoring id: BodyID?) async throws(EngineError) -> any ObjectBodyWriter
    /// The entry of the log that a view shows.
    func entry(of view: EngineView) -> LogIndex

    /// A single node holds its writes back until the restore ends, and takes the state as it is. A cluster goes on, needs the state as
    /// a file, and refuses the replacement if a lock or a right has changed meanwhile.
    ///
    /// - Returns: whether the node is alone.
    func pauseIfAlone() async -> Bool
    func perform(_ step: RestoreStep, restoring saved: ExportedState) async -> ProposalOutcome
    /// Deletes bodies that a failed restore has sent.
    func discard(_ ids: [BodyID])
}

struct ClusterTarget: RestoreTarget {
    /// For the beginning and the end.
    private static let stepMilliseconds: UInt64 = 30_000
    /// Each replica makes a store of the file, and this one before it knows that it was done.
    private static let replaceMilliseconds: UInt64 = 3_600_000
    /// For so long a member may take to say what it has; it may be behind by so much.
    private static let memberMilliseconds: UInt64 = 15_000

    let node: RaftNode
    let bodies: ReplicatedBodyStore

    var ownID: NodeID { node.identity.node }
    var bodyStore: any BodyStore { bodies }

    func standing() async -> (version: ClusterVersion, cluster: UInt64?) {
        let status = await node.status()
        return (ClusterVersion(status.version), status.cluster)
    }

    func members() async -> Configuration { await node.bodies.members() }

    func requireRoom(for need: (NodeID) -> NodeRoom.Need) async throws(RestoreError) { try await node.requireRoom(for: need) }

    func holdings(_ ids: [BodyID], of members: [NodeID], for restore: RestoreID) async -> [(node: NodeID, holds: [Bool])] {
        await node.bodies.holdings(ids, of: members, for: restore, within: Self.memberMilliseconds)
    }

    func makeWriter(restoring id: BodyID?) async throws(EngineError) -> any ObjectBodyWriter {
        try await bodies.makeWriter(restoring: id)
    }

    func entry(of view: EngineView) -> LogIndex { node.applier.shift.entry(reaching: view.applied.index) }

    func pauseIfAlone() async -> Bool { false }

    func perform(_ step: RestoreStep, restoring saved: ExportedState) async -> ProposalOutcome {
        let milliseconds = if case .replace = step { Self.replaceMilliseconds } else { Self.stepMilliseconds }
        return await withCheckedContinuation { caller in
            node.propose(step.encoded(), kind: .restore, level: .majority, timeoutMilliseconds: milliseconds) {
                caller.resume(returning: $0)
            }
        }
    }

    func discard(_ ids: [BodyID]) {
        node.bodies.discardEverywhere(ids)
        node.bodies.ledger.discarded(ids)
    }
}
