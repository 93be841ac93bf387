import Raft

/// The furthest that a new node has come with its snapshot and the log. Only getting further counts as progress, so a node that
/// keeps starting over, or that is slower than the writes, eventually runs out of time.
struct NewcomerProgress: Sendable {
    private var transferProgress = 0.0
    private var gap = Int.max

    /// - Returns: whether the operation waits for a new node that has come further than before.
    mutating func advance(_ operation: MembershipOperation?, _ transfers: SnapshotTransfers, _ local: LocalNode) -> Bool {
        guard case .catchingUp? = operation?.step, let node = operation?.newcomer?.node else {
            self = NewcomerProgress()
            return false
        }
        let before = (transferProgress, gap)
        if let transfer = transfers.transfer(to: node) {
            transferProgress = max(transferProgress, transfer.requestedShare + (transfer.unpackingShare(local) ?? 0))
        }
        if let match = local.core.progress(of: node)?.match, match > .zero { gap = min(gap, local.core.lastIndex - match) }
        return (transferProgress, gap) != before
    }
}
