/// How elections and the append window adapt to members that are far away.
extension RaftCore {
    // MARK: Elections

    private var voterRoundTripTicks: Int {
        let longest = (configuration.voters + configuration.outgoingVoters).map { roundTripTicks[$0] ?? 0 }.max() ?? 0
        return min(longest, settings.electionTicks)
    }

    /// Candidates split the vote unless they start further apart than a message takes between them.
    mutating func campaignSpreadTicks() -> Int {
        let roundTrip = voterRoundTripTicks
        return roundTrip == 0 ? 0 : random.next(in: 0...(2 * roundTrip))
    }

    /// A campaign needs two round trips, one for the pre-vote and one for the vote. One undecided vote is usually a split. More of
    /// them suggest a delay that was not measured, such as a slow disk, so the wait doubles up to three times.
    mutating func campaignRetryTicks() -> Int {
        let doublings = min(max(undecidedCampaignCount - 1, 0), 3)
        let wait = random.next(in: settings.fastRetryTicks) << doublings
        let spread = campaignSpreadTicks()
        return wait + 2 * voterRoundTripTicks + spread
    }

    // MARK: Appends

    /// Reopens a distant peer's window at each tick, for as long as a round trip takes. A window that was simply larger would be
    /// spent in one burst of tiny messages, and the entries after it would again wait for a whole round trip.
    mutating func adjustWindows() {
        for position in peers.indices {
            let limit = min(2 * (roundTripTicks[peers[position].node] ?? 0), Inflights.travellingCountMax)
            let count = min(peers[position].inflights.count, limit)
            guard count != peers[position].inflights.travellingCount else { continue }
            peers[position].inflights.travellingCount = count
            guard peers[position].state == .replicate, !peers[position].inflights.isFull(settings) else { continue }
            peers[position].awaitsProbe = false
            leadership.hasUnsentAppends = true
        }
    }

    /// From here on, a tick adds at most a quarter to the round trip.
    private static var remoteRoundTripTicksMin: Int { 4 }

    mutating func flushPacedAppends() {
        for position in peers.indices where peers[position].isLearner {
            if peers[position].isPaced { flushAppends(to: position) }
            let roundTrip = roundTripTicks[peers[position].node] ?? 0
            peers[position].isRemote = roundTrip >= Self.remoteRoundTripTicksMin
        }
    }
}
