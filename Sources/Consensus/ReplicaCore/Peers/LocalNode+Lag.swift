import MetadataState
package import Raft

/// How far away and how far behind each member is, in time. No wall clock is involved.
extension LocalNode {
    /// Called at each tick of a member.
    mutating func watchPeers() {
        core.forgetSilentLeader()
        if isLeader {
            peers.lag.note(committed: core.commit, at: now)
        } else if let leader = core.leader, let peer = peers[leader], let status = peer.status, let heardAt = peer.heardAt,
            now.milliseconds(since: peer.statusAt) <= settings.unreachableMilliseconds
        {
            // Heartbeats name no more than this node has, so only a recent status shows how much it lacks.
            peers.lag.note(committed: max(core.commit, status.applied), at: heardAt)
        }
    }

    // MARK: Round trips

    /// The shortest of the last few, which leaves out time in queues. Nil: none was measured.
    package func roundTripMilliseconds(to node: NodeID) -> UInt64? { node == id ? 0 : peers[node]?.roundTrips.min() }

    mutating func measuredRoundTrip(to node: NodeID, since sentAt: ClockReading) {
        peers.took(roundTrip: now.milliseconds(since: sentAt), to: node)
        // A tick is 10 ms at most.
        let ticks = Int((roundTripMilliseconds(to: node) ?? 0) / 10)
        core.roundTripTicks[node] = ticks > 0 ? ticks : nil
    }

    // MARK: Lag

    /// The age of the oldest committed entry that the member lacks. It is a lower bound if the member was already behind when this
    /// node started. Nil: nothing is known.
    package func lagMilliseconds(of node: NodeID) -> UInt64? {
        if node == id { return peers.lag.millisecondsAtLeast(behind: applied, at: now) }
        let reported = vitals(of: node)?.lagMilliseconds
        if let match = core.progress(of: node)?.match, match > .zero {
            return max(peers.lag.millisecondsAtLeast(behind: match, at: now), reported ?? 0)
        }
        return reported ?? appliedIndex(of: node).map { peers.lag.millisecondsAtLeast(behind: $0, at: now) }
    }

    /// How far this node's log was behind when it last heard a leader. Nil: it has not been current since it started.
    package var lastKnownLagMilliseconds: UInt64? {
        peers.lag.notedAt.flatMap { peers.lag.milliseconds(behind: core.lastIndex, at: $0) }
    }

    /// The age of `lastKnownLagMilliseconds`: the time since this node led or heard a leader. Nil: it has not since it started.
    package func silenceMilliseconds(at now: ClockReading) -> UInt64? { peers.lag.notedAt.map { now.milliseconds(since: $0) } }

    /// On the leader: the member's log is so close in time that it could vote without holding writes up.
    package func keepsUp(_ node: NodeID) -> Bool {
        guard let progress = core.progress(of: node), progress.state == .replicate,
            let lag = peers.lag.milliseconds(behind: progress.match, at: now)
        else { return false }
        return lag <= settings.lagMillisecondsMax / 4
    }

    /// Whether all that the member lacks is known to be recent. Under load, a distant member always lacks many entries.
    func lacksOnlyRecentEntries(_ node: NodeID, at now: ClockReading) -> Bool {
        let lag: UInt64?
        if let index = node == id ? applied : core.progress(of: node)?.match {
            lag = peers.lag.milliseconds(behind: index, at: now)
        } else {
            lag = vitals(of: node)?.lagMilliseconds
        }
        return lag.map { $0 <= settings.lagMillisecondsMax } ?? false
    }
}
