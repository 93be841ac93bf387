package import Raft

/// Decides whether this node's applier is stalled, so that the node should neither lead nor keep its clients
/// (docs/reference/balance.md).
///
/// Time alone is no evidence, because an entry may be long or all nodes slow. Another voter must have finished the same
/// entries and be ready to take over. Consensus does not depend on the verdict.
package struct ApplyWatch: Sendable {
    /// Work of which the applier has reported nothing. The times are in milliseconds.
    private struct Wait: Sendable {
        /// The batch that is being applied ends here at the latest.
        let target: LogIndex
        var total: UInt64 = 0
        /// The part of it since another voter has reached the target.
        var overtaken: UInt64 = 0
    }

    private static var looksPerPatience: UInt64 { 30 }
    private static var patienceFactorMax: UInt64 { 20 }

    package private(set) var isStalled = false
    private let patience: UInt64
    private var lookedAt = ClockReading.zero
    private var applied = LogIndex.zero
    private var wait: Wait?
    /// While stalled: for how long no other voter has been both ready and ahead.
    private var aloneMilliseconds: UInt64 = 0

    /// - Parameter patience: in milliseconds.
    package init(patience: UInt64) { self.patience = patience }

    func isDue(at now: ClockReading) -> Bool { now.milliseconds(since: lookedAt) >= patience / Self.looksPerPatience }

    /// - Parameters:
    ///   - handed: the last entry that the applier has been given; nil: it has none to work on.
    ///   - isRestoring: the entry may replace the state, for which some nodes have to fetch a file and others do not.
    ///   - isBehind: whether this node lacks too much to be ready.
    ///   - othersApplied: the highest applied index among the voters that could take over; zero if there are none.
    package mutating func look(
        applied: LogIndex, handed: LogIndex?, isRestoring: Bool, isBehind: @autoclosure () -> Bool,
        othersApplied: @autoclosure () -> LogIndex, at now: ClockReading
    ) {
        // While the process was frozen or starved, its applier could not run either.
        let elapsed = min(now.milliseconds(since: lookedAt), 2 * patience / Self.looksPerPatience)
        let hasMoved = applied != self.applied
        (self.applied, lookedAt) = (applied, now)
        if isStalled {
            aloneMilliseconds = othersApplied() > applied ? 0 : aloneMilliseconds + elapsed
            // The others may be unable to elect a leader without this node's log.
            if aloneMilliseconds >= patience || (hasMoved || handed == nil) && !isBehind() { isStalled = false }
            return
        }
        // An arriving snapshot clears `handed`, but is installed only after the batch that this wait is for.
        guard !hasMoved, var current = wait, handed != nil || isBehind() else {
            wait = handed.map { Wait(target: $0) }
            return
        }
        current.total += elapsed
        current.overtaken = othersApplied() >= current.target ? current.overtaken + elapsed : 0
        wait = current
        // What took the others long may take twice as long here.
        let longest = patience * Self.patienceFactorMax
        let allowed = isRestoring ? longest : min(max(patience, current.total - current.overtaken), longest)
        if current.overtaken >= allowed { (isStalled, wait, aloneMilliseconds) = (true, nil, 0) }
    }
}
