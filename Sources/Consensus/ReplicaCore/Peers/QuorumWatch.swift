/// Decides whether a node is cut off from the quorum, so that its clients should go elsewhere instead of waiting
/// (docs/reference/balance.md). A missing leader is no such evidence, because every election begins that way.
///
/// Consensus does not depend on the verdict. A wrong one only ends requests early.
package struct QuorumWatch: Sendable {
    /// Who answers this node.
    package enum Reach: Sendable {
        /// Its leader does. If it leads itself, a majority does.
        case leader
        /// A majority of the voters, which can elect a leader.
        case electorate
        /// A majority, but not the leader that some of them follow.
        case followersOnly
        case minority
    }

    /// The members of a cluster seldom start at the same moment.
    private static var startMilliseconds: UInt64 { 10_000 }

    package private(set) var isLost = false
    private var hasHadLeader = false
    private var lookedAt: ClockReading?
    /// Since when the process has been running without a pause.
    private var awakeSince = ClockReading.zero
    private var bypassedSince: ClockReading?

    package init() {}

    /// The return of the quorum must be seen at once, but its loss takes a whole `silence` anyway.
    func isDue(silence: UInt64, at now: ClockReading) -> Bool {
        guard !isLost, let lookedAt else { return true }
        return now.milliseconds(since: lookedAt) >= silence / 25
    }

    /// - Parameter silence: `ReplicaSettings.quorumSilenceMilliseconds`.
    package mutating func look(_ reach: Reach, silence: UInt64, at now: ClockReading) {
        // A process that was frozen or starved has not been listening.
        if lookedAt.map({ now.milliseconds(since: $0) > silence / 5 }) ?? true { awakeSince = now }
        lookedAt = now
        let hasListened = now.milliseconds(since: awakeSince) >= max(silence, hasHadLeader ? 0 : Self.startMilliseconds)
        bypassedSince = reach == .followersOnly ? bypassedSince ?? now : nil
        switch reach {
        case .leader: (isLost, hasHadLeader) = (false, true)
        case .electorate: isLost = false
        // The others may not have noticed yet that their leader is gone, or it may be about to reconnect.
        case .followersOnly: isLost = (isLost || hasListened) && now.milliseconds(since: bypassedSince ?? now) >= silence
        case .minority: isLost = isLost || hasListened
        }
    }
}
