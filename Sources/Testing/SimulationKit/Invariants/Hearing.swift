import Raft
import ReplicaCore

/// What the network has delivered to a leader in its term, by that leader's clock. It knows nothing of the replica's own
/// bookkeeping, so each figure errs in the replica's favor.
struct Hearing {
    /// A gap that the autopilot must notice, even if its process is paused for a part of it.
    private static let gapMilliseconds: UInt64 = 1_400

    let since: ClockReading
    private var answers: [NodeID: (last: ClockReading, longestMilliseconds: UInt64)] = [:]
    private var messages: [NodeID: (first: ClockReading, last: ClockReading)] = [:]

    init(since: ClockReading) { self.since = since }

    // MARK: Answers to heartbeats

    mutating func answered(_ peer: NodeID, at now: ClockReading) { answers[peer] = (now, longestSilence(of: peer, at: now)) }

    func silence(of peer: NodeID, at now: ClockReading) -> UInt64 { now.milliseconds(since: answers[peer]?.last ?? since) }

    /// A node may come back between the decision and the proposal, so an earlier silence counts too.
    func longestSilence(of peer: NodeID, at now: ClockReading) -> UInt64 {
        max(answers[peer]?.longestMilliseconds ?? 0, silence(of: peer, at: now))
    }

    // MARK: Messages of any kind

    mutating func heard(_ peer: NodeID, at now: ClockReading) {
        let first = isAbsent(peer, at: now) ? now : messages[peer]?.first ?? since
        messages[peer] = (first, now)
    }

    func isAbsent(_ peer: NodeID, at now: ClockReading) -> Bool {
        now.milliseconds(since: messages[peer]?.last ?? since) > Self.gapMilliseconds
    }

    /// For how long the peer has been heard without a gap.
    func presence(of peer: NodeID, at now: ClockReading) -> UInt64 {
        isAbsent(peer, at: now) ? 0 : now.milliseconds(since: messages[peer]?.first ?? since)
    }
}
