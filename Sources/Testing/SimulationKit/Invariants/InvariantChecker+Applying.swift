import MetadataState
import Raft
import ReplicaCore

extension InvariantChecker {
    /// Committed entries go to a node's state machine.
    mutating func applying(_ entries: [Entry], on node: NodeID, settings: RaftSettings) throws(InvariantViolation) {
        let view = view(node)
        guard let last = entries.last else { return }
        for entry in entries {
            try tally.ensure(
                .appliedInOrderOnce, entry.index == view.handedToApply.next,
                "node \(node) applies \(entry.index) behind \(view.handedToApply)")
            view.handedToApply = entry.index
            guard let committedEntry = committed.image.entry(at: entry.index), committedEntry.term == entry.term,
                committedEntry.payload == entry.payload
            else {
                throw InvariantViolation(
                    .committedNeverChanges,
                    "node \(node) applies entry \(entry.index) of term \(entry.term), which is not committed so")
            }
        }
        guard view.durable.digest(at: last.index) == committed.digest(at: last.index) || last.index < view.durable.base else {
            throw InvariantViolation(
                .appliedInOrderOnce, "node \(node) applies \(last.index) while its disk ends at \(view.durable.last)")
        }
        let byteCount = settings.byteCount(of: entries)
        let waiting = view.unappliedEntries.reduce(0) { $0 + $1.byteCount }
        // One by one: a restore is applied alone, and what came with it later.
        for entry in entries { view.unappliedEntries.append((entry.index, settings.byteCount(of: entry))) }
        let largest = entries.reduce(0) { max($0, settings.byteCount(of: $1)) }
        try ensure(
            .limitsHold, byteCount + waiting <= settings.unappliedByteCountMax + largest,
            "the applier of node \(node) has \(byteCount + waiting) bytes, at most \(settings.unappliedByteCountMax) may be")
    }

    /// A node's state machine contains all up to that index.
    func applied(_ index: LogIndex, digest: StateDigest, on node: NodeID) throws(InvariantViolation) {
        guard let expected = reference.digest(at: index) else {
            throw InvariantViolation(.equalStates, "node \(node) has applied \(index), which is not committed")
        }
        try tally.ensure(.equalStates, digest == expected, "node \(node) has another state at \(index) than the log leads to")
    }

    // MARK: Comparing states

    /// Fewer entries ago than a replica remembers marks.
    private static let rememberedCountMin = 32

    /// A node says what the digest of its state was at an entry that marks one.
    func telling(_ digest: StateDigest?, at index: LogIndex, by node: NodeID) throws(InvariantViolation) {
        tally.count(.digestsAreComparable)
        if let digest { return try applied(index, digest: digest, on: node) }
        let view = view(node)
        try ensure(
            .digestsAreComparable, index <= view.stateBase || view.applied - index >= Self.rememberedCountMin,
            "node \(node) has applied \(index) on its way from \(view.stateBase) to \(view.applied), and does not know the digest"
        )
    }

    /// A leader has compared the states of all members.
    func compared(_ comparison: DigestComparison, by leader: NodeID) throws(InvariantViolation) {
        for row in comparison.rows where row.digest != nil || row.node == leader {
            try telling(row.digest, at: comparison.index, by: row.node)
        }
        try ensure(.equalStates, comparison.agrees, "node \(leader) finds different states at \(comparison.index)")
    }
}
