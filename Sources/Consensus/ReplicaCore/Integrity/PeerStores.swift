import Raft

/// What the other members have lately said about their stores, and whose running digests differ from this node's.
struct PeerStores: Sendable {
    struct Peer: Sendable {
        let node: NodeID
        var report: StoreReport
        var heardAt: ClockReading
        /// The first entry at which its digest was seen to differ from this node's; nil: none was, or a later one was equal.
        var differsSince: LogIndex?
    }

    private(set) var all: [Peer] = []
    /// Members whose last word was that their store is damaged, however long ago: silence does not repair it.
    private(set) var damaged: [NodeID] = []

    subscript(node: NodeID) -> StoreReport? { all.first { $0.node == node }?.report }

    mutating func take(_ report: StoreReport, from node: NodeID, at now: ClockReading) {
        damaged.removeAll { $0 == node }
        if report.isDamaged { damaged.append(node) }
        guard let place = all.firstIndex(where: { $0.node == node }) else {
            return all.append(Peer(node: node, report: report, heardAt: now))
        }
        // What it said before may have been about a store that has been replaced.
        if report.mark == nil || report.damagedAt != all[place].report.damagedAt { all[place].differsSince = nil }
        (all[place].report, all[place].heardAt) = (report, now)
    }

    /// Forgets those who have fallen silent, and compares the digests of the others.
    mutating func update(comparingWith digests: DigestMarks, _ local: LocalNode) {
        all.removeAll { local.now.milliseconds(since: $0.heardAt) > local.settings.unreachableMilliseconds }
        for place in all.indices {
            guard let mark = all[place].report.mark, let own = digests[mark.index] else { continue }
            let since = all[place].differsSince ?? mark.index
            if own != mark.digest {
                all[place].differsSince = since
            } else if mark.index >= since {
                all[place].differsSince = nil
            }
        }
    }

    mutating func forgetDifferences() {
        for place in all.indices { all[place].differsSince = nil }
    }

    /// The entry at which a majority of the voters share a digest that is not this node's, although their stores and this one have
    /// passed a check since the difference arose.
    func outvoting(_ digests: DigestMarks, soundAt: LogIndex, _ local: LocalNode) -> LogIndex? {
        guard all.contains(where: { $0.differsSince != nil }) else { return nil }
        let voters = local.core.configuration.voters
        let marks = all.compactMap { peer -> DigestMark? in
            guard voters.contains(peer.node), !peer.report.isDamaged, let since = peer.differsSince,
                min(soundAt, peer.report.soundAt) >= since, let mark = peer.report.mark,
                let own = digests[mark.index], own != mark.digest
            else { return nil }
            return mark
        }
        return marks.first { mark in 2 * marks.count { $0 == mark } > voters.count }?.index
    }
}
