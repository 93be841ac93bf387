/// What a node is, with what only such a node has: a change of the role replaces it.
enum RoleState: Sendable {
    /// Without a leader until it hears one.
    case follower(leader: NodeID?)
    case candidate(isPreVote: Bool, votes: [NodeID: Bool] = [:])
    case leader(Leadership)

    /// - Precondition: this node leads.
    var leadership: Leadership {
        get {
            guard case .leader(let leadership) = self else { preconditionFailure("this node does not lead") }
            return leadership
        }
        _modify {
            // It is taken out meanwhile: its arrays have one owner then, and are not copied.
            guard case .leader(var leadership) = consume self else { preconditionFailure("this node does not lead") }
            self = .follower(leader: nil)
            defer { self = .leader(leadership) }
            yield &leadership
        }
    }
}

/// What a node knows and waits for while it leads.
struct Leadership: Sendable {
    /// The members, by id; this node among them if it is one.
    var peers: [Progress]
    var heartbeatElapsed = 0
    var transferTarget: NodeID?
    /// What the target had at the last look, and how often its time was extended.
    var transferProgress = (match: LogIndex.zero, extensionCount: 0)
    /// No membership change is proposed before this one is applied.
    var pendingChangeIndex: LogIndex
    /// A change in the log, up to this index, takes this leader's vote away.
    var leavingIndex: LogIndex?
    /// Of the entries that were appended and are not committed.
    var uncommittedByteCount = 0
    /// Entries or a commit index wait to be sent, together with all else that comes up until `takeReady`.
    var hasUnsentAppends = false
    var reads = ReadRounds()

    init(of node: NodeID, _ configuration: Configuration, _ log: ReplicaLog) {
        peers = configuration.members.map { member in
            Progress(member, isLearner: configuration.learners.hasSorted(member), next: log.lastIndex.next)
        }
        // There may be a change among the entries that are not applied; not looking for it costs a little patience.
        pendingChangeIndex = log.lastIndex
        guard let own = peers.position(of: node) else { return }
        peers[own].match = log.durable
        peers[own].becomeReplicate()
        peers[own].isActive = true
    }

    mutating func appended(byteCount: Int) {
        uncommittedByteCount += byteCount
        hasUnsentAppends = true
    }

    /// Makes the peers those of the configuration; what is known of those that stay is kept.
    mutating func adopt(_ configuration: Configuration, lastIndex: LogIndex) {
        let known = peers
        peers = configuration.members.map { node in
            let isLearner = configuration.learners.hasSorted(node)
            if var peer = known.first(where: { $0.node == node }) {
                peer.isLearner = isLearner
                return peer
            }
            // A new member counts as active: it may need a snapshot, which only active ones get. It is given the last entry
            // first, so that there is something to send at once.
            var peer = Progress(node, isLearner: isLearner, next: max(lastIndex, LogIndex(1)))
            peer.isActive = true
            return peer
        }
    }
}
