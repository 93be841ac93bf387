import Raft

/// The log that a leader keeps for followers from the offer of a snapshot until they have caught up. Without it, a follower
/// would need the next snapshot as soon as it had installed this one.
struct LogHolds: Sendable {
    private struct Hold: Sendable {
        let node: NodeID
        /// The follower needs the entries after this one.
        var index: LogIndex
        var advancedAt: ClockReading
    }

    private var holds: [Hold] = []

    /// The entries after this one are held; nil if none are.
    var floor: LogIndex? { holds.lazy.map(\.index).min() }

    mutating func begin(for node: NodeID, after index: LogIndex, at now: ClockReading) {
        end(for: node)
        holds.append(Hold(node: node, index: index, advancedAt: now))
    }

    mutating func end(for node: NodeID) { holds.removeAll { $0.node == node } }

    /// The holds, and the snapshots that the core has asked for, which may not have been offered yet.
    func needs(of core: RaftCore) -> [(node: NodeID, index: LogIndex)] {
        var needs = holds.map { (node: $0.node, index: $0.index) }
        for peer in core.peers {
            if let index = peer.pendingSnapshot { needs.append((peer.node, index)) }
        }
        return needs
    }

    /// Moves each hold along with its follower, and ends it if the follower has caught up, stalled or left.
    ///
    /// - Returns: whether a hold has ended.
    mutating func advance(_ transfers: SnapshotTransfers, _ sizes: LogSizes, _ local: LocalNode) -> Bool {
        guard local.isLeader, !holds.isEmpty else { return false }
        let (policy, count) = (local.settings.snapshots, holds.count)
        holds = holds.compactMap { hold in
            guard let match = local.core.progress(of: hold.node)?.match else { return nil }
            let advanced = Hold(node: hold.node, index: max(hold.index, match), advancedAt: local.now)
            if transfers.transfer(to: hold.node) != nil { return advanced }
            if match >= hold.index, sizes.byteCount(behind: match) <= policy.keptByteCount { return nil }
            if match > hold.index { return advanced }
            return local.now.milliseconds(since: hold.advancedAt) < policy.resumeMilliseconds ? hold : nil
        }
        return holds.count < count
    }
}
