package import MetadataState
package import Raft

/// What the driver does for a replica, in the order of the list. An `apply` overtakes no other on its way to the state machine;
/// several may be under way.
package enum ReplicaEffect: Sendable {
    /// May be lost.
    case send(PeerEnvelope)

    /// For the `LogPipeline`.
    case log(LogWork)
    /// Read from the log; `logFetched` answers.
    case fetch(LogFetch)
    /// Committed entries for the state machine; `applied` answers, and carries their results.
    case apply([Entry])

    case complete(RequestToken, ProposalOutcome)
    case completeRead(RequestToken, ReadOutcome)
    case completeCommand(RequestToken, CommandOutcome)

    /// Make a snapshot of the state as it is; `snapshotTaken` (when it is durable) or `snapshotFailed` answers. One at a time.
    case takeSnapshot
    /// A receiver says that its bytes are not what they should be: look at them, before another one is made of the same files.
    case checkSnapshot(SnapshotID)
    /// No follower needs it any more.
    case releaseSnapshot(SnapshotID)
    /// Read a chunk and send it as a `SnapshotChunk`, on the lane of snapshots.
    case sendChunk(SnapshotID, number: UInt64, to: NodeID)

    /// Make ready to receive the snapshot, or go on with what is there of it; `receptionOpened` answers. Others are abandoned.
    case openReception(SnapshotOffer)
    case storeChunk(SnapshotID, number: UInt64, bytes: [UInt8])
    /// Make it durable, and compare it with what was offered; `receptionFinished` or `receptionFailed` answers.
    case finishReception(SnapshotID)
    case abandonReception(SnapshotID)

    /// Check the store as it is; `storeChecked` answers. A check that is still under way is of no use any more.
    case checkStore(StoreCheck)
    /// It has changed. Keep readers from a store that is withheld, and remember damage for the next start.
    case storeHealth(StoreHealth)

    /// Whom to keep connections with: all members but this node, and who is about to become one.
    case connect([Contact])
    /// Role, term or leader changed.
    case softState(SoftState)
    case note(ReplicaNote)
    /// The replica goes no further; readers of old state may be served on.
    case stopped(StopReason)
}

/// Whom to have connections with.
package struct Contact: Sendable, Hashable {
    package var node: NodeID
    /// Nil: it is not known yet.
    package var incarnation: Incarnation?
    package var address: [UInt8]

    package init(node: NodeID, incarnation: Incarnation?, address: [UInt8]) {
        self.node = node
        self.incarnation = incarnation
        self.address = address
    }
}

/// Who gave a command to this node, if it was no operator.
package enum CommandAuthor: Sendable, Hashable {
    /// Another node, which asked for an operator of its own, or so it says.
    case peer(NodeIdentity)
    /// The node is configured, and was not yet a member or was found at its configured address.
    case configuration
}

/// What an operator may want to know of. The driver limits how often it logs one.
package enum ReplicaNote: Sendable, Hashable {
    /// A peer broke the protocol.
    case invalidMessage(from: NodeID, MessageError)
    case malformedForward(from: NodeID)
    /// A peer is not whom it says, or not of this cluster.
    case refusedPeer(NodeIdentity, MessageRefusal)
    /// A peer does not accept this node.
    case refusedBy(NodeID, MessageRefusal)
    /// A peer supports only this version, which is below `ClusterVersion.oldestServed`.
    case outdatedPeer(NodeID, ClusterVersion)
    case diskStalled(milliseconds: UInt64)
    case diskRecovered
    /// This leader is unfit.
    case handsOver(to: NodeID, Fitness)
    /// A member has a problem, or no longer has it. Each is noted once.
    case problem(NodeID, NodeProblem, isOver: Bool)
    case snapshotSendFailed(to: NodeID, SnapshotAnswer.Result?)
    /// Too much log was kept for these followers, which now need a newer snapshot.
    case catchUpAbandoned([NodeID], logByteCount: UInt64, isShortOfSpace: Bool)
    case snapshotReceptionFailed(ReceptionFailure)
    case snapshotFailed(detail: String)
    case storeCheckFailed(detail: String)
    case sessionExpired(SessionID)
    case bootstrap(BootstrapState)
    /// This node has carried out, or refused, what no operator asked of it: for the audit.
    case command(OperatorCommand, by: CommandAuthor, CommandOutcome)
    /// This node has proposed it, as the leader.
    case decision(Decision)
}
