package import MetadataState
package import Raft

/// What happens to a replica. Every event comes with a reading of the clock.
package enum ReplicaEvent: Sendable {
    /// One tick of the driver; all of `RaftSettings`' times are multiples of it.
    case tick
    /// What this node's wall clock says now, in milliseconds UTC. All members are told often, or none ever is.
    case wallClock(milliseconds: UInt64)

    // Peers.
    case received(PeerEnvelope)
    case connected(NodeID)
    /// The peer's end closed its control connection: its process is gone, as far as can be told.
    case connectionLost(NodeID)
    /// A disk that is not the member's was turned away before it could say anything.
    case refused(NodeIdentity)
    /// The node that was reached at the peer's address turned this node away.
    case refusedBy(NodeID, MessageRefusal)
    /// A member of some cluster has dialled this node's id, and expected another disk.
    case mistaken
    /// Most peers turn this node away: it was removed.
    case turnedAway
    /// Messages to the peer are being lost.
    case unreachable(NodeID)

    // Clients.
    case propose(Proposal)
    case read(ReadRequest)
    /// Carried out here, or refused if it is for the leader and that is another node.
    case command(RequestToken, OperatorCommand)
    /// Carried out by the leader, whichever node that is: as soon as there is one, if that is before the deadline.
    case ask(RequestToken, OperatorCommand, deadline: ClockReading)

    // The log.
    /// All `append` and `install` effects up to that token are durable; of an `install` `installed` says so.
    case logWritten(token: UInt64)
    case logFetched(LogFetch, [Entry])
    /// The log cannot be written; it will not be tried again.
    case logFailed(detail: String)

    // The state machine.
    case applied(ApplyReport)
    case applyFailed(ApplyFailure)

    /// What this node lacks of the bodies is another number.
    case bodies(BodyReport)
    /// Bytes that the disk of the store has left.
    case freeSpace(UInt64)
    case observed(HealthObservation)

    // The store's integrity.
    /// Answers `checkStore` of that number.
    case storeChecked(UInt64, StoreCheck.Outcome)
    /// A read or a snapshot has met a damaged file of the store.
    case storeCorrupt(detail: String)
    /// An operator wants all members to check their stores at or after that entry. It is repeated for as long as the operator waits.
    case checkStores(LogIndex)
    /// Before any other event.
    case recalled(StoreFinding)

    // Snapshots.
    case snapshotTaken(SnapshotDescription)
    case snapshotFailed(detail: String)
    /// The newest one keeps files that the store has dropped: a new one would free their space.
    case snapshotOutdated(isUrgent: Bool)
    /// Writes are refused for lack of space, and the log has segments that a snapshot would free.
    case logFillsDisk
    /// The free space on the log's disk beyond the reserve. Sent regularly, because it also enforces the limit on the log.
    case logSpace(spareByteCount: UInt64)
    /// Answers `openReception`: so many chunks, from the first on, are there already.
    case receptionOpened(SnapshotID, chunkCount: UInt64)
    /// Part of a chunk has come from that node.
    case chunkArriving(from: NodeID)
    /// Answers `storeChunk`.
    case chunkStored(SnapshotID, number: UInt64)
    /// Answers `finishReception`: the whole is durable, and is what the offer said.
    case receptionFinished(SnapshotID)
    case receptionFailed(SnapshotID, ReceptionFailure)
    /// Answers `sendChunk` where it could not be read.
    case chunkUnreadable(SnapshotID, to: NodeID)
    /// Answers `install`: state and log begin at the snapshot, durably. Without a token it answers `rebuild`, and the log is as it was.
    indirect case installed(token: UInt64?, InstalledState)
    case installFailed(detail: String)

    /// Answers `found`: the genesis is the state and the base of the log, durably.
    case founded(Genesis)

    /// Ends everything that waits.
    case stop
    /// The same for a promotion. It also changes the reason of a replica that is frozen or superseded.
    case halt(StopReason)
    /// The operator's command lets a tentative founder give the first vote, if a survivor is ready for it right now.
    case confirmPromotion
    /// Another node has brought the news that the operator has reinstated this cluster.
    case decided(Epoch)
}

/// A write of a client of this node.
package struct Proposal: Sendable, Hashable {
    package var token: RequestToken
    package var kind: SessionOperation.Kind
    /// As in `SessionOperation`.
    package var operation: [UInt8]
    package var level: WriteLevel
    package var mayHaveLargeOutcome: Bool
    /// For an eventual write: the index of the state that would accept it. If a setting may have changed since, it waits for its outcome.
    package var checkedAt: LogIndex?
    /// When the caller has to be told something.
    package var deadline: ClockReading

    package init(
        token: RequestToken, kind: SessionOperation.Kind = .metadata, operation: [UInt8], level: WriteLevel = .majority,
        mayHaveLargeOutcome: Bool = false, checkedAt: LogIndex? = nil, deadline: ClockReading
    ) {
        self.checkedAt = checkedAt
        self.mayHaveLargeOutcome = mayHaveLargeOutcome
        self.token = token
        self.kind = kind
        self.operation = operation
        self.level = level
        self.deadline = deadline
    }
}

/// A read of a client of this node.
package struct ReadRequest: Sendable, Hashable {
    package var token: RequestToken
    package var consistency: ReadLevel
    /// The state must have at least this index (`IndexShift`), whatever the consistency.
    package var minimumIndex: LogIndex
    package var deadline: ClockReading

    package init(
        token: RequestToken, consistency: ReadLevel = .linearizable, minimumIndex: LogIndex = .zero,
        deadline: ClockReading
    ) {
        self.token = token
        self.consistency = consistency
        self.minimumIndex = minimumIndex
        self.deadline = deadline
    }
}

/// A snapshot of this node that others can be given.
package struct SnapshotDescription: Sendable, Hashable {
    package var id: SnapshotID
    /// As read from inside it.
    package var configuration: Configuration
    package var version: ClusterVersion
    package var byteCount: UInt64

    package init(id: SnapshotID, configuration: Configuration, version: ClusterVersion, byteCount: UInt64) {
        self.id = id
        self.configuration = configuration
        self.version = version
        self.byteCount = byteCount
    }

    package var mark: SnapshotMark { SnapshotMark(index: id.index, term: id.term, configuration: configuration) }
}

package enum ReceptionFailure: Error, Hashable, Sendable, CustomStringConvertible {
    /// The bytes are not what the offer says.
    case damaged(detail: String)
    /// The disk does not take them.
    case storage(detail: String)

    package var description: String {
        switch self {
        case .damaged(let detail): "the received data is damaged: \(detail)"
        case .storage(let detail): "this node cannot write it to disk: \(detail)"
        }
    }
}

/// What took the place of the state.
package struct InstalledState: Sendable, Equatable {
    package var state: ReplicatedState
    /// The results that the installed state keeps for this node's session.
    package var results: [SessionResult]

    package init(state: ReplicatedState, results: [SessionResult]) {
        self.state = state
        self.results = results
    }
}
