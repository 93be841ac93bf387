package import Raft

/// How far the indexes of the state are ahead of those of the log.
///
/// Version ids, upload ids, feed positions and the indexes that clients see are indexes of the state, and must ascend. A restored
/// state may come from a longer log than this one, which cannot skip entries. The state then keeps counting from its own index.
///
/// ```
///   log     41 ── 42 (replace) ── 43
///   state   41 ── 42 + distance ── 43 + distance
/// ```
package struct IndexShift: Hashable, Sendable {
    /// Left free above a restored state, for the indexes that its cluster gave out after the backup.
    package static let gap: UInt64 = 1 << 32
    /// No cluster gets further, even by promotions. Sums of such indexes cannot overflow.
    package static let restoredIndexMax: UInt64 = 1 << 60

    /// The entry that has last increased the distance.
    package private(set) var start = LogIndex.zero
    package private(set) var distance: UInt64 = 0

    package init() {}

    init(start: LogIndex, distance: UInt64) { (self.start, self.distance) = (start, distance) }

    /// The index of the state at an entry that restores a state with the index `saved`, where it would otherwise be `next`.
    package static func stateIndex(restoring saved: UInt64, at next: UInt64) -> UInt64 { saved < next ? next : saved + gap }

    /// The shift from an entry on that restores a state with the index `saved`.
    func restoring(_ saved: LogIndex, at entry: LogIndex) -> IndexShift {
        let next = stateIndex(of: entry)
        let index = Self.stateIndex(restoring: saved.rawValue, at: next)
        return index == next ? self : IndexShift(start: entry, distance: index - entry.rawValue)
    }

    /// Before `start`, the result is only a lower bound.
    package func stateIndex(of entry: LogIndex) -> UInt64 { entry < start ? entry.rawValue : entry.rawValue &+ distance }

    /// An entry by which the state has reached that index: the first one, unless that is before `start`.
    package func entry(reaching stateIndex: UInt64) -> LogIndex {
        guard stateIndex < start.rawValue &+ distance else { return LogIndex(stateIndex &- distance) }
        return LogIndex(min(stateIndex, start.rawValue - 1))
    }
}
