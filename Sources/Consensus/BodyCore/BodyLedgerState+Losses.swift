package import BodyIdentity

/// Tells a lost file from one that has yet to arrive or was just deleted. A node that has lost one file may have lost many, so it
/// counts all of them again before it reports a number.
extension BodyLedgerState {
    /// More suspects than this are not needed to notice a loss.
    private static let absentCountMax = 16

    private var listsAllMissing: Bool { hasLookedForAll && backlog == nil }

    /// The scrub or a reader has found no file. Their references may be hours old, so the keeper checks again.
    package mutating func suspectLoss(of body: StoredBody, isUrgent: Bool = false) {
        guard listsAllMissing, missing[body.id] == nil, receptions[body.id] == nil, suspects.count < Self.absentCountMax,
            !unchecked.contains(body)
        else { return addMissing(body, isUrgent: isUrgent) }
        suspect(body.id)
    }

    /// Notes which of these should have a file. This comes before the look, during which others may arrive.
    mutating func expectFiles(_ ids: [BodyID]) {
        upkeep.expected = listsAllMissing ? Set(ids.filter { missing[$0] == nil && receptions[$0] == nil }) : []
        upkeep.expected.subtract(unchecked.lazy.map(\.id))
    }

    mutating func checkForLoss(among absent: [StoredBody]) {
        let ids = absent.map(\.id).filter(upkeep.expected.contains)
        if !ids.isEmpty { upkeep.planned = [.findReferences(ids, .loss)] }
    }

    mutating func confirmLoss(of ids: [BodyID], lengths: [UInt64?]) {
        guard zip(ids, lengths).contains(where: { upkeep.expected.contains($0) && $1 != nil }) else { return }
        (hasLookedForAll, isPassDue) = (false, true)
    }
}
