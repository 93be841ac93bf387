package import BodyIdentity

/// Tells the orphans that a replica has no explanation for from the others, pass after pass. Too many of those are not abandoned.
///
/// A state that is replaced, by a snapshot of a peer or by a restore, may leave any number of orphans. Uploads in progress look like
/// orphans for one pass, and after a crash so do the bodies of entries that are yet to be applied again.
package struct OrphanHistory: Sendable {
    /// The orphans of the last pass; nil before the first.
    private var last: Set<BodyID>?
    package private(set) var explained: Set<BodyID>

    /// - Parameter explained: by an earlier start.
    package init(explained: [BodyID] = []) { self.explained = Set(explained) }

    /// A pass has found these orphans.
    ///
    /// - Parameters:
    ///   - isExpected: the state was replaced since the pass before, or is about to be.
    ///   - isHeld: orphans are held back already. Neither a replacement nor a restart explains those.
    /// - Returns: how many of them lack an explanation.
    package mutating func found(_ ids: [BodyID], isExpected: Bool, isHeld: Bool) -> Int {
        let orphans = Set(ids)
        explained = isExpected && !isHeld ? orphans : explained.intersection(orphans)
        defer { last = orphans }
        return orphans.intersection(last ?? (isHeld ? orphans : [])).subtracting(explained).count
    }

    /// The operator has allowed to delete the orphans of the last pass.
    package mutating func explainAll() { explained = last ?? [] }
}
