package import MetadataState
package import Raft

/// A message between nodes as it is addressed. docs/formats/peer-messages.md has the bytes.
///
/// Both ends are named with the disks that they speak for, so that nothing that was meant for, or said by, a disk that was
/// wiped since then has any effect. Messages may be lost, repeated, delayed and reordered.
package struct PeerEnvelope: Hashable, Sendable {
    /// Nil: the sender belongs to no cluster yet.
    package var cluster: ClusterID?
    package var from: NodeIdentity
    package var to: NodeID
    /// Nil: the sender does not know.
    package var toIncarnation: Incarnation?
    package var message: PeerMessage

    package init(
        cluster: ClusterID?, from: NodeIdentity, to: NodeID, toIncarnation: Incarnation?, message: PeerMessage
    ) {
        self.cluster = cluster
        self.from = from
        self.to = to
        self.toIncarnation = toIncarnation
        self.message = message
    }
}

/// What a replica says to another one.
package enum PeerMessage: Hashable, Sendable {
    /// Of the core; its snapshots are offered instead.
    case raft(Term, Message.Body)
    /// Commands for the leader to append.
    case forward(Forward)
    case forwardAnswer(ForwardAnswer)
    /// How far entries that the receiver waits for have come with the leader.
    case progress(LeaderProgress)
    /// Asks to be told.
    case awaitProgress(AwaitProgress)
    case clockRequest(ClockRequest)
    case clockAnswer(ClockAnswer)
    case snapshotOffer(SnapshotOffer)
    case snapshotRequest(SnapshotRequest)
    case snapshotChunk(SnapshotChunk)
    case snapshotAnswer(SnapshotAnswer)
    case bootstrap(BootstrapReport)
    case status(NodeStatus)
    case refusal(MessageRefusal)
    /// Of an operator, for the leader to carry out.
    case command(CommandRequest)
    case commandAnswer(CommandAnswer)
    case digestRequest(DigestRequest)
    case digestAnswer(DigestAnswer)
    case store(StoreReport)
    /// Bytes that the sender's disk has left, for operators.
    case freeSpace(UInt64)
    case health(HealthReport)
    /// From the leader, so that any member can tell it.
    case autopilot(AutopilotStatus)
    case vitals(Vitals)
    /// The sender's leader, for a member whose state may be too old to know it.
    case introduction(Member)
    case endpoint(ClientEndpoint)
    /// For the leader's `LeaseKeeper`. The driver exchanges these two; the replica takes no notice of them.
    case leaseQuestion(number: UInt64, LeaseQuestion)
    /// Nil: the sender cannot answer now.
    case leaseAnswer(number: UInt64, LeaseAnswer?)

    /// On which connection it travels: bulk must not delay heartbeats.
    package enum Lane: UInt8, Hashable, Sendable, CaseIterable {
        case control, log, snapshot
    }

    package var lane: Lane {
        switch self {
        // An append without entries would be rejected if it overtook those with some, and they would be sent again. The answer to a
        // forward leaves in one write with the entries, and `progress` means nothing before it.
        case .raft(_, .append), .forward, .forwardAnswer, .progress: .log
        // Behind entries on a narrow link, a keep-alive would come too late.
        case .leaseQuestion, .leaseAnswer: .control
        case .raft, .clockRequest, .clockAnswer, .health, .autopilot, .vitals, .introduction, .endpoint: .control
        case .snapshotChunk: .snapshot
        case .awaitProgress, .snapshotOffer, .snapshotRequest, .snapshotAnswer, .bootstrap, .status, .store,
            .refusal, .command, .commandAnswer, .digestRequest, .digestAnswer, .freeSpace:
            .control
        }
    }
}

/// Commands of one node for the leader of one term. It is taken at most once: of forwards with the same or an earlier sequence
/// the leader takes no notice, and another term's leader refuses it. So an answer is final. One for term zero only
/// asks for an answer.
package struct Forward: Hashable, Sendable {
    package static let commandCountMax = 4096

    package var term: Term
    /// The sender's count of its starts; sequences begin anew with each.
    package var start: UInt64
    /// Grows with each forward of a start.
    package var sequence: UInt64
    package var commands: [ForwardedCommand]

    package init(term: Term, start: UInt64, sequence: UInt64, commands: [ForwardedCommand]) {
        self.term = term
        self.start = start
        self.sequence = sequence
        self.commands = commands
    }
}

