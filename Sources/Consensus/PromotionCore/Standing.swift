package import Raft
package import ReplicaCore

/// The last entry of a log. Of two logs, the one with the greater end has every committed entry of the other (Raft, section 5.4.1).
package struct LogEnd: Hashable, Comparable, Sendable {
    package var term: Term
    package var index: LogIndex

    package init(term: Term, index: LogIndex) { (self.term, self.index) = (term, index) }

    package static func < (first: LogEnd, second: LogEnd) -> Bool { (first.term, first.index) < (second.term, second.index) }
}

/// The fact that one cluster was promoted from another. It is the founder's decision, and later the notice to the old nodes.
package struct Succession: Hashable, Sendable {
    package var predecessor: ClusterID
    package var successor: ClusterID
    /// The last entry that the successor has kept.
    package var fork: LogEnd
    /// What the founder knew to be committed. The old cluster may have replaced the entries between this one and the fork.
    package var committed: LogIndex
    package var founder: NodeID
    /// The first members of the successor, sorted by node.
    package var survivors: [Member]
    /// Zero if a release before 1.0.0 has made the decision.
    package var epoch = Epoch.zero

    package init(
        predecessor: ClusterID, successor: ClusterID, fork: LogEnd, committed: LogIndex, founder: NodeID, survivors: [Member]
    ) {
        (self.predecessor, self.successor, self.fork) = (predecessor, successor, fork)
        (self.committed, self.founder, self.survivors) = (committed, founder, survivors)
    }

    /// Whether a command that names these nodes continues this promotion. It needs only the founder and one other survivor.
    func isContinued(by nodes: [NodeID]) -> Bool {
        nodes.contains(founder) && nodes.count >= min(2, survivors.count) && nodes.allSatisfy { survivors.member($0) != nil }
    }

    /// A sole founder serves without a further command. If it starts much later than it decided, the operator may have gone back
    /// to the old cluster, and must be asked again.
    package func hasLapsed(at milliseconds: UInt64) -> Bool {
        let lifetime: UInt64 = 600_000
        return survivors.count == 1 && epoch > .zero && milliseconds > lifetime && milliseconds - lifetime > epoch.milliseconds
    }

    /// The entry up to which a log of the predecessor is certain to agree with what the successor has kept.
    package func lastSharedIndex(with log: StoredLog) -> LogIndex {
        // Two logs that have entries of one term are equal up to the earlier of those entries.
        let nearest = min(max(fork.index, log.baseIndex), log.lastIndex)
        return min(log.term(at: nearest) == fork.term ? fork.index : committed, log.lastIndex)
    }
}

/// How far a node has come in a promotion. Each change is durable before the node acts on it or reports it.
///
/// ```
///   ordinary ──► frozen ─┬─► founding ──────────────► ordinary, in the new cluster
///      │           ▲     └─► following ─┬───────────► ordinary, once it has the new state
///      │           └──── returning ◄────┘ the founder died first
///      └─► superseded ── rejoin ─► following
/// ```
///
/// `reinstate` makes a frozen or superseded node ordinary again. A superseded one also resumes if it hears that the operator has
/// chosen its cluster on another node.
package enum Standing: Hashable, Sendable {
    case ordinary
    /// It takes no part in its cluster, so its log stays as it is.
    case frozen(survivors: [Member], end: LogEnd)
    case founding(Succession)
    /// It sets its metadata aside, and gets that of the successor.
    case following(Departure)
    /// It takes its old metadata back, and is then frozen with these survivors.
    case returning(Departure, survivors: [Member])
    case superseded(by: ClusterID)

    package struct Departure: Hashable, Sendable {
        package var succession: Succession
        /// Of the log that is set aside. Nil after `rejoin`: that log must never be used again.
        package var end: LogEnd?
        /// The node's start count, which makes the name of the folders that it sets aside unique.
        package var start: UInt64

        package init(_ succession: Succession, end: LogEnd?, start: UInt64) {
            (self.succession, self.end, self.start) = (succession, end, start)
        }
    }

    /// The nodes that it expects to go on with.
    package var survivors: [Member] {
        switch self {
        case .ordinary, .superseded: []
        case .frozen(let survivors, _), .returning(_, let survivors): survivors
        case .founding(let succession): succession.survivors
        case .following(let departure): departure.succession.survivors
        }
    }

    /// Why a replica of that cluster must not run; nil: it may.
    package func stopReason(in cluster: ClusterID?) -> StopReason? {
        switch self {
        case .ordinary: nil
        case .frozen: .frozen
        case .founding, .returning: .reopening
        case .following(let departure): departure.succession.successor == cluster ? nil : .reopening
        case .superseded(let successor): .superseded(successor)
        }
    }

    /// A frozen node may only drop survivors.
    func mayFreeze(with nodes: [NodeID], in cluster: ClusterID?) -> Bool {
        guard case .frozen(let survivors, _) = self else { return stopReason(in: cluster) == nil }
        return nodes.allSatisfy { survivors.member($0) != nil }
    }

    /// What a node of `cluster` becomes when it gets the notice; nil: it stays as it is.
    func reaction(to notice: Succession, as own: NodeIdentity, in cluster: ClusterID?, start: UInt64) -> Standing? {
        guard notice.predecessor == cluster else { return nil }
        guard case .frozen(let survivors, let end) = self else {
            return stopReason(in: cluster) == nil ? .superseded(by: notice.successor) : nil
        }
        if notice.survivors.contains(where: { $0.identity == own }) {
            return .following(Departure(notice, end: end, start: start))
        }
        // Its own promotion has gone on without it. One of another site has no say here.
        let wasDropped = notice.survivors.contains { survivors.member($0.node) != nil }
        return wasDropped ? .superseded(by: notice.successor) : nil
    }
}
