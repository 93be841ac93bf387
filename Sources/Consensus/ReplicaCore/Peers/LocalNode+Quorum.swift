import Raft

/// The evidence for `QuorumWatch`. It comes from messages that members exchange anyway.
extension LocalNode {
    mutating func watchQuorum() {
        guard let silence = settings.quorumSilenceMilliseconds, peers.quorum.isDue(silence: silence, at: now) else { return }
        peers.forgetQuestionsToUnheard(silence: silence, at: now)
        let found = reach(silence: silence)
        peers.quorum.look(found, silence: silence, at: now)
    }

    @inline(never)
    private func reach(silence: UInt64) -> QuorumWatch.Reach {
        if followsActiveLeader(silence: silence) { return .leader }
        let configuration = core.configuration
        let voters = configuration.members.filter { configuration.hasVoter($0) && ($0 == id || answers($0, silence: silence)) }
        guard !voters.isEmpty, configuration.isQuorum(holders: voters) else { return .minority }
        if isLeader { return .leader }
        return voters.contains { hasLeader($0) == true } ? .followersOnly : .electorate
    }

    /// A follower normally forgets its leader by campaigning, which a stalled disk prevents. If it still reported that leader,
    /// the others would conclude that only they cannot reach it.
    @inline(never)
    func hasStaleLeader() -> Bool {
        guard let silence = settings.quorumSilenceMilliseconds else { return false }
        return !followsActiveLeader(silence: silence)
    }

    private func followsActiveLeader(silence: UInt64) -> Bool {
        guard let leader = core.leader, leader != id else { return false }
        return answers(leader, silence: silence) && hasLeader(leader) != false
    }

    /// A lost connection does not count, because it is usually back in a moment.
    private func answers(_ node: NodeID, silence: UInt64) -> Bool {
        guard let peer = peers[node], let heardAt = peer.heardAt, now.milliseconds(since: heardAt) < silence else {
            return false
        }
        // A link may fail in one direction, up to one status period before the first unanswered question.
        return peer.askedSince.map { now.milliseconds(since: $0) + settings.statusMilliseconds < silence } ?? true
    }

    /// By its own report, which a leader also sends as soon as it steps down. Nil: there is no recent one.
    private func hasLeader(_ node: NodeID) -> Bool? {
        report(of: node, at: now).map { report in
            !report.findings.contains { $0.node == node && $0.problems.contains(.noLeader) }
        }
    }
}
