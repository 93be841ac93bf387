import MetadataState
package import Raft

/// The members' vitals, and which voters they show to be slow.
extension LocalNode {
    /// Nil: the member has sent none lately, or its connection was lost.
    package func vitals(of node: NodeID) -> Vitals? {
        if node == id { return ownVitals }
        guard let peer = peers[node], !peer.isLost, let (vitals, receivedAt) = peer.vitals else { return nil }
        return isRecent(receivedAt) ? vitals : nil
    }

    /// For how long the voter has been much slower than the others, without a break. Nil: it is not.
    package func slowMilliseconds(of node: NodeID) -> UInt64? { peers.slow.milliseconds(of: node, at: now) }

    private func isRecent(_ moment: ClockReading) -> Bool {
        now.milliseconds(since: moment) <= settings.unreachableMilliseconds
    }

    private var ownVitals: Vitals {
        let lag = core.leader == nil ? nil : peers.lag.milliseconds(behind: applied, at: now)
        let isCurrent = entriesBeforeReady == nil && (lagMilliseconds(of: id) ?? 0) <= settings.lagMillisecondsMax
        return Vitals(
            profile: ownProfile, start: start, timings: isRecent(peers.own.timedAt) ? peers.own.timings : NodeTimings(),
            lagMilliseconds: lag, isReady: isMember && core.leader != nil && !store.isWithheld && isCurrent)
    }

    mutating func take(_ vitals: Vitals, from sender: NodeID) { peers.took(vitals, from: sender, at: now) }

    mutating func reportVitals(to receivers: [NodeID]) {
        guard isMember else { return }
        let vitals = ownVitals
        for receiver in receivers where receiver != id && core.configuration.members.hasSorted(receiver) {
            send(.vitals(vitals), to: receiver)
        }
    }

    mutating func compareVoters() {
        var timings: [NodeID: NodeTimings] = [:]
        for voter in core.configuration.voters { timings[voter] = vitals(of: voter)?.timings }
        peers.slow.compare(timings, at: now)
    }
}
