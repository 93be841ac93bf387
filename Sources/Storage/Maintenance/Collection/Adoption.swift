package import MetadataState

/// Takes over another lineage's keys in one store. The log only records the wish: each round checks again before it deletes.
package struct Adoption: Sendable {
    private let other: OutsideID
    private let own: OutsideID
    private let store: String

    package init(of other: OutsideID, by own: OutsideID, store: String) {
        (self.other, self.own, self.store) = (other, own, store)
    }

    package var change: OutsideChange { .lineage(LineageChange(.adopt, other, store: store, lineage: own)) }

    /// Refuses while others claim the lineage. - Returns: whether the store has it.
    package var check: OutsideSteps<Bool> {
        .read { state throws(MetadataReadError) in
            let known = try state.outsideState()?.lineages[store: store].others.first { $0.id == other }
            return LineageSurvey.of(other).then { theirs in
                LineageSurvey.of(own).then { ours in check(known, theirs, ours) }
            }
        }
    }

    private func check(_ known: OtherLineage?, _ theirs: LineageSurvey, _ ours: LineageSurvey) -> OutsideSteps<Bool> {
        let lineage = known ?? OtherLineage(other, forkIndex: 0)
        let claims = theirs.claims.filter { $0.index > 0 || !lineage.isRetired(theirs) }
        if let obstacle = lineage.obstacle(among: claims, own: own, ownClaims: ours.claims) {
            return .refused(EngineError(.preconditionFailed, obstacle))
        }
        return known != nil || !theirs.rounds.isEmpty ? .done(true) : LineageSurvey.hasBodies(in: other)
    }
}

extension OtherLineage {
    /// Whether we were its last owner.
    func isRetired(_ survey: LineageSurvey) -> Bool {
        guard let finalRound, !survey.hasConflict else { return false }
        return survey.rounds.allSatisfy { $0.round <= finalRound }
    }

    /// Who keeps us from deleting here. A claim on both an ancestor and our own lineage is on a state that descends from ours,
    /// and our own records protect its copies.
    func obstacle(among claims: [OutsideClaim], own: OutsideID, ownClaims: [OutsideClaim]) -> String? {
        var names = Set(claims.map(\.name))
        names.remove(OutsideClaim.name(ofCluster: own))
        if isAncestor { names.subtract(ownClaims.map(\.name)) }
        names.formUnion(claims.filter(\.onlyPreventsAdoption).map(\.name))
        if names.isEmpty { return nil }
        let shown = names.sorted().prefix(10)
        let more = names.count > shown.count ? " and \(names.count - shown.count) more" : ""
        return "lineage \(id) is still claimed by \(shown.joined(separator: ", "))\(more)"
    }
}

/// The way out of a lineage that has two histories: the state goes on in a new one, as it does after a restore.
package struct LineageFork: Sendable {
    private let own: OutsideID
    private let next: OutsideID
    private let index: UInt64

    package init(from own: OutsideID, at index: UInt64, to next: OutsideID) {
        (self.own, self.index, self.next) = (own, index, next)
    }

    package var isNeeded: OutsideSteps<Bool> { LineageSurvey.of(own).then { .done($0.hasConflict) } }

    /// For every store, before `change`. The claim on the lineage that we leave is accepted unchecked, since the operator has
    /// chosen to go on with this state. It does not save a batch that is already being deleted. The conflict says nothing
    /// about the ancestors, so the claims there are checked. A late one stays unaccepted, as it does after a renewal.
    package func prepare(_ record: CollectionRecord) -> OutsideSteps<Void> {
        let name = OutsideClaim.name(ofCluster: next)
        let keys = [HorizonKey.conflict(in: own)] + OutsideClaim(name: name, lineage: own, index: index, holder: next).keys
        let ancestors = record.others.filter(\.isAncestor)
        let history = ancestors.map(\.id) + [own, next]
        let leaving = OutsideSteps<Void>.each(keys[...], from: ()) { _, key in StoreSteps.put(key) }
        let taking = OutsideSteps<Void>.each(ancestors[...], from: ()) { _, ancestor in
            let claim = ancestor.claim(named: name, holder: next)
            let tail = ancestor.tailClaim(named: name)?.take(history: history) ?? .done(false)
            return tail.then { $0 ? .done(()) : claim.take(history: history).then { _ in .done(()) } }
        }
        return leaving.then { _ in taking }
    }

    /// - Parameter store: any of the state's.
    package func change(store: String) -> OutsideChange {
        .lineage(LineageChange(.fork, next, index: index, store: store, lineage: own))
    }
}
