/// How a core behaves. Ticks are the driver's: all times are multiples of one.
package struct RaftSettings: Sendable {
    /// A follower that hears nothing for this many ticks, and up to as many more at random, campaigns.
    package var electionTicks = 10
    package var heartbeatTicks = 1
    /// A pre-vote precedes each campaign, so that a node that cannot win does not disturb the others (thesis, 9.6).
    package var usesPreVote = true
    /// A leader that hears from no quorum for an election timeout steps down, and a node that hears from a leader refuses its
    /// vote (thesis, 6.2 and 4.2.3).
    package var checksQuorum = true
    /// Ticks after the loss of the connection to the leader until the first campaign, at random.
    package var fastCampaignTicks = 0...4
    /// Ticks from a campaign that was not decided to the next one, as long as there is no sign of a leader.
    package var fastRetryTicks = 5...15
    /// Among equals the higher one is elected.
    package var priority = 0
    /// What an entry counts for besides its payload wherever bytes of entries are limited: about what it takes in memory. Without
    /// that, small entries would pass every limit.
    package var entryOverheadByteCount = 64
    /// Bytes of entries in one append message; a single larger entry goes alone.
    package var messageByteCountMax = 1 << 20
    /// Append messages with entries on their way to one peer, and the bytes in them. What comes up meanwhile leaves together when
    /// there is room: a peer's disk takes one after the other anyway, so that more of them would only be smaller. Two, so that it
    /// has the next one when it is done with the last. A distant peer gets more (`adjustWindows`).
    package var inflightCountMax = 2
    package var inflightByteCountMax = 16 << 20
    /// Bytes of entries that a leader has appended and not seen committed; a single proposal may exceed it.
    package var uncommittedByteCountMax = 64 << 20
    /// Bytes of payload in one proposal.
    package var proposalByteCountMax = 8 << 20
    /// Bytes of entries handed to the applier at a time, and handed over without having been applied; a single larger entry goes
    /// alone.
    package var applyByteCountMax = 4 << 20
    package var unappliedByteCountMax = 16 << 20
    /// Bytes of the newest entries that stay in memory while a peer or the applier still needs the oldest of them. Entries that are not
    /// durable or not committed count, but stay beyond it.
    package var cacheByteCountMax = 32 << 20
    /// The same while nobody needs the oldest: a new leader serves a follower that is a moment behind from these. It is a share of the
    /// other limit so that the simulator's small caches have both.
    var spareCacheByteCountMax: Int { cacheByteCountMax / 32 }
    /// Rounds of reads that a leader has under way; further reads wait and share the next one.
    package var readRoundCountMax = 64
    /// What a leader does when a change takes its vote away. The product hands over; scripts for other cores expect the others.
    package enum Departure: Sendable {
        /// It takes no more proposals once the change is in its log, and asks a voter to campaign when it steps down.
        case handsOver
        case stepsDown
        /// It leads on until it is stopped.
        case leadsOn
    }
    package var departure = Departure.handsOver
    /// A leader ends a transition by itself as soon as it is in force; otherwise when it is told to (`RaftCore.leaveJoint`).
    package var leavesJointAtOnce = true
    /// Whether candidates are told what is committed, so that a demoted node with the longest log cannot block an election.
    package var reportsCommits = false

    package init() {}

    package func byteCount(of entry: Entry) -> Int { entry.payload.count + entryOverheadByteCount }

    package func byteCount(of entries: some Sequence<Entry>) -> Int { entries.reduce(0) { $0 + byteCount(of: $1) } }

    /// As many as fit, at least one if there is one.
    func prefix(of entries: [Entry], byteCountMax: Int) -> [Entry] {
        var total = 0
        let end = entries.indices.first { position in
            total += byteCount(of: entries[position])
            return position > 0 && total > byteCountMax
        }
        return end.map { Array(entries[..<$0]) } ?? entries
    }
}
