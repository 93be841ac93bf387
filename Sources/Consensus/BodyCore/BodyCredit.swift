import BodyIdentity
import Raft
import ReplicaCore

/// What a sender has given to each peer and the peer has not written yet, and how much of that the peer allows.
///
/// Bytes count until the peer says that it holds them no more, even if their upload has given the peer up. Otherwise each new upload would
/// add to what waits on a slow link.
struct BodyCredit: Sendable {
    /// What one upload has sent to a peer.
    struct Debt: Sendable {
        let id: BodyID
        var sent: UInt64 = 0
        var accepted: UInt64 = 0
        var isComplete = false
        var isAbandoned = false
        /// When the peer last took something, or was given something after it had taken all.
        var movedAt: ClockReading
    }

    private struct Link: Sendable {
        var granted: UInt64
        var used: UInt64 = 0
        var debts: [BodyStream: Debt] = [:]
        /// When the peer last said that it makes progress.
        var progressedAt = ClockReading.zero
        /// Since when it alone has held uploads up, until it has caught up.
        var behindSince: ClockReading?

        var isAmple: Bool { used <= granted / 2 }
    }

    private let settings: BodyUploadSettings
    /// Only the peers that owe an answer.
    private var links: [NodeID: Link] = [:]

    init(_ settings: BodyUploadSettings) { self.settings = settings }

    var peers: [NodeID] { links.keys.sorted() }
    var usedByteCount: UInt64 { links.values.reduce(0) { $0 + $1.used } }

    func debts(of peer: NodeID) -> [(stream: BodyStream, debt: Debt)] {
        (links[peer]?.debts ?? [:]).map { ($0.key, $0.value) }.sorted { $0.stream < $1.stream }
    }

    /// The last batch may exceed the grant, so that small ones cannot starve a large one.
    func isLeft(with peer: NodeID) -> Bool { links[peer].map { $0.used < $0.granted } ?? true }

    /// Whether the way to the peer would soon be idle.
    func isAmple(with peer: NodeID) -> Bool { links[peer]?.isAmple ?? true }

    /// Whether uploads still wait for a peer that is out of credit, although a quorum could do without it.
    mutating func isPatient(with peer: NodeID, at now: ClockReading) -> Bool {
        let since = links[peer]?.behindSince ?? now
        links[peer]?.behindSince = since
        return now.milliseconds(since: since) < settings.patienceMilliseconds
    }

    mutating func spend(
        _ byteCount: UInt64, isLast: Bool, on stream: BodyStream, _ id: BodyID, to peer: NodeID, among peerCount: Int,
        at now: ClockReading
    ) {
        if links[peer] == nil {
            // Until the peer grants more, all other nodes may be sending to it too.
            links[peer] = Link(granted: min(settings.creditByteCount, settings.sharedCreditByteCount / UInt64(peerCount)))
        }
        var debt = links[peer]?.debts[stream] ?? Debt(id: id, movedAt: now)
        if debt.accepted == debt.sent { debt.movedAt = now }
        (debt.sent, debt.isComplete) = (debt.sent + byteCount, isLast)
        links[peer]?.debts[stream] = debt
        links[peer]?.used += byteCount
    }

    mutating func accepted(_ byteCount: UInt64, on stream: BodyStream, by peer: NodeID, at now: ClockReading) {
        guard var debt = links[peer]?.debts[stream], debt.accepted < byteCount, byteCount <= debt.sent else { return }
        release(byteCount - debt.accepted, of: peer)
        (debt.accepted, debt.movedAt) = (byteCount, now)
        links[peer]?.debts[stream] = debt
    }

    mutating func granted(_ byteCount: UInt64, by peer: NodeID, at now: ClockReading) {
        links[peer]?.granted = max(1, min(byteCount, settings.creditByteCount))
        links[peer]?.progressedAt = now
    }

    /// The peer is told to drop the stream, and has yet to answer.
    mutating func abandon(_ stream: BodyStream, with peer: NodeID, at now: ClockReading) {
        guard var debt = links[peer]?.debts[stream], !debt.isAbandoned else { return }
        if debt.accepted == debt.sent { debt.movedAt = now }
        debt.isAbandoned = true
        links[peer]?.debts[stream] = debt
    }

    /// The peer holds nothing of the stream any more, or will never say so.
    mutating func settle(_ stream: BodyStream, with peer: NodeID) {
        guard let debt = links[peer]?.debts.removeValue(forKey: stream) else { return }
        release(debt.sent - debt.accepted, of: peer)
        if links[peer]?.debts.isEmpty == true { links[peer] = nil }
    }

    /// The streams that have waited too long for the peer. Time in which it made progress with anything does not count.
    func stalledStreams(with peer: NodeID, at now: ClockReading) -> [BodyStream] {
        guard let link = links[peer] else { return [] }
        return link.debts.filter { _, debt in
            (debt.isComplete || debt.isAbandoned || debt.accepted < debt.sent)
                && now.milliseconds(since: max(debt.movedAt, link.progressedAt)) >= settings.stallMilliseconds
        }.keys.sorted()
    }

    private mutating func release(_ byteCount: UInt64, of peer: NodeID) {
        links[peer]?.used -= byteCount
        if isAmple(with: peer) { links[peer]?.behindSince = nil }
    }
}