package struct ForwardedCommand: Hashable, Sendable {
    package var level: WriteLevel
    /// An encoded `Command` of the sender's session.
    package var payload: Payload

    package init(level: WriteLevel, payload: Payload) {
        self.level = level
        self.payload = payload
    }
}

package struct ForwardAnswer: Hashable, Sendable {
    /// The forward's.
    package var term: Term
    package var start: UInt64
    package var sequence: UInt64
    package var result: Result

    package init(term: Term, start: UInt64, sequence: UInt64, result: Result) {
        self.term = term
        self.start = start
        self.sequence = sequence
        self.result = result
    }

    package enum Result: Hashable, Sendable {
        /// The commands are in the leader's log from that place on, in order.
        case appended(first: LogIndex)
        /// None is, and none will be.
        case refused(Refusal)
    }

    package enum Refusal: UInt8, Hashable, Sendable, CaseIterable {
        case notLeader = 1
        /// Leadership is being handed over.
        case transferring = 2
        /// Too much waits to be committed.
        case overloaded = 3
        case tooLarge = 4
        /// The sender is no member.
        case notMember = 5
        /// A command is not one, or of another's session.
        case malformed = 6
    }
}

package struct LeaderProgress: Hashable, Sendable {
    package var term: Term
    /// The leader's own log holds its entries of this term durably up to here.
    package var durable: LogIndex
    /// All voters hold the log durably up to here, and it is committed.
    package var everywhere: LogIndex

    package init(term: Term, durable: LogIndex, everywhere: LogIndex) {
        self.term = term
        self.durable = durable
        self.everywhere = everywhere
    }
}

package struct AwaitProgress: Hashable, Sendable {
    package var term: Term
    /// Tell when all voters have this entry.
    package var everywhere: LogIndex

    package init(term: Term, everywhere: LogIndex) {
        self.term = term
        self.everywhere = everywhere
    }
}

/// Which snapshot: two nodes' snapshots of the same entry differ in their bytes.
package struct SnapshotID: Hashable, Sendable {
    package var index: LogIndex
    package var term: Term
    /// Of the whole contents.
    package var fingerprint: UInt64

    package init(index: LogIndex, term: Term, fingerprint: UInt64) {
        self.index = index
        self.term = term
        self.fingerprint = fingerprint
    }
}

/// A leader has a snapshot for a follower, who asks for its chunks in order.
package struct SnapshotOffer: Hashable, Sendable {
    /// The sender's, who leads it.
    package var term: Term
    package var mark: SnapshotMark
    package var fingerprint: UInt64
    package var byteCount: UInt64
    /// All chunks but the last have so many bytes.
    package var chunkByteCount: UInt32
    /// The rules that its state was made by.
    package var version: ClusterVersion

    package init(
        term: Term, mark: SnapshotMark, fingerprint: UInt64, byteCount: UInt64, chunkByteCount: UInt32,
        version: ClusterVersion
    ) {
        self.term = term
        self.mark = mark
        self.fingerprint = fingerprint
        self.byteCount = byteCount
        self.chunkByteCount = chunkByteCount
        self.version = version
    }

    package var id: SnapshotID { SnapshotID(index: mark.index, term: mark.term, fingerprint: fingerprint) }

    /// - Precondition: chunks have bytes.
    package var chunkCount: UInt64 {
        byteCount / UInt64(chunkByteCount) + (byteCount % UInt64(chunkByteCount) == 0 ? 0 : 1)
    }

    /// How many bytes that chunk has. - Precondition: there is one.
    package func byteCount(ofChunk number: UInt64) -> Int {
        Int(min(UInt64(chunkByteCount), byteCount - number * UInt64(chunkByteCount)))
    }
}

package struct SnapshotRequest: Hashable, Sendable {
    package var id: SnapshotID
    /// From 0 on.
    package var chunk: UInt64

    package init(id: SnapshotID, chunk: UInt64) {
        self.id = id
        self.chunk = chunk
    }
}

