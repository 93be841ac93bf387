/// What must always hold. The numbers are those of docs/internals/simulation.md.
package enum Invariant: Int, Hashable, Sendable, CaseIterable {
    case oneLeaderPerTerm = 1
    case oneVotePerTerm = 2
    case hardStateMonotonic = 3
    case leaderAppendOnly = 4
    case logMatching = 5
    case leaderCompleteness = 6
    case committedByDurableQuorum = 7
    case committedNeverChanges = 8
    case equalStates = 9
    case orderedPositions = 10
    case appliedInOrderOnce = 11
    case promisesAfterSync = 12
    case durableImageConsistent = 13
    case configurationsOverlap = 14
    case snapshotsNeverGoBack = 15
    case acknowledgedWritesStay = 16
    case linearizable = 17
    case oneEffectPerOperation = 18
    case refusedNeverAppears = 19
    case readsFreshEnough = 20
    case damageIsNotTruncation = 21
    case limitsHold = 22
    case convergesWhenHealed = 23
    case leaderStaysInOffice = 24
    case stallsHarmNobody = 25
    /// A part of the product stopped itself: a precondition that is checked before it would trap, or a typed error without a cause.
    case noInternalError = 26
    case referencedByDurableQuorum = 27
    case referencedBodiesStay = 28
    case abandonedBodiesStayUnreferenced = 29
    case bodiesAreAsReferenced = 30
    case restoresArePrepared = 31
    case restoredFilesStay = 32
    case digestsAreComparable = 33
    case transactionsAreWhole = 34
    case equalChanges = 35
    case membersKnowVersion = 36
    case timeIsBounded = 37
    case locksHold = 38
    case onlyExpiredIsDeleted = 39
    case expiriesCountOnce = 40
    case nothingExpiredStays = 41
    case quotasHold = 42
    case leasesLast = 43
    case deadLeasesEnd = 44
    case leasedObjectsGoTogether = 45
    case revisionsGrow = 46
    case tokensFence = 47
    case releasedBodiesArrive = 48
    case requestsApplyOnce = 49
    case namedCopiesAreWhole = 50
    case recordsPrecedeKeys = 51
    case movesLoseNothing = 52
    case onlyNamedKeysStay = 53
    case switchesLoseNothing = 54
    case promotionsKeepWrites = 55
    case lossesAreReported = 56
    case supersededNodesStop = 57
    case slowLeadersMoveOnce = 58
    case sharesAreKept = 59
    case votersNeverFall = 60
    case shortOutagesChangeNothing = 61
    case planIsReached = 62
    case tokensLimitJoining = 63
    case readableContentStays = 64
    case countersMatchRecount = 65
    case tenantsStayApart = 66
    case majorityMakesProgress = 67
    case copiesKeepBodies = 68

    package var title: String {
        switch self {
        case .oneLeaderPerTerm: "at most one leader per term"
        case .oneVotePerTerm: "one vote per term and incarnation, across restarts"
        case .hardStateMonotonic: "the term and the commit index never fall, and the vote changes only with the term"
        case .leaderAppendOnly: "a leader never removes or overwrites its own entries"
        case .logMatching: "same index and term: same entry and same prefix"
        case .leaderCompleteness: "every committed entry is in the log of every later leader"
        case .committedByDurableQuorum: "what is committed is on the synchronized disks of a quorum"
        case .committedNeverChanges: "what is committed at an index never changes"
        case .equalStates: "equal states at equal applied indexes"
        case .orderedPositions: "compacted ≤ snapshot ≤ applied ≤ commit ≤ last"
        case .appliedInOrderOnce:
            "entries are applied in order, without gaps, once, and only when they are durable on this node"
        case .promisesAfterSync: "no vote or acknowledgement is sent before it is durable"
        case .durableImageConsistent: "the durable hard state fits the durable log"
        case .configurationsOverlap: "one change of members at a time, and its quorums overlap"
        case .snapshotsNeverGoBack: "a snapshot never moves commit or applied backwards"
        case .acknowledgedWritesStay: "every acknowledged strong write took effect, with the outcome that was reported"
        case .linearizable: "strong operations are linearizable"
        case .oneEffectPerOperation: "an operation has at most one effect and one reply"
        case .refusedNeverAppears: "a refused proposal never appears"
        case .readsFreshEnough: "reads are as fresh as they promise"
        case .damageIsNotTruncation: "what was durable is there after a restart, or the restart is refused"
        case .limitsHold: "no queue, window or cache exceeds its limit"
        case .convergesWhenHealed: "a healed cluster converges, and everything that waits ends"
        case .leaderStaysInOffice: "a connected quorum keeps its leader"
        case .stallsHarmNobody:
            "a leader with a stalled disk or applier loses leadership; a slow follower slows no other node, and catches up"
        case .noInternalError: "no node stops without a cause"
        case .referencedByDurableQuorum: "a body is on the disks of a quorum when the state begins to refer to it"
        case .referencedBodiesStay: "a referenced body is never deleted, and survives the loss of any minority"
        case .abandonedBodiesStayUnreferenced: "an abandoned body is never referenced"
        case .bodiesAreAsReferenced: "a healed node has every referenced body, whole, and no orphans"
        case .restoresArePrepared: "a restore takes effect only while its preparation lasts, and with its file on a quorum"
        case .restoredFilesStay: "a replica that has to restore a file finds it at some member"
        case .digestsAreComparable:
            "states can be compared: a replica that has applied an entry that marks a digest knows the digest there"
        case .transactionsAreWhole: "a transaction takes effect as a whole or not at all"
        case .equalChanges: "the change feeds of all replicas are equal, and have no gaps"
        case .membersKnowVersion: "the build of every member knows the cluster version"
        case .timeIsBounded: "wrong clocks that are no majority never move earliest ahead of the right ones, or latest behind"
        case .locksHold: "a locked version is never removed, and its lock is never weakened"
        case .onlyExpiredIsDeleted: "lifecycle deletes only what the current rules allow"
        case .expiriesCountOnce: "the lifecycle totals count each deletion once"
        case .nothingExpiredStays: "a healed cluster deletes all that has expired, and renews its time mark"
        case .quotasHold: "no write takes usage above a quota, and the recorded usage is exact"
        case .leasesLast: "a lease lasts for its time to live after each acknowledged keep-alive was sent"
        case .deadLeasesEnd: "a lease without keep-alives ends, however often the leader changes"
        case .leasedObjectsGoTogether: "the entry that ends a lease deletes all of its objects, and no others"
        case .revisionsGrow: "each change gives an object a revision above all earlier ones"
        case .tokensFence: "holders of a lock have different tokens, and guarded writes come in their order"
        case .releasedBodiesArrive: "every released body is delivered, and none while it is referenced"
        case .requestsApplyOnce: "a retried request takes effect at most once, and not at all if it was refused"
        case .namedCopiesAreWhole: "every copy that a member's state or an accepted claim names is whole"
        case .recordsPrecedeKeys: "a copy's record is committed before any of its keys is put"
        case .movesLoseNothing: "a body that moves back is on a quorum before its copy is released, and stays there"
        case .onlyNamedKeysStay: "a healed cluster finishes its moves, and without claims keeps only the segments that it names"
        case .switchesLoseNothing: "a switch leaves all votes in the new site, and all committed entries on a quorum there"
        case .promotionsKeepWrites:
            "a promotion keeps what a survivor knew as committed, and all writes if survivors meet every quorum"
        case .lossesAreReported: "every object that a promotion leaves unreadable is reported"
        case .supersededNodesStop: "the cluster that the operator chose last stops all others, and none stops it"
        case .slowLeadersMoveOnce: "equally slow nodes cause no transfer, and one slow leader exactly one"
        case .sharesAreKept: "a tenant within its share is never delayed or refused by the gate"
        case .votersNeverFall: "no step lowers the number of voters, or gives a vote to a dead node"
        case .shortOutagesChangeNothing: "the autopilot waits for as long as its plan, a pause or a wider outage demands"
        case .planIsReached: "with one dead voter and a healthy spare, the plan is reached"
        case .tokensLimitJoining: "a disk joins once, and only as a valid token allows; a reader never votes"
        case .readableContentStays: "neither a rename nor lifecycle gives up readable content for a lost body"
        case .countersMatchRecount: "the counters of each account and user equal a recount of their records"
        case .tenantsStayApart: "no allowance refuses a removal, and only its own scope outdates an access decision"
        case .majorityMakesProgress: "a healthy majority serves, keeps the leases of living holders and ends the others"
        case .copiesKeepBodies: "a copy has its source's bodies, and no shared body is released or moved under another object"
        }
    }
}

/// An invariant that did not hold.
package struct InvariantViolation: Error, Hashable, Sendable, CustomStringConvertible {
    package var invariant: Invariant
    package var message: String

    package init(_ invariant: Invariant, _ message: String) {
        self.invariant = invariant
        self.message = message
    }

    package var description: String { "invariant \(invariant.rawValue) (\(invariant.title)): \(message)" }
}

/// Ends the run unless the invariant holds. The message is only built if it does not.
func ensure(_ invariant: Invariant, _ holds: Bool, _ message: @autoclosure () -> String) throws(InvariantViolation) {
    guard holds else { throw InvariantViolation(invariant, message()) }
}
