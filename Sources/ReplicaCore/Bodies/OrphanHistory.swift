package import StoredBodies

/// Tells the orphans that a replica has no explanation for from the others, pass after pass. Too many of those are not abandoned.
///
/// A state that is replaced, by a snapshot of a peer or by a restore, may leave any number of orphans. So may uploads in progress, which
/// are gone or referenced by the next pass.
package struct OrphanHistory: Sendable {
    /// The orphans of the last pass; nil before the first.
    private var last: Set<BodyID>?
    private var explained: Set<BodyID> = []

    package init() {}

    /// A pass has found these orphans.
    ///
    /// - Parameter isExpected: the state was replaced since the pass before, or is about to be.
    /// - Returns: how many of them lack an explanation.
    package mutating func found(_ ids: [BodyID], isExpected: Bool) -> Int {
        let orphans = Set(ids)
        explained = isExpected ? orphans : explained.intersection(orphans)
        defer { last = orphans }
        return orphans.intersection(last ?? orphans).subtracting(explained).count
    }

    /// The operator has allowed to delete the orphans of the last pass.
    package mutating func explainAll() { explained = last ?? [] }
}