package struct SnapshotChunk: Hashable, Sendable {
    package static let byteCountMax = 4 << 20

    package var id: SnapshotID
    package var number: UInt64
    /// CRC-32C of the bytes.
    package let checksum: UInt32
    package var bytes: [UInt8] {
        didSet { isWhole = bytes.checksum == checksum }
    }
    /// The bytes are those that were sent. Kept, so that the thread that decodes a chunk has looked, and not the replica's
    /// loop.
    package private(set) var isWhole: Bool

    package init(id: SnapshotID, number: UInt64, checksum: UInt32, bytes: [UInt8]) {
        self.id = id
        self.number = number
        self.checksum = checksum
        self.bytes = bytes
        isWhole = bytes.checksum == checksum
    }

    /// With the checksum of these bytes.
    package init(id: SnapshotID, number: UInt64, bytes: [UInt8]) {
        self.id = id
        self.number = number
        checksum = bytes.checksum
        self.bytes = bytes
        isWhole = true
    }
}

/// The receiver's last word on an offer.
package struct SnapshotAnswer: Hashable, Sendable {
    package enum Result: UInt8, Hashable, Sendable, CaseIterable {
        /// All of it is here, whole, and about to be installed; or it was not needed.
        case received = 1
        /// Its bytes are not what the offer says: the sender should take another one.
        case damaged = 2
        /// The receiver's disk does not take it.
        case failed = 3
        /// Its rules are newer than the receiver's build.
        case unknownVersion = 4
        /// The offer does not come from whom the receiver follows.
        case notFollowed = 5
    }

    package var id: SnapshotID
    package var result: Result

    package init(id: SnapshotID, result: Result) {
        self.id = id
        self.result = result
    }
}

/// What a node says about itself when a connection is made, and a follower now and then.
package struct NodeStatus: Hashable, Sendable {
    /// The newest rules that its build knows.
    package var version: ClusterVersion
    package var applied: LogIndex
    /// It has nothing, and waits to be added to a cluster.
    package var isEmpty: Bool
    package var bodies: BodyReport

    package init(version: ClusterVersion, applied: LogIndex, isEmpty: Bool, bodies: BodyReport = .whole) {
        self.version = version
        self.applied = applied
        self.isEmpty = isEmpty
        self.bodies = bodies
    }
}

/// What a node lacks of the bodies that its state names.
package struct BodyReport: Hashable, Sendable {
    /// What entries up to this one name is considered.
    package var index: LogIndex
    /// Nil: it has not looked for all of them yet.
    package var missingCount: UInt64?
    package var missingByteCount: UInt64
    /// While some are missing: no entry up to this one names any of them.
    package var heldIndex: LogIndex

    package init(missingCount: UInt64?, missingByteCount: UInt64, index: LogIndex, heldIndex: LogIndex = .zero) {
        self.heldIndex = heldIndex
        self.index = index
        self.missingCount = missingCount
        self.missingByteCount = missingByteCount
    }

    /// Of a node that there can be no bodies for.
    package static let whole = BodyReport(missingCount: 0, missingByteCount: 0, index: LogIndex(.max))
    package static let unknown = BodyReport(missingCount: nil, missingByteCount: 0, index: .zero)

    package var isWhole: Bool { missingCount == 0 }

    /// Bodies that are lacking of those that entries up to that one name, and perhaps later ones; nil: it is not known.
    package func missingCount(upTo index: LogIndex) -> UInt64? { self.index >= index ? missingCount : nil }

    /// Under a stream of large writes, a distant node always lacks the newest bodies. They do not count here.
    package func holdsAll(upTo index: LogIndex) -> Bool { (isWhole ? self.index : heldIndex) >= index }
}

/// Why a node takes no notice of another one's messages.
package enum MessageRefusal: UInt8, Error, Hashable, Sendable, CaseIterable {
    case wrongCluster = 1
    /// The sender's id belongs to another disk.
    case wrongIncarnation = 2
    /// The message was for another disk under the receiver's id.
    case misaddressed = 3
    /// The sender was a member, and is none any more.
    case removed = 4
    /// The sender has acknowledged entries of the receiver's term that the receiver, who leads it, never had.
    case otherHistory = 5
}
